#include "runtime/peer_links.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "net/loop.h"
#include "net/text.h"
#include "node/peer/member_description.h"

namespace ram::node {
namespace {

// As Link::relax_if_idle() requires.
constexpr Duration kSweepInterval = std::chrono::milliseconds(500);

// Nothing: `address` has an IP address, or is invalid.
std::optional<uint16_t> port_of_name(const std::string& address) {
  const Result<net::Address> parsed = net::Address::parse(address);
  if (!parsed.ok() || !net::Endpoint::literal(*parsed).empty()) return std::nullopt;
  return parsed->port;
}

}  // namespace

PeerLinks::PeerLinks(net::Loop& loop, Log& log, uint64_t seed, Duration failover_after,
                     Events events, Duration unused_max,
                     std::unique_ptr<net::PeerSecurity> security)
    : loop_(loop),
      log_(log),
      random_(seed),
      timeouts_(failover_after),
      unused_max_(unused_max),
      events_(std::move(events)),
      security_(std::move(security)),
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
                                  std::string_view) { on_disconnected(from); },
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
  for (ByAddress& links : links_) links.clear();
  knows_members_ = false;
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
    if (to.link == nullptr || to.peer == self_.source) continue;
    if (find_incarnation(members, to.peer) == nullptr) continue;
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
  return found->second.carrier.empty() && bytes <= kLinkBacklogBytesMax;
}

net::Link* PeerLinks::link_to(const std::string& address, Lane lane) {
  const Instant now = loop_.dispatched_until();  // exact enough, and reads no clock
  ByAddress& links = lane_of(lane);
  auto found = links.find(address);
  if (found == links.end()) {
    if (links.size() >= kPeerLinksMax) close_unused(now, /*though_up=*/true);
    if (links.size() >= kPeerLinksMax) return nullptr;
    Outbound made{.link = dial(address, lane), .used = now, .peer = {}, .carrier = {}};
    found = links.emplace(address, std::move(made)).first;
  }
  Outbound& to = found->second;
  to.used = now;
  if (to.carrier.empty()) return to.link.get();
  if (Outbound* const carrier = carrier_of(to, lane)) {
    carrier->used = now;
    return carrier->link.get();
  }
  dial_again(address, lane, to);  // this address may have changed nodes too
  return to.link.get();
}

PeerLinks::Outbound* PeerLinks::carrier_of(const Outbound& to, Lane lane) {
  const auto found = lane_of(lane).find(to.carrier);
  if (found == lane_of(lane).end() || found->second.link == nullptr) return nullptr;
  return found->second.link->peer() == to.peer ? &found->second : nullptr;
}

void PeerLinks::dial_again(const std::string& address, Lane lane, Outbound& to) {
  to.carrier.clear();
  to.peer = NodeId();
  to.link = dial(address, lane);
}

const net::Link* PeerLinks::control_link(const std::string& address) const {
  const ByAddress& links = links_[static_cast<size_t>(Lane::kControl)];
  const auto found = links.find(address);
  return found == links.end() ? nullptr : found->second.link.get();
}

const net::Link* PeerLinks::live_control_link(const std::string& address) const {
  const ByAddress& links = links_[static_cast<size_t>(Lane::kControl)];
  const auto found = links.find(address);
  if (found == links.end()) return nullptr;
  const Outbound& to = found->second;
  const net::Link* const link = to.carrier.empty() ? to.link.get() : control_link(to.carrier);
  return link != nullptr && link->up() && link->peer() == to.peer ? link : nullptr;
}

bool PeerLinks::is_running(const std::string& address) const {
  if (const net::Link* const live = live_control_link(address)) return live->peer() != self_.source;
  const net::Link* const link = control_link(address);
  return link != nullptr && !link->rejection().empty();
}

