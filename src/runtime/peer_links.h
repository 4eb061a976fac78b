// The production Network. It has one outgoing link per peer and lane, dialled on the first send to
// an address of that peer, and the incoming links that peers dial.
//
// A peer keeps only the newest link of each source and lane (inbound.h). So if several addresses
// belong to one peer, such as a name and an IP address, the one that answered last keeps the link,
// and carries the traffic of the others. An address is dialled again when a different peer connects
// to this node and claims that address, and then whenever DNS has a new answer, until it leads
// there. Until this node knows members, an unclaimed name follows DNS too, because two nodes with
// stale names may never meet.
//
// Members that are connected need no DNS. The control link to a member's name may dial the IP
// address from which that member has connected. While a control link is up, the other lanes dial
// only its IP address, and accept only its peer, so all lanes lead to the same process.
//
// Answers to entries and records go back on the connection that brought them. TCP's own
// acknowledgements then travel with the frames, which halves the packets of a commit. Now and then
// an answer to each peer takes the control link, so that a fault of that link still shows.
//
// A frame is dropped if its address cannot be dialled, or if it needs more than kPeerLinksMax
// links. The core expects a network to lose frames. Dialling stops for a link that is down and has
// been unused for a minute.
//
// Loop thread only; before the loop runs, the thread that made it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/random.h"
#include "base/timeouts.h"
#include "net/address.h"
#include "net/inbound.h"
#include "net/link.h"
#include "net/peer_security.h"
#include "net/resolver.h"
#include "net/timer.h"
#include "node/network.h"
#include "node/node_core.h"
#include "ram/status.h"
#include "runtime/clone_check.h"

namespace ram::node {

class PeerLinks final : public Network {
 public:
  struct Events {
    std::function<void(const Peer& from, SharedBytes frame)> on_frame;
    // Frames sent earlier to `address`, on any lane but the bulk lane, may have been lost.
    std::function<void(const std::string& address)> on_link_up;
    std::function<void(std::string_view token)> on_crash_notice = {};
  };

  static constexpr Duration kUnusedMax = std::chrono::minutes(1);

  // The links' timeouts follow from `failover_after`. If `security` is null, peers are not
  // authenticated.
  PeerLinks(net::Loop& loop, Log& log, uint64_t seed, Duration failover_after, Events events,
            Duration unused_max = kUnusedMax,
            std::unique_ptr<net::PeerSecurity> security = nullptr);

  // Accepts peers at `address`. Call it only once.
  Status listen(const net::Address& address);
  uint16_t port() const { return inbound_.port(); }

  // Lengthens the links' timeouts, if the cluster has a longer setting than this node was
  // given.
  void adopt_failover_after(Duration setting);

  // Replaces DNS for later links.
  void set_lookup(net::Lookup lookup) { lookup_ = std::move(lookup); }

  // Changes this node's identity to `self`, and reconnects the links.
  void become(NodeId self, const std::string& address, const std::string& name);

  // One line that says why reachable nodes refuse this node. Empty if none does, or their links are
  // up.
  std::string refusals() const;
  // Why the links that are down could not resolve their names, by address.
  std::map<std::string, std::string> unresolved() const;
  // Why the changed secret or certificate for peers could not be loaded; empty: nothing failed.
  std::string reload_failure() const { return security_ ? security_->reload_failure() : ""; }
  // Where the other `members` were last reached, as far as this node has connected to them.
  std::vector<net::Endpoint> endpoints_of(const consensus::Configuration& members) const;

