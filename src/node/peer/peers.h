// Other nodes, as this one hears them, and how it reaches them: straight, or, where a link is
// broken, through another member. One hop.
//
// A leader that gets no answer of a member straight, for an election timeout, sends one message
// with each heartbeat also through another that it hears, and, once something comes back that way,
// all that it sends. Who receives something that way answers the same way; also straight, if it
// hears the leader straight: which ends the detour where both ways are open. Frames are the same,
// and come later or twice, which all that receive them allow for.
//
// One that is no member, since it wants in or was taken out, has no way to know who could carry
// what it says. So what it says to any member is carried to the leader, and what the leader answers
// is carried back: to somebody who was heard, and nothing else, so that no word of a stranger makes
// a member dial where it would not have.
//
// One thread.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "consensus/replica.h"
#include "node/core_options.h"
#include "node/peer/heard_incarnations.h"
#include "node/peer/peer_message.h"

namespace ram::node {

class Peers {
 public:
  Peers(NodeId self, Network& network) : self_(self), network_(network) {}

  // This incarnation speaks for `member` from now on. At most once.
  void resume_as(NodeId member, uint64_t starts) {
    resumed_incarnation_ = std::exchange(self_, member);
    starts_ = starts;
  }

  // This node is a member of `cluster` from now on, by `replica`, which outlives its part in this.
  void enter(ClusterId cluster, const consensus::Replica& replica, Duration silence);

  // ---- what arrives ----

  // `message` came straight.
  void on_message(Instant now, const Peer& from, const PeerMessage& message);
  // `frame`, which `by` carried in `relay`. Who says it, if it is for this node; what is for others
  // is carried on.
  std::optional<Peer> on_carried(Instant now, const Peer& by, const Frame& frame, Relay&& relay);
  // With each heartbeat; decides for each member through whom it is sent to as well, until the
  // next. `leads`: and took note of it. Returns the members that have a new carrier since the last
  // heartbeat: what was sent to them before may be lost.
  std::vector<NodeId> beat(Instant now, bool leads);

  // ---- what is said ----

  // To whoever lives at `address`, or to `to` alone.
  void post(const std::string& address, NodeId to, const PeerMessage& message);
  // The same, as one of `cluster`.
  void post_as(ClusterId cluster, const std::string& address, NodeId to,
               const PeerMessage& message);
  // As a node without a cluster or a member id, which no receiver takes for one of its members.
  void post_as_stranger(const std::string& address, const PeerMessage& message);
  // To the very incarnation that sent a frame with `heading`, although another may be heard.
  void reply(const std::string& address, const Heading& heading, const PeerMessage& message) {
    reply_as(cluster_, address, heading, message);
  }
  void reply_as(ClusterId cluster, const std::string& address, const Heading& heading,
                const PeerMessage& message);
  // kAnswer: through Network::answer().
  enum class Via : uint8_t { kOwnLink, kAnswer };
  // The rest requires that we entered a cluster.
  // Also to one who is no member, if it was heard.
  void post_to(NodeId node, const PeerMessage& message, Via via = Via::kOwnLink);
  // See Network::flush().
  void flush() { network_.flush(); }
  // The connection to `address` is new: tells the members for which this node has relayed there.
  void report_relay_losses(const std::string& address);
  // What `source`, which may not reach the leader, says to it.
  void carry_to_leader(NodeId source, const PeerMessage& message);
  // Opens the links that this node would need after an election, so that no handshake delays it.
  void connect_voters();
  void connect(const std::string& address, Lane lane) { network_.connect(address, lane); }
  void forget(const std::string& address) { network_.forget(address); }

  // ---- what is known ----

  HeardIncarnations& incarnations() { return incarnations_; }
  std::string address_of(NodeId node) const;              // empty: not known
  std::vector<std::string> addresses_of_members() const;  // of the others
  std::vector<std::string> addresses_of_strangers() const;
  // Nothing: not since we are a member.
  std::optional<Instant> last_heard(NodeId member) const;
  // Whether `address` is that of `member`, or of the carrier that relays to it.
  bool is_routed_via(NodeId member, const std::string& address) const;
  bool is_refused(const std::string& address) const { return network_.is_refused(address); }
  bool heard_directly(Instant now, NodeId member) const;

 private:
  struct Stranger {
    std::string address;
    Instant heard;
    bool is_below_level_three = false;
  };
  struct Carried {
    NodeId by;
    Instant at;
  };
  struct Way {
    NodeId by;
    bool alone = false;  // not straight as well
    bool trial = false;  // nothing has come back yet: for one message
  };

  // A member's description as it was when its address was read from it.
  struct Decoded {
    std::string description;
    std::string address;
  };

  bool is_member(NodeId node) const { return replica_->latest().find(node) != nullptr; }
  const std::string& address_in(const consensus::Server& server) const;
  void note_stranger(Instant now, const Peer& from, const PeerMessage& message);
  Heading heading_to(ClusterId cluster, NodeId to) const {
    Heading heading{cluster, self_, to, resumed_incarnation_, starts_};
    if (resumed_incarnation_ || !incarnations_.empty()) fit_to_destination(heading);
    return heading;
  }
  void fit_to_destination(Heading& heading) const;
  bool shows_an_open_way(const PeerMessage& message) const;
  void answer_through(Instant now, NodeId source, NodeId by);
  // Updates carriers_ from ways_, and returns the members that have a new carrier.
  std::vector<NodeId> update_carriers();
  // False: it does not go that way.
  bool relay(NodeId node, const PeerMessage& message, Pieces frame);

  NodeId self_;
  NodeId resumed_incarnation_;  // none: this node has not resumed
  uint64_t starts_ = 0;
  HeardIncarnations incarnations_;
  Network& network_;
  ClusterId cluster_;
  const consensus::Replica* replica_ = nullptr;  // null: no member yet
  Duration silence_{};
  std::map<NodeId, Stranger> strangers_;         // senders that our configuration does not have
  std::map<NodeId, Instant> heard_;              // of members, when last, straight
  std::map<NodeId, Instant> straight_;           // the same, by what shows that the way is open
  std::map<NodeId, Carried> carried_;            // by source: what came through another
  std::map<NodeId, Way> ways_;                   // by destination
  std::map<NodeId, NodeId> carriers_;            // of members with a relay, at the last heartbeat
  std::set<std::pair<NodeId, NodeId>> relayed_;  // sources and destinations, by this node
  uint64_t turn_ = 0;
  mutable std::map<NodeId, Decoded> decoded_;
};

// What is said to those who are no members is believed of whoever carries it.
bool is_said_to_strangers(const PeerMessage& message);

}  // namespace ram::node