void PeerLinks::locate(const std::string& address, NodeId incarnation) {
  if (incarnation) knows_members_ = true;
  const auto found = lane_of(Lane::kControl).find(address);
  if (found == lane_of(Lane::kControl).end()) return;
  Outbound& to = found->second;
  if (incarnation) {
    to.member = incarnation;
    to.located = loop_.dispatched_until();
  }
  const std::optional<uint16_t> port = port_of_name(address);
  const auto claims = claimants_.find(address);
  std::optional<net::Shortcut> shortcut;
  if (port && claims != claimants_.end()) {
    // DNS decides about any other process than the member's, because it may be a copy. The
    // exception is one that resumes from its disk while the member shows no sign of life.
    const NodeId last = claims->second.back();
    const net::Link* const live = live_control_link(address);
    const bool has_rival =
        claims->second.size() > 1 || (live != nullptr && live->peer() == to.member);
    if (!incarnation && !has_rival) to.resuming = last;
    if (last == to.member || (last == to.resuming && !has_rival)) {
      const net::Endpoint& from = inbound_.find(last, Lane::kControl)->from;
      // A socket that listens on [::] shows an IPv4 address in the form of IPv6, and DNS does not.
      const auto plain = net::Endpoint::literal({from.host(), *port});
      const bool is_mapped = !plain.empty() && !plain.front().is_ipv6();
      shortcut = {is_mapped ? plain.front() : from.with_port(*port), last};
    }
  }
  set_shortcut(address, Lane::kControl, shortcut);
  follow_control(address);
}

std::optional<net::Shortcut> PeerLinks::shortcut_by_control(const std::string& address) const {
  const net::Link* const control = live_control_link(address);
  if (control == nullptr) return std::nullopt;
  return net::Shortcut{.at = control->last_endpoint(), .peer = control->peer(), .is_binding = true};
}

void PeerLinks::follow_control(const std::string& address) {
  const std::optional<net::Shortcut> shortcut = shortcut_by_control(address);
  for (const Lane lane : {Lane::kLog, Lane::kBulk}) set_shortcut(address, lane, shortcut);
}

