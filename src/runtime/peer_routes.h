// Decides where the links to peers lead: what to dial, what to look up in DNS, and what to close.
//
// A *route* is one address on one lane. It is made on first use, and dropped when it has been
// unused for `unused_max`, unless its own link is up. A node *claims* the address that it
// advertises, for as long as its control link to this node is open.
//
// 1. Routes that reach the same peer share the newest link. A peer keeps only one link for each
//    source and lane (net/inbound.h), so two would displace each other for ever. For the same
//    reason, a dial that reaches the wrong node breaks a good link, so rules 4 and 5 dial rarely.
// 2. While a control link is up, the other lanes dial only its IP address, and accept only its
//    peer. So all lanes lead to the same process.
// 3. A member that claims its name is dialled at the IP address that it connected from. So members
//    that are connected need no DNS.
// 4. A route is dialled again, once, when another node than its peer claims its address.
// 5. A name that may lead to the wrong node is looked up at each review. It is dialled again only
//    if the answer lacks the IP address that it has reached.
// 6. If DNS fails, a name is dialled where its described incarnation was last reached, and then at
//    the last answer. Both outlast the route. So a peer that has not moved needs no DNS.
//
// It does no I/O, and reads no clock. Not thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "base/lane.h"
#include "net/address.h"
#include "net/inbound.h"
#include "net/known_endpoints.h"
#include "net/link.h"

namespace ram::node {

class PeerRoutes {
 public:
  // Carries out the decisions. No method may call back into PeerRoutes before it returns.
  class Io {
   public:
    virtual ~Io() = default;
    // Gives the route a new link, in place of any other. As a net::Link does, it resolves the
    // address, and reconnects until it is closed.
    virtual void dial(const std::string& address, Lane lane,
                      const std::optional<net::Shortcut>& shortcut,
                      std::shared_ptr<net::KnownEndpoints> known) = 0;
    // As net::Link::set_shortcut(). The route has a link of its own.
    virtual void set_shortcut(const std::string& address, Lane lane,
                              const std::optional<net::Shortcut>& shortcut) = 0;
    // Closes the route's link, if it has one. No on_down() follows.
    virtual void close(const std::string& address, Lane lane) = 0;
    // Asks DNS for a control route, unless it is asking already.
    virtual void look_up(const std::string& address) = 0;
    // The route is gone: closes its link, and cancels its lookup.
    virtual void drop(const std::string& address, Lane lane) = 0;
  };

  // `io` outlives this.
  PeerRoutes(Io& io, Duration unused_max) : io_(io), unused_max_(unused_max) {}

  // ---- what this node wants ----

  // Takes a new identity, and forgets all routes and members. Claims and known endpoints stay.
  void become(NodeId self, const std::string& address);
  // Returns the address whose link takes a frame for `address`, valid until the next call that is
  // not const. Null: the lane has kPeerLinksMax routes in use.
  const std::string* use(Instant now, const std::string& address, Lane lane);
  // `address` is that of a member, whose process is `incarnation`. Call it with each heartbeat.
  // Without an id: a process that has the member's data has just spoken from `address`.
  void locate(Instant now, const std::string& address, NodeId incarnation);
  // As Network::note_described().
  void note_described(const std::string& address, NodeId incarnation);
  void forget(const std::string& address);
  // Drops unused routes, and applies rules 2 and 5. Call it periodically.
  void review(Instant now);

  // ---- what the network reports ----

  // The route's own link has reached `peer`. Returns the addresses that now use that link.
  std::vector<std::string> on_up(Instant now, const std::string& address, Lane lane, NodeId peer,
                                 const net::Endpoint& at);
  void on_down(const std::string& address, Lane lane);
  // A link that a peer has dialled is open, or closed.
  void on_connected(const net::PeerInfo& from);
  void on_disconnected(const net::PeerInfo& from);
  // `answer` is empty if DNS has failed.
  void on_lookup(Instant now, const std::string& address, const std::vector<net::Endpoint>& answer);

  // As use(), but it changes nothing. Null: the route has no link that is up.
  const std::string* live_carrier(const std::string& address, Lane lane) const;

  // ---- questions about a control route ----

  // The node to which its link, or the one that it shares, is up. None: there is no such link.
  NodeId live_peer(const std::string& address) const;
  // That node, and where the link has reached it.
  std::optional<net::Shortcut> shortcut_by_control(const std::string& address) const;
  // The node that last answered, even if the link is down. Requires: the route exists.
  NodeId last_peer(const std::string& address) const;
  // The routes on the other lanes that have the same address or peer, and a link of their own.
  // Requires: the route exists.
  std::vector<std::pair<std::string, Lane>> followers(const std::string& address) const;

 private:
  enum class State : uint8_t {
    kDialling,  // its own link is not up
    kUp,        // its own link is up
    kSharing,   // it has no link, and uses that of `carrier`
  };
  struct Route {
    State state = State::kDialling;
    NodeId peer = {};            // the node that last answered; none since a new dial or claim
    net::Endpoint reached = {};  // where it answered; a carrier may lead to it another way
    std::string carrier = {};    // in kSharing: another address of `peer`
    NodeId redialled_for = {};   // the last node to whose claim rule 4 was applied
    Instant used = {};
  };
  using ByAddress = std::map<std::string, Route>;
  // What locate() has said about the address of a control route.
  struct Member {
    NodeId incarnation = {};
    Instant located = {};  // when `incarnation` was last given
    NodeId resuming = {};  // the only claimant, when locate() was last called without an id
  };
  struct Claim {
    NodeId node;
    net::Endpoint from;
  };

  ByAddress& routes(Lane lane) { return routes_[static_cast<size_t>(lane)]; }
  const ByAddress& routes(Lane lane) const { return routes_[static_cast<size_t>(lane)]; }
  // `route` if it is up, or its carrier if that is up with the same peer. Else null.
  const Route* live(const Route& route, Lane lane) const;
  const Route* live_control(const std::string& address) const;
  void dial(const std::string& address, Lane lane, Route& route);
  std::shared_ptr<net::KnownEndpoints> known_of(const std::string& address);
  void set_shortcut(const std::string& address, Lane lane,
                    const std::optional<net::Shortcut>& shortcut);
  void follow_control(const std::string& address);
  // The claimant of a member's address, unless it has a rival. Else none.
  NodeId only_claimant(const std::string& address, const Member& member) const;
  std::optional<net::Shortcut> shortcut_by_claim(const std::string& address,
                                                 const Member& member) const;
  bool may_be_misled(Instant now, const std::string& address) const;
  template <typename Predicate>
  void drop_if(const Predicate& is_unwanted);

  Io& io_;
  const Duration unused_max_;
  NodeId self_;
  std::string own_address_;
  bool knows_members_ = false;                        // locate() has named one since become()
  std::array<ByAddress, kLaneCount> routes_;          // by Lane
  std::map<std::string, Member> members_;             // each goes with its control route
  std::map<std::string, std::vector<Claim>> claims_;  // oldest first; never an empty list
  // Of each route's address, and of some former ones. Shared with the links.
  std::map<std::string, std::shared_ptr<net::KnownEndpoints>> known_;
};

}  // namespace ram::node
