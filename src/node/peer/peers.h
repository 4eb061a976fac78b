// Tracks contact with other nodes, and routes messages to them. A message goes directly or, if a
// link is broken, through one other member, the *carrier*.
//
// If a member has not answered the leader directly for an election timeout, the leader also relays
// one message per heartbeat through a member that it does hear. Once an answer returns by that
// route, it relays all messages. A node that receives a relayed message answers by the same route.
// If it hears the leader directly, it answers directly too, which ends the relaying once the direct
// link works in both directions. Relayed frames are unchanged, but may arrive late or twice, which
// all receivers tolerate.
//
// A *stranger* is a node that is not a member, because it is joining or was removed. It cannot know
// which member could relay for it. So any member forwards a stranger's request to the leader, and
// relays the leader's answer back. Only such answers are relayed, and only to a stranger that the
// member has heard, so a stranger cannot make a member connect to a new address.
//
// While there is a leader, two standbys do not contact each other unasked (needs_link), because a
// fleet of N pods would otherwise have N * N links.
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
#include "base/timeouts.h"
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

  // This node is a member of `cluster` from now on. `replica` must stay valid while this object
  // uses it.
  void enter(ClusterId cluster, const consensus::Replica& replica, const Timeouts& timeouts);

  // ---- receiving ----

  // `message` arrived directly.
  void on_message(Instant now, const Peer& from, const PeerMessage& message);
  // Handles `frame`, which `by` relayed in `relay`. Returns the original sender if the frame is for
  // this node. A frame for another node is forwarded.
  std::optional<Peer> on_carried(Instant now, const Peer& by, const Frame& frame, Relay&& relay);
  // Call it with each heartbeat. Chooses the carrier of each member until the next call. `leads`:
  // this node is the leader, and LeaderWatch has recorded that. Returns the members that have a new
  // carrier since the last heartbeat, because earlier messages to them may be lost.
  std::vector<NodeId> beat(Instant now, bool leads);

  // Call it with each heartbeat. `silence`: how long this node has run without hearing a leader.
  void watch_leader(Instant now, Duration silence);

  // ---- sending ----

  // Whether probes and notices go to `member`. A standby or joiner sends them only to the voters
  // and the leader. Shortly before it would report `no-quorum` it tries the other standbys too
  // (standby_rotation.h), because a recovery depends on them. Requires: enter() was called.
  bool needs_link(const consensus::Server& member) const;
  // Sends to the node `to` at `address`, or to any node there if `to` is none.
  void post(const std::string& address, NodeId to, const PeerMessage& message);
  // The same, with `cluster` as the sender's cluster.
  void post_as(ClusterId cluster, const std::string& address, NodeId to,
               const PeerMessage& message);
  // The same, to any node, even at a barred address.
  void ask_at_start(ClusterId cluster, const std::string& address, const Standing& question);
  // Sends without a cluster or a member id, so that no receiver mistakes this node for a member.
  void post_as_stranger(const std::string& address, const PeerMessage& message);
  // Sends to the incarnation that sent `heading`, even if this node listens to another one.
  void reply(const std::string& address, const Heading& heading, const PeerMessage& message) {
    reply_as(cluster_, address, heading, message);
  }
  void reply_as(ClusterId cluster, const std::string& address, const Heading& heading,
                const PeerMessage& message);
  // kQuestion: through Network::ask(). kAnswer: through Network::answer().
  enum class Via : uint8_t { kOwnLink, kQuestion, kAnswer };
  // The rest requires that enter() was called.
  // `node` may also be a stranger that this node has heard.
  void post_to(NodeId node, const PeerMessage& message, Via via = Via::kOwnLink);
  // See Network::flush().
  void flush() { network_.flush(); }
  // The connection to `address` is new: tells the members for which this node has relayed there.
  void report_relay_losses(const std::string& address);
  // Forwards `message` to the leader for `source`, which may be unable to reach the leader itself.
  void carry_to_leader(NodeId source, const PeerMessage& message);
  // Opens the links that this node would need after an election, so that no handshake delays it.
  void connect_voters();
  void connect(const std::string& address, Lane lane) {
    if (may_call(address)) network_.connect(address, lane);
  }
  void forget(const std::string& address) { network_.forget(address); }
  // As Network::locate(), for a member whose incarnation is not known.
  void locate(const std::string& address) { network_.locate(address, NodeId()); }
  OwnAddress probe_own_address() { return network_.probe_own_address(); }
  void end_own_address_probe() { network_.end_own_address_probe(); }
  void refuse_as_copy(NodeId incarnation) { network_.refuse_as_copy(incarnation); }
  bool is_refused_as_copy() const { return network_.is_refused_as_copy(); }

  // ---- barred addresses (membership/own_list.h) ----

  // Bars every address that is not allowed afterwards. A member there gets no message, and its
  // address counts as unknown, so that it is not passed on either.
  void begin_bar() { allowed_.emplace(); }
  // False: too many addresses are allowed already.
  bool allow(const std::string& address);
  void end_bar() { allowed_.reset(); }
  bool has_bar() const { return allowed_.has_value(); }
  bool may_call(const std::string& address) const {
    return !address.empty() && (!allowed_ || allowed_->contains(address));
  }

  // ---- addresses and last contact ----

  HeardIncarnations& incarnations() { return incarnations_; }
  std::string address_of(NodeId node) const;              // empty: not known
  std::vector<std::string> addresses_of_members() const;  // of the others
  std::vector<std::string> addresses_of_strangers() const;
  // Returns nothing if `member` was not heard directly since enter().
  std::optional<Instant> last_heard(NodeId member) const;
  // Whether `address` is that of the carrier that relays to `member`.
  bool is_relayed_via(NodeId member, const std::string& address) const;
  // As Network::has_log_backlog(), for the link to `member` or to its carrier.
  bool has_log_backlog(NodeId member);
  // Whether this node has relayed a message to `member` at or after `since`.
  bool has_relayed_to(NodeId member, Instant since) const;
  bool is_refused(const std::string& address) const { return network_.is_refused(address); }
  std::string rejection(const std::string& address) const { return network_.rejection(address); }
  bool may_lead_here(const std::string& address) const { return network_.may_lead_here(address); }
  bool is_running(const std::string& address) const { return network_.is_running(address); }
  std::string reached_at(const std::string& address, NodeId incarnation) const {
    return network_.reached_at(address, incarnation);
  }
  std::string clone_host() const { return network_.clone_host(); }
  bool heard_directly(Instant now, NodeId member) const;

 private:
  struct Stranger {
    std::string address;
    Instant heard;
  };
  struct Carried {
    NodeId by;
    Instant at;
  };
  struct Relayed {
    Instant at;
    bool is_loss_reported = false;
  };
  struct Way {
    NodeId by;
    bool alone = false;  // true: nothing is sent directly
    bool trial = false;  // no answer has returned yet, so only one message is relayed
  };

  // A member's description as it was when its address was read from it.
  struct Decoded {
    std::string description;
    std::string address;
  };

  bool is_member(NodeId node) const { return replica_->latest().find(node) != nullptr; }
  // Empty: it is not known, or barred.
  const std::string& address_in(const consensus::Server& server) const;
  const std::string& announced_address(const consensus::Server& server) const;
  void note_stranger(Instant now, const Peer& from);
  Heading heading_to(ClusterId cluster, NodeId to) const {
    Heading heading{cluster, self_, to, resumed_incarnation_, starts_};
    if (incarnations_.empty()) return heading;
    if (const NodeId heard = incarnations_.incarnation_of(to); heard != to) {
      heading.destination_incarnation = heard;
    }
    return heading;
  }
  bool proves_direct_link(const PeerMessage& message) const;
  NodeId trial_carrier(const std::vector<NodeId>& near) const;
  void answer_through(Instant now, NodeId source, NodeId by);
  // Updates carriers_ from ways_, and returns the members that have a new carrier.
  std::vector<NodeId> update_carriers();
  // Returns false if the message was not relayed.
  bool relay(NodeId node, const PeerMessage& message, Pieces frame);

  NodeId self_;
  NodeId resumed_incarnation_;  // none: this node has not resumed
  uint64_t starts_ = 0;
  HeardIncarnations incarnations_;
  Network& network_;
  ClusterId cluster_;
  const consensus::Replica* replica_ = nullptr;  // null until enter()
  Duration silence_{};
  Duration probe_interval_{};
  Duration leaderless_silence_{};
  Instant told_to_wait_ = Instant::min();  // a joiner hears its leader only by this answer
  bool is_leaderless_ = false;
  std::map<NodeId, Stranger> strangers_;      // senders outside the configuration
  std::map<NodeId, Instant> heard_;           // each member's last direct message
  std::map<NodeId, Instant> direct_contact_;  // the last proof of a working direct link
  std::map<NodeId, Carried> carried_;         // the last relayed message, by source
  std::map<NodeId, Way> ways_;                // by destination
  std::map<NodeId, NodeId> carriers_;         // of members with a relay, at the last heartbeat
  // The last message that this node has relayed, by source and destination.
  std::map<std::pair<NodeId, NodeId>, Relayed> relayed_;
  uint64_t turn_ = 0;
  std::optional<std::set<std::string>> allowed_;  // nullopt: nothing is barred
  mutable std::map<NodeId, Decoded> decoded_;
};

// Whether `message` is an answer to a stranger. The stranger accepts it from any carrier.
bool is_said_to_strangers(const PeerMessage& message);
// Whether the sender of `message` is neither a member nor a survivor of the receiver's cluster.
bool is_between_clusters(const PeerMessage& message);

}  // namespace ram::node
