// The production Network. It has one outgoing link per peer and lane, dialled on the first send to
// an address of that peer, and the incoming links that peers dial. PeerRoutes decides where the
// outgoing links lead, and this class does the I/O.
//
// Answers to entries and records go back on the connection that brought them. TCP's own
// acknowledgements then travel with the frames, which halves the packets of a commit. Now and then
// an answer to each peer takes the control link, so that a fault of that link still shows. Only a
// log connection carries answers, so the questions of read barriers take it too while it is clear.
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
#include "runtime/peer_routes.h"

namespace ram::node {

class PeerLinks final : public Network, private PeerRoutes::Io {
 public:
  struct Events {
    std::function<void(const Peer& from, SharedBytes frame)> on_frame;
    // Frames sent earlier to `address` on `lane` may have been lost. The bulk lane is not reported.
    std::function<void(const std::string& address, Lane lane)> on_link_up;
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
  void ask(const std::string& address, Pieces frame) override;
  void answer(const std::string& address, Pieces frame, Duration probe_interval) override;
  void connect(const std::string& address, Lane lane) override { (void)link_to(address, lane); }
  void flush() override;
  bool has_log_backlog(const std::string& address) override;
  bool is_refused(const std::string& address) const override;
  std::string rejection(const std::string& address) const override;
  bool may_lead_here(const std::string& address) const override;
  bool is_running(const std::string& address) const override;
  std::string reached_at(const std::string& address, NodeId incarnation) const override;
  void locate(const std::string& address, NodeId incarnation) override;
  void note_described(const std::string& address, NodeId incarnation) override {
    routes_.note_described(address, incarnation);
  }
  OwnAddress probe_own_address() override {
    return clone_check_.probe(timeouts_.link_step, security_.get());
  }
  void end_own_address_probe() override { clone_check_.end_probe(); }
  std::string clone_host() const override { return clone_check_.clone_host(); }
  void refuse_as_copy(NodeId incarnation) override {
    clone_check_.refuse(incarnation);
    inbound_.cut(incarnation, "it is a copy of a running member");
  }
  bool is_refused_as_copy() const override { return clone_check_.is_refused_as_copy(); }
  void forget(const std::string& address) override { routes_.forget(address); }
  std::optional<uint64_t> bytes_received(NodeId source, Lane lane) const override {
    return inbound_.bytes_received(source, lane);
  }

 private:
  // What a route of PeerRoutes needs for its I/O.
  struct Outbound {
    std::unique_ptr<net::Link> link;  // null: the route shares a link, or its address is invalid
    std::unique_ptr<net::Resolver> resolver;  // made by the first look_up()
    Instant next_probe = Instant::min();      // on the control lane: when an answer must take it
  };
  using ByAddress = std::map<std::string, Outbound>;

  // PeerRoutes::Io.
  void dial(const std::string& address, Lane lane, const std::optional<net::Shortcut>& shortcut,
            std::shared_ptr<net::KnownEndpoints> known) override;
  void set_shortcut(const std::string& address, Lane lane,
                    const std::optional<net::Shortcut>& shortcut) override;
  void close(const std::string& address, Lane lane) override;
  void look_up(const std::string& address) override;
  void drop(const std::string& address, Lane lane) override;

  ByAddress& lane_of(Lane lane) { return links_[static_cast<size_t>(lane)]; }
  Duration dead_after(Lane lane) const;
  // Null: there is none.
  const net::Link* control_link(const std::string& address) const;
  net::LinkEvents events_of(const std::string& address, Lane lane);
  // Whether sending `frame` would neither dial nor cut a link. A visitor may do neither.
  bool only_writes(const std::string& address, Lane lane, const Pieces& frame) const;
  // Null: there is no link.
  net::Link* link_to(const std::string& address, Lane lane);
  void on_up(const std::string& address, Lane lane, NodeId peer);
  void on_down(const std::string& address, Lane lane, std::string_view reason);
  void on_connected(const net::PeerInfo& from);
  // Starts the periodic review of all links.
  void sweep();

  net::Loop& loop_;
  Log& log_;
  Random random_;
  Timeouts timeouts_;
  const Events events_;
  const std::unique_ptr<net::PeerSecurity> security_;
  net::Hello self_;
  net::Lookup lookup_;
  PeerRoutes routes_;
  CloneCheck clone_check_{loop_, random_,
                          [this] { events_.on_link_up(self_.address, Lane::kControl); }};
  net::Inbound inbound_;
  std::array<ByAddress, kLaneCount> links_;  // by Lane
  net::Timer sweeper_;
};

}  // namespace ram::node
