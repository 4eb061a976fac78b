#include "runtime/peer_links.h"

#include <utility>
#include <vector>

#include "base/limits.h"
#include "net/loop.h"
#include "net/text.h"
#include "node/membership/askers.h"
#include "node/peer/member_description.h"

namespace ram::node {
namespace {

// As Link::relax_if_idle() requires.
constexpr Duration kSweepInterval = std::chrono::milliseconds(500);
// This much on the log lane is no backlog, because TCP sends it without a pause.
constexpr size_t kBytesWithoutBacklog = size_t{4} << 10U;

}  // namespace

PeerLinks::PeerLinks(net::Loop& loop, Log& log, uint64_t seed, Duration failover_after,
                     Events events, Duration unused_max,
                     std::unique_ptr<net::PeerSecurity> security)
    : loop_(loop),
      log_(log),
      random_(seed),
      timeouts_(failover_after),
      events_(std::move(events)),
      security_(std::move(security)),
      routes_(*this, unused_max),
      inbound_(loop, log,
               {.hello_timeout = timeouts_.link_hello,
                .dead_after = timeouts_.link_stall,
                .security = security_.get()},
               {.admit = [this](const net::PeerInfo& from) { return clone_check_.admit(from); },
                .on_up = [this](const net::PeerInfo& from) { on_connected(from); },
                .on_frame =
                    [this](const net::PeerInfo& from, SharedBytes frame) {
                      events_.on_frame({from.source, from.address}, std::move(frame));
                    },
                .on_down = [this](const net::PeerInfo& from,
                                  std::string_view) { routes_.on_disconnected(from); },
                .on_crash_notice = events_.on_crash_notice}),
      sweeper_(loop) {
  sweep();
}

Status PeerLinks::listen(const net::Address& address) {
  return inbound_.listen(address, "--cluster-listen");
}

void PeerLinks::adopt_failover_after(Duration setting) {
  if (setting <= timeouts_.failover_after) return;
  timeouts_ = Timeouts(setting);
  inbound_.set_timeouts(timeouts_.link_hello, timeouts_.link_stall);
  for (const Lane lane : kLanes) {
    for (const auto& [address, to] : lane_of(lane)) {
      if (to.link != nullptr) to.link->set_timeouts(timeouts_.link_step, dead_after(lane));
    }
  }
}

Duration PeerLinks::dead_after(Lane lane) const {
  return lane == Lane::kControl ? timeouts_.silence : timeouts_.link_stall;
}

void PeerLinks::become(NodeId self, const std::string& address, const std::string& name) {
  routes_.become(self, address);
  self_ = {.source = self, .address = address, .name = name};
  inbound_.set_self(self);
  clone_check_.become(self_);
}

std::string PeerLinks::refusals() const {
  std::map<std::string, std::string> who;  // the refusing nodes, by their reason
  for (const auto& [address, to] : links_[static_cast<size_t>(Lane::kControl)]) {
    const std::string why = to.link != nullptr ? to.link->refusal() : "";
    if (why.empty()) continue;
    std::string& addresses = who[why];
    addresses += (addresses.empty() ? "" : ",") + address;
  }
  std::string line;
  for (const auto& [why, addresses] : who) {
    line.append(line.empty() ? "" : "; ").append("no link to " + addresses).append(": " + why);
  }
  return line;
}

std::map<std::string, std::string> PeerLinks::unresolved() const {
  std::map<std::string, std::string> failures;
  for (const auto& [address, to] : links_[static_cast<size_t>(Lane::kControl)]) {
    std::string why = to.link != nullptr ? to.link->unresolved() : "";
    if (!why.empty()) failures[address] = std::move(why);
  }
  return failures;
}

std::vector<net::Endpoint> PeerLinks::endpoints_of(const consensus::Configuration& members) const {
  std::vector<net::Endpoint> endpoints;
  for (const auto& [address, to] : links_[static_cast<size_t>(Lane::kControl)]) {
    const NodeId peer = routes_.last_peer(address);
    if (to.link == nullptr || peer == self_.source) continue;
    if (find_incarnation(members, peer) == nullptr) continue;
    if (to.link->last_endpoint() != net::Endpoint()) endpoints.push_back(to.link->last_endpoint());
  }
  return endpoints;
}

void PeerLinks::send(const std::string& address, Lane lane, Pieces frame) {
  if (loop_.is_visited() && !only_writes(address, lane, frame)) [[unlikely]] {
    return loop_.post([this, address, lane, copy = std::vector(frame.begin(), frame.end())] {
      send(address, lane, copy);
    });
  }
  // The frame is dropped if there is no link.
  if (net::Link* link = link_to(address, lane)) (void)link->send(frame);
}

void PeerLinks::ask(const std::string& address, Pieces frame) {
  // The first question dials the log link for the later ones, which a visitor may not do.
  const bool may_use_log = !loop_.is_visited() || only_writes(address, Lane::kLog, frame);
  if (!may_use_log) loop_.post([this, address] { connect(address, Lane::kLog); });
  net::Link* const log = may_use_log ? link_to(address, Lane::kLog) : nullptr;
  if (log == nullptr || !log->has_backlog_within(kBytesWithoutBacklog)) {
    return send(address, Lane::kControl, std::move(frame));
  }
  (void)log->send(frame);
}

void PeerLinks::answer(const std::string& address, Pieces frame, Duration probe_interval) {
  if (loop_.is_visited()) return send(address, Lane::kControl, frame);
  net::Link* const control = link_to(address, Lane::kControl);
  if (control == nullptr) return;
  const NodeId peer = control->peer();
  const Instant now = loop_.now();
  Instant& next_probe = lane_of(Lane::kControl).at(address).next_probe;
  if (now < next_probe && inbound_.answer(peer, Lane::kLog, frame)) return;
  next_probe = now + probe_interval;
  inbound_.stop_answering(peer, Lane::kLog);
  (void)control->send(frame);
}

void PeerLinks::flush() {
  loop_.flush();
}

bool PeerLinks::only_writes(const std::string& address, Lane lane, const Pieces& frame) const {
  const ByAddress& links = links_[static_cast<size_t>(lane)];
  const auto found = links.find(address);
  if (found == links.end() || found->second.link == nullptr) return false;
  size_t bytes = net::kFrameHeadBytes + found->second.link->queued_bytes();
  for (const SharedBytes& piece : frame) bytes += piece.size();
  return bytes <= kLinkBacklogBytesMax;
}

net::Link* PeerLinks::link_to(const std::string& address, Lane lane) {
  const Instant now = loop_.dispatched_until();  // exact enough, and reads no clock
  const std::string* const carrier = routes_.use(now, address, lane);
  return carrier != nullptr ? lane_of(lane).at(*carrier).link.get() : nullptr;
}

const net::Link* PeerLinks::control_link(const std::string& address) const {
  const ByAddress& links = links_[static_cast<size_t>(Lane::kControl)];
  const auto found = links.find(address);
  return found == links.end() ? nullptr : found->second.link.get();
}

bool PeerLinks::is_running(const std::string& address) const {
  if (const NodeId peer = routes_.live_peer(address)) return peer != self_.source;
  const net::Link* const link = control_link(address);
  return link != nullptr && !link->rejection().empty();
}

std::string PeerLinks::reached_at(const std::string& address, NodeId incarnation) const {
  const std::optional<net::Shortcut> live = routes_.shortcut_by_control(address);
  return live && live->peer == incarnation ? live->at.text() : "";
}

void PeerLinks::locate(const std::string& address, NodeId incarnation) {
  routes_.locate(loop_.dispatched_until(), address, incarnation);
}

bool PeerLinks::has_log_backlog(const std::string& address) {
  const std::string* const carrier = routes_.live_carrier(address, Lane::kLog);
  if (carrier == nullptr) return false;
  net::Link& link = *lane_of(Lane::kLog).at(*carrier).link;
  return link.up() && !link.has_backlog_within(kBytesWithoutBacklog);
}

bool PeerLinks::is_refused(const std::string& address) const {
  const net::Link* const link = control_link(address);
  return link != nullptr && link->is_refused();
}

std::string PeerLinks::rejection(const std::string& address) const {
  const net::Link* const link = control_link(address);
  if (link == nullptr) return {};
  if (!link->up()) return link->rejection();
  // It accepts this node, and has no link back. A rejected connection does not say whose it is.
  const std::string why = inbound_.rejection();
  if (why.empty() || inbound_.find(link->peer(), Lane::kControl) != nullptr) return {};
  return "it has no link to this node, probably because " + why;
}

bool PeerLinks::may_lead_here(const std::string& address) const {
  const net::Link* const link = control_link(address);
  return link != nullptr && (link->peer() == self_.source || link->is_unidentified());
}

// ---- the decisions of PeerRoutes ----

void PeerLinks::dial(const std::string& address, Lane lane,
                     const std::optional<net::Shortcut>& shortcut,
                     std::shared_ptr<net::KnownEndpoints> known) {
  Outbound& outbound = lane_of(lane)[address];
  const Result<net::Address> to = net::Address::parse(address);
  if (!to.ok() || to->port == 0) {
    log_.warning("a peer gives an address that cannot be dialled: " + net::in_quotes(address));
    return;
  }
  net::LinkOptions options{.to = *to, .self = self_};
  options.self.lane = lane;
  options.connect_timeout = timeouts_.link_step;
  if (lane == Lane::kControl) {
    // A node that starts there must be asked within its listening time.
    options.dial_timeout_max = kRedialInterval;
    options.retry_max = to->is_loopback() ? kRedialIntervalOnLoopback : kRedialInterval;
  }
  options.dead_after = dead_after(lane);
  options.security = security_.get();
  options.lookup = lookup_;
  options.shortcut = shortcut;
  options.known = std::move(known);
  outbound.link = std::make_unique<net::Link>(loop_, random_, log_, std::move(options),
                                              events_of(address, lane));
}

void PeerLinks::set_shortcut(const std::string& address, Lane lane,
                             const std::optional<net::Shortcut>& shortcut) {
  if (const auto& link = lane_of(lane).at(address).link) link->set_shortcut(shortcut);
}

void PeerLinks::close(const std::string& address, Lane lane) {
  lane_of(lane).at(address).link.reset();
}

void PeerLinks::look_up(const std::string& address) {
  std::unique_ptr<net::Resolver>& resolver = lane_of(Lane::kControl).at(address).resolver;
  if (resolver == nullptr) resolver = std::make_unique<net::Resolver>(loop_, lookup_);
  if (resolver->asking()) return;
  const auto on_answer = [this, address](const Result<std::vector<net::Endpoint>>& answer) {
    routes_.on_lookup(loop_.now(), address, answer.ok() ? *answer : std::vector<net::Endpoint>());
  };
  resolver->ask(*net::Address::parse(address), on_answer);
}

void PeerLinks::drop(const std::string& address, Lane lane) {
  lane_of(lane).erase(address);
}

// ---- the events of links ----

net::LinkEvents PeerLinks::events_of(const std::string& address, Lane lane) {
  net::LinkEvents events;
  events.on_up = [this, address, lane](NodeId peer) { on_up(address, lane, peer); };
  events.on_down = [this, address, lane](std::string_view why) { on_down(address, lane, why); };
  events.on_refusal = [this](std::string_view reason) { clone_check_.on_refusal(reason); };
  if (lane == Lane::kLog) {
    events.on_frame = [this](NodeId peer, SharedBytes frame) {
      if (const net::PeerInfo* from = inbound_.find(peer, Lane::kControl)) {
        events_.on_frame({.id = peer, .address = from->address, .on_own_link = false},
                         std::move(frame));
      }
    };
  }
  return events;
}

void PeerLinks::on_up(const std::string& address, Lane lane, NodeId peer) {
  const net::Endpoint at = lane_of(lane).at(address).link->last_endpoint();
  const std::vector<std::string> addresses = routes_.on_up(loop_.now(), address, lane, peer, at);
  if (lane == Lane::kControl) {
    for (const auto& [one, its_lane] : routes_.followers(address)) {
      net::Link* const link = lane_of(its_lane).at(one).link.get();
      if (link == nullptr) continue;
      link->set_timeouts(timeouts_.link_step, dead_after(its_lane));
      link->hurry();
    }
  }
  if (lane == Lane::kBulk) return;
  for (const std::string& one : addresses) events_.on_link_up(one, lane);
}

// The control lane notices a partition first. On the other lanes, the kernel's retransmission
// back-off would outlast the partition. But a large entry can crowd out the control lane, so a log
// link that is sending only gets the control lane's timeout, until that lane is back.
void PeerLinks::on_down(const std::string& address, Lane lane, std::string_view reason) {
  routes_.on_down(address, lane);
  if (lane != Lane::kControl) return;
  for (const auto& [one, its_lane] : routes_.followers(address)) {
    net::Link* const link = lane_of(its_lane).at(one).link.get();
    if (link == nullptr) continue;
    if (its_lane == Lane::kLog && link->is_sending()) {
      link->set_timeouts(timeouts_.link_step, dead_after(Lane::kControl));
    } else {
      link->redial(reason);
    }
  }
}

void PeerLinks::on_connected(const net::PeerInfo& from) {
  for (const Lane lane : {Lane::kControl, Lane::kLog, Lane::kBulk}) {
    const auto found = lane_of(lane).find(from.address);
    if (found == lane_of(lane).end() || found->second.link == nullptr) continue;
    if (found->second.link->is_refused()) found->second.link->hurry();
  }
  routes_.on_connected(from);
}

void PeerLinks::sweep() {
  sweeper_.start(kSweepInterval, [this] {
    routes_.review(loop_.now());
    for (const auto& [address, to] : lane_of(Lane::kControl)) {
      if (to.link != nullptr) to.link->relax_if_idle();
    }
    sweep();
  });
}

}  // namespace ram::node