  void send(const std::string& address, Lane lane, Pieces frame) override;
  void answer(const std::string& address, Pieces frame, Duration probe_interval) override;
  void connect(const std::string& address, Lane lane) override { (void)link_to(address, lane); }
  void flush() override;
  bool is_refused(const std::string& address) const override;
  std::string rejection(const std::string& address) const override;
  bool may_lead_here(const std::string& address) const override;
  bool is_running(const std::string& address) const override;
  void locate(const std::string& address, NodeId incarnation) override;
  OwnAddress probe_own_address() override {
    return clone_check_.probe(timeouts_.link_step, security_.get());
  }
  void end_own_address_probe() override { clone_check_.end_probe(); }
  std::string clone_host() const override { return clone_check_.clone_host(); }
  void forget(const std::string& address) override;
  std::optional<uint64_t> bytes_received(NodeId source, Lane lane) const override {
    return inbound_.bytes_received(source, lane);
  }

 private:
  struct Outbound {
    std::unique_ptr<net::Link> link;  // null: dialling is impossible or unnecessary
    Instant used;
    NodeId peer;          // the node that last answered at this address
    std::string carrier;  // another address of that peer, whose link is used; empty: none
    Instant next_probe = Instant::min();  // on the control lane: when an answer must take it
    NodeId claimant = {};  // the last node for whose claim to this address it was dialled again
    NodeId member = {};    // the process that locate() last expected here
    Instant located = {};  // when it did
    NodeId resuming = {};  // the only claimant, when locate() was last called without an id
    net::Endpoint reached = {};  // where `peer` answered; its carrier may lead there another way
    std::unique_ptr<net::Resolver> resolver = nullptr;  // made when it leads to a wrong node
  };
  using ByAddress = std::map<std::string, Outbound>;

  ByAddress& lane_of(Lane lane) { return links_[static_cast<size_t>(lane)]; }
  Duration dead_after(Lane lane) const;
  // Null: there is none.
  const net::Link* control_link(const std::string& address) const;
  // The control link that carries the traffic for `address`. Null: none is up.
  const net::Link* live_control_link(const std::string& address) const;
  // Where that link is up.
  std::optional<net::Shortcut> shortcut_by_control(const std::string& address) const;
  // Makes the other lanes lead where the control link does.
  void follow_control(const std::string& address);
  // The link of `to.carrier`. Null: it is gone, or leads to another node.
  Outbound* carrier_of(const Outbound& to, Lane lane);
  void dial_again(const std::string& address, Lane lane, Outbound& to);
  void set_shortcut(const std::string& address, Lane lane,
                    const std::optional<net::Shortcut>& shortcut);
  std::unique_ptr<net::Link> dial(const std::string& address, Lane lane);
  // Whether sending `frame` would neither dial nor cut a link. A visitor may do neither.
  bool only_writes(const std::string& address, Lane lane, const Pieces& frame) const;
  // Null: there is no link.
  net::Link* link_to(const std::string& address, Lane lane);
  void on_up(const std::string& address, Lane lane, NodeId peer);
  void on_connected(const net::PeerInfo& from);
  void on_disconnected(const net::PeerInfo& from);
  void lives_at(NodeId peer, const std::string& address);
  // Whether `address` leads to another node than those that claim it, or else than its member. With
  // neither, any address in use may, until this node knows members.
  bool may_be_misled(const std::string& address) const;
  void look_up_again(const std::string& address, Outbound& to);
  void on_control_down(const std::string& address, std::string_view reason);
  void close_unused(Instant now, bool though_up);
  // Starts the periodic review of all links.
  void sweep();

  net::Loop& loop_;
  Log& log_;
  Random random_;
  Timeouts timeouts_;
  const Duration unused_max_;
  const Events events_;
  const std::unique_ptr<net::PeerSecurity> security_;
  net::Hello self_;
  net::Lookup lookup_;
  bool knows_members_ = false;  // locate() has named one since become()
  // The nodes that have a control link to this one, by the address that they claim. Oldest first.
  std::map<std::string, std::vector<NodeId>> claimants_;
  CloneCheck clone_check_{loop_, random_, [this] { events_.on_link_up(self_.address); }};
  net::Inbound inbound_;
  std::array<ByAddress, kLaneCount> links_;  // by Lane
  net::Timer sweeper_;
};

}  // namespace ram::node