void PeerLinks::set_shortcut(const std::string& address, Lane lane,
                             const std::optional<net::Shortcut>& shortcut) {
  const auto found = lane_of(lane).find(address);
  if (found == lane_of(lane).end()) return;
  Outbound& to = found->second;
  // A stale answer has led to a node to which there is a link already, or that link has moved on.
  if (shortcut && !to.carrier.empty() &&
      (to.peer != shortcut->peer || carrier_of(to, lane) == nullptr)) {
    dial_again(address, lane, to);
  }
  if (to.link != nullptr) to.link->set_shortcut(shortcut);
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

void PeerLinks::forget(const std::string& address) {
  for (ByAddress& links : links_) links.erase(address);
}

std::unique_ptr<net::Link> PeerLinks::dial(const std::string& address, Lane lane) {
  const Result<net::Address> to = net::Address::parse(address);
  if (!to.ok() || to->port == 0) {
    log_.warning("a peer gives an address that cannot be dialled: " + net::in_quotes(address));
    return nullptr;
  }
  net::LinkOptions options{.to = *to, .self = self_};
  options.self.lane = lane;
  options.connect_timeout = timeouts_.link_step;
  options.dead_after = dead_after(lane);
  options.security = security_.get();
  options.lookup = lookup_;
  if (lane != Lane::kControl) options.shortcut = shortcut_by_control(address);
  net::LinkEvents events;
  events.on_up = [this, address, lane](NodeId peer) { on_up(address, lane, peer); };
  if (lane == Lane::kControl) {
    events.on_down = [this, address](std::string_view reason) { on_control_down(address, reason); };
  } else if (lane == Lane::kLog) {
    events.on_frame = [this](NodeId peer, SharedBytes frame) {
      if (const net::PeerInfo* from = inbound_.find(peer, Lane::kControl)) {
        events_.on_frame({.id = peer, .address = from->address, .on_own_link = false},
                         std::move(frame));
      }
    };
  }
  return std::make_unique<net::Link>(loop_, random_, log_, std::move(options), std::move(events));
}

void PeerLinks::on_up(const std::string& address, Lane lane, NodeId peer) {
  std::vector<std::string> addresses = {address};
  for (auto& [other, to] : lane_of(lane)) {
    if (other == address) {
      to.peer = peer;
      to.reached = to.link->last_endpoint();
      to.used = loop_.now();  // it may carry other addresses' traffic from here on
    } else if (to.peer == peer) {
      to.carrier = address;
      to.link.reset();
      addresses.push_back(other);
    }
  }
  if (lane == Lane::kControl) {
    for (const std::string& one : addresses) follow_control(one);
    for (const Lane other : {Lane::kLog, Lane::kBulk}) {
      for (auto& [one, to] : lane_of(other)) {
        if (to.link == nullptr || (one != address && to.peer != peer)) continue;
        to.link->set_timeouts(timeouts_.link_step, dead_after(other));
        to.link->hurry();
      }
    }
  }
  if (lane == Lane::kBulk) return;
  for (const std::string& one : addresses) events_.on_link_up(one);
}

void PeerLinks::on_connected(const net::PeerInfo& from) {
  if (from.lane == Lane::kControl) claimants_[from.address].push_back(from.source);
  lives_at(from.source, from.address);
}

void PeerLinks::on_disconnected(const net::PeerInfo& from) {
  if (from.lane != Lane::kControl) return;
  std::vector<NodeId>& claimants = claimants_.at(from.address);
  std::erase(claimants, from.source);
  if (claimants.empty()) claimants_.erase(from.address);
}

// A link to the node that had this address before could stay up for ever through another address.
void PeerLinks::lives_at(NodeId peer, const std::string& address) {
  for (const Lane lane : {Lane::kControl, Lane::kLog, Lane::kBulk}) {
    const auto found = lane_of(lane).find(address);
    if (found == lane_of(lane).end()) continue;
    Outbound& to = found->second;
    if (to.link != nullptr && to.link->is_refused()) to.link->hurry();
    // Only once for each claimant. With a stale name, the new connection displaces a right one,
    // and two nodes that have swapped addresses would make each other dial for ever.
    if (!to.peer || to.peer == peer || std::exchange(to.claimant, peer) == peer) continue;
    to.peer = NodeId();
    if (to.carrier.empty() && (to.link == nullptr || !to.link->up())) continue;
    // This is not a failure: a node also takes a new id when its join list changes, and when it
    // joins again.
    dial_again(address, lane, to);
  }
}

bool PeerLinks::may_be_misled(const std::string& address) const {
  const net::Link* const live = live_control_link(address);
  if (live == nullptr) return false;
  if (address == self_.address) return live->peer() != self_.source;
  const auto claims = claimants_.find(address);
  if (claims != claimants_.end()) return std::ranges::count(claims->second, live->peer()) == 0;
  const Outbound& to = links_[static_cast<size_t>(Lane::kControl)].at(address);
  // Once a member has been removed, its address is no longer located.
  if (to.member) return to.member != live->peer() && loop_.now() - to.located <= unused_max_;
  // An alias is never claimed, so its lookups must end in another way.
  return !knows_members_ && loop_.now() - to.used <= unused_max_;
}

// Asks DNS first, because another connection to the wrong node would displace a right one.
void PeerLinks::look_up_again(const std::string& address, Outbound& to) {
  if (to.resolver == nullptr) to.resolver = std::make_unique<net::Resolver>(loop_, lookup_);
  if (to.resolver->asking()) return;
  const auto on_answer = [this, address, &to](const Result<std::vector<net::Endpoint>>& answer) {
    if (!answer.ok() || !may_be_misled(address)) return;
    if (std::ranges::count(*answer, to.reached) > 0) return;
    dial_again(address, Lane::kControl, to);
  };
  to.resolver->ask(*net::Address::parse(address), on_answer);
}

// The control lane notices a partition first. On the other lanes, the kernel's retransmission
// back-off would outlast the partition. But a large entry can crowd out the control lane, so a log
// link that is sending only gets the control lane's timeout, until that lane is back.
void PeerLinks::on_control_down(const std::string& address, std::string_view reason) {
  const NodeId peer = lane_of(Lane::kControl).at(address).peer;
  for (const Lane lane : {Lane::kLog, Lane::kBulk}) {
    for (auto& [other, to] : lane_of(lane)) {
      const bool same = other == address || (peer && to.peer == peer);
      if (!same || to.link == nullptr) continue;
      to.link->set_shortcut(std::nullopt);
      if (lane == Lane::kLog && to.link->is_sending()) {
        to.link->set_timeouts(timeouts_.link_step, dead_after(Lane::kControl));
      } else {
        to.link->redial(reason);
      }
    }
  }
}

// A link that is up costs nothing, and may be needed urgently: followers that normally talk only to
// their leader contact each other when it dies.
void PeerLinks::close_unused(Instant now, bool though_up) {
  const auto unused = [&](const auto& entry) {
    const Outbound& to = entry.second;
    const bool up = to.link != nullptr && to.link->up();
    return now - to.used > unused_max_ && (though_up || !up);
  };
  for (ByAddress& links : links_) std::erase_if(links, unused);
}

void PeerLinks::sweep() {
  sweeper_.start(kSweepInterval, [this] {
    close_unused(loop_.now(), /*though_up=*/false);
    for (auto& [address, to] : lane_of(Lane::kControl)) {
      if (to.link != nullptr) to.link->relax_if_idle();
      if (may_be_misled(address) && port_of_name(address)) look_up_again(address, to);
      follow_control(address);
    }
    sweep();
  });
}

}  // namespace ram::node
