#include "runtime/peer_routes.h"

#include <algorithm>

#include "base/limits.h"

namespace ram::node {
namespace {

constexpr std::array kFollowingLanes = {Lane::kLog, Lane::kBulk};

// Nothing: `address` has an IP address, or is invalid.
std::optional<uint16_t> port_of_name(const std::string& address) {
  const Result<net::Address> parsed = net::Address::parse(address);
  if (!parsed.ok() || !net::Endpoint::literal(*parsed).empty()) return std::nullopt;
  return parsed->port;
}

// A socket that listens on [::] shows an IPv4 address in the form of IPv6, and DNS does not.
net::Endpoint as_in_dns(const net::Endpoint& from, uint16_t port) {
  const std::vector<net::Endpoint> plain = net::Endpoint::literal({from.host(), port});
  return !plain.empty() && !plain.front().is_ipv6() ? plain.front() : from.with_port(port);
}

}  // namespace

// ---- making and dropping routes ----

template <typename Predicate>
void PeerRoutes::drop_if(const Predicate& is_unwanted) {
  for (const Lane lane : kLanes) {
    std::erase_if(routes(lane), [&](const auto& entry) {
      if (!is_unwanted(entry.first, entry.second)) return false;
      if (lane == Lane::kControl) members_.erase(entry.first);
      io_.drop(entry.first, lane);
      return true;
    });
  }
}

void PeerRoutes::become(NodeId self, const std::string& address) {
  drop_if([](const std::string&, const Route&) { return true; });
  knows_members_ = false;
  self_ = self;
  own_address_ = address;
}

void PeerRoutes::forget(const std::string& address) {
  drop_if([&](const std::string& one, const Route&) { return one == address; });
}

const std::string* PeerRoutes::use(Instant now, const std::string& address, Lane lane) {
  ByAddress& all = routes(lane);
  auto found = all.find(address);
  if (found == all.end()) {
    if (all.size() >= kPeerLinksMax) {
      drop_if([&](const std::string&, const Route& one) { return now - one.used > unused_max_; });
    }
    if (all.size() >= kPeerLinksMax) return nullptr;
    found = all.try_emplace(address).first;
    dial(address, lane, found->second);
  }
  Route& route = found->second;
  route.used = now;
  if (route.state != State::kSharing) return &found->first;
  if (live(route, lane) == nullptr) {
    dial(address, lane, route);  // this address may have changed nodes too
    return &found->first;
  }
  all.at(route.carrier).used = now;
  return &route.carrier;
}

void PeerRoutes::dial(const std::string& address, Lane lane, Route& route) {
  route.state = State::kDialling;
  route.peer = NodeId();
  io_.dial(address, lane, lane == Lane::kControl ? std::nullopt : shortcut_by_control(address),
           known_of(address));
}

void PeerRoutes::review(Instant now) {
  // A link that is up costs nothing, and may be needed urgently: followers that normally talk only
  // to their leader contact each other when it dies.
  drop_if([&](const std::string&, const Route& route) {
    return route.state != State::kUp && now - route.used > unused_max_;
  });
  for (const auto& [address, route] : routes(Lane::kControl)) {
    if (may_be_misled(now, address) && port_of_name(address)) io_.look_up(address);
    follow_control(address);
  }
}

// ---- rule 1: one link for each peer and lane ----

std::vector<std::string> PeerRoutes::on_up(Instant now, const std::string& address, Lane lane,
                                           NodeId peer, const net::Endpoint& at) {
  Route& route = routes(lane).at(address);
  route.state = State::kUp;
  route.peer = peer;
  route.reached = at;
  route.used = now;  // it may carry other addresses' traffic from here on
  std::vector<std::string> addresses = {address};
  for (auto& [alias, other] : routes(lane)) {
    if (alias == address || other.peer != peer) continue;
    other.state = State::kSharing;
    other.carrier = address;
    io_.close(alias, lane);
    addresses.push_back(alias);
  }
  if (lane == Lane::kControl) {
    for (const std::string& one : addresses) follow_control(one);
  }
  return addresses;
}

void PeerRoutes::on_down(const std::string& address, Lane lane) {
  routes(lane).at(address).state = State::kDialling;
  if (lane != Lane::kControl) return;
  for (const auto& [one, its_lane] : followers(address)) {
    io_.set_shortcut(one, its_lane, std::nullopt);
  }
}

const PeerRoutes::Route* PeerRoutes::live(const Route& route, Lane lane) const {
  if (route.state != State::kSharing) return route.state == State::kUp ? &route : nullptr;
  const auto found = routes(lane).find(route.carrier);
  if (found == routes(lane).end()) return nullptr;
  const Route& carrier = found->second;
  return carrier.state == State::kUp && carrier.peer == route.peer ? &carrier : nullptr;
}

const std::string* PeerRoutes::live_carrier(const std::string& address, Lane lane) const {
  const auto found = routes(lane).find(address);
  if (found == routes(lane).end() || live(found->second, lane) == nullptr) return nullptr;
  return found->second.state == State::kSharing ? &found->second.carrier : &found->first;
}

const PeerRoutes::Route* PeerRoutes::live_control(const std::string& address) const {
  const auto found = routes(Lane::kControl).find(address);
  return found == routes(Lane::kControl).end() ? nullptr : live(found->second, Lane::kControl);
}

NodeId PeerRoutes::live_peer(const std::string& address) const {
  const Route* const control = live_control(address);
  return control != nullptr ? control->peer : NodeId();
}

NodeId PeerRoutes::last_peer(const std::string& address) const {
  return routes(Lane::kControl).at(address).peer;
}

// ---- rule 2: the other lanes follow the control lane ----

std::vector<std::pair<std::string, Lane>> PeerRoutes::followers(const std::string& address) const {
  const NodeId peer = last_peer(address);
  std::vector<std::pair<std::string, Lane>> found;
  for (const Lane lane : kFollowingLanes) {
    for (const auto& [one, route] : routes(lane)) {
      if (route.state == State::kSharing) continue;
      if (one == address || (peer && route.peer == peer)) found.emplace_back(one, lane);
    }
  }
  return found;
}

std::optional<net::Shortcut> PeerRoutes::shortcut_by_control(const std::string& address) const {
  const Route* const control = live_control(address);
  if (control == nullptr) return std::nullopt;
  return net::Shortcut{.at = control->reached, .peer = control->peer, .is_binding = true};
}

void PeerRoutes::follow_control(const std::string& address) {
  const std::optional<net::Shortcut> shortcut = shortcut_by_control(address);
  for (const Lane lane : kFollowingLanes) set_shortcut(address, lane, shortcut);
}

void PeerRoutes::set_shortcut(const std::string& address, Lane lane,
                              const std::optional<net::Shortcut>& shortcut) {
  const auto found = routes(lane).find(address);
  if (found == routes(lane).end()) return;
  Route& route = found->second;
  if (route.state == State::kSharing) {
    if (!shortcut || (route.peer == shortcut->peer && live(route, lane) != nullptr)) return;
    // A stale answer has led to a node that has a link already, or that link has moved on.
    dial(address, lane, route);
  }
  io_.set_shortcut(address, lane, shortcut);
}

// ---- rule 3: a member is dialled where it connected from ----

void PeerRoutes::locate(Instant now, const std::string& address, NodeId incarnation) {
  if (incarnation) knows_members_ = true;
  if (!routes(Lane::kControl).contains(address)) return;
  Member& member = members_[address];
  if (incarnation) {
    member.incarnation = incarnation;
    member.located = now;
  } else if (const NodeId claimant = only_claimant(address, member)) {
    member.resuming = claimant;
  }
  set_shortcut(address, Lane::kControl, shortcut_by_claim(address, member));
  follow_control(address);
}

NodeId PeerRoutes::only_claimant(const std::string& address, const Member& member) const {
  const auto claims = claims_.find(address);
  if (claims == claims_.end() || claims->second.size() > 1) return {};
  const bool is_member_up = member.incarnation && live_peer(address) == member.incarnation;
  return is_member_up ? NodeId() : claims->second.front().node;
}

// DNS decides about any other process than the member's, because it may be a copy. The exception is
// one that resumes from its disk while the member shows no sign of life.
std::optional<net::Shortcut> PeerRoutes::shortcut_by_claim(const std::string& address,
                                                           const Member& member) const {
  const auto claims = claims_.find(address);
  const std::optional<uint16_t> port = port_of_name(address);
  if (claims == claims_.end() || !port) return std::nullopt;
  const Claim& last = claims->second.back();
  const bool resumes = last.node == member.resuming && only_claimant(address, member) == last.node;
  if (last.node != member.incarnation && !resumes) return std::nullopt;
  return net::Shortcut{.at = as_in_dns(last.from, *port), .peer = last.node};
}

// ---- rule 4: claims ----

// A link to the node that had this address before could stay up for ever through another address.
// A claim is no sign of a failure: a node also takes a new id when its join list changes, and when
// it joins again.
void PeerRoutes::on_connected(const net::PeerInfo& from) {
  if (from.lane == Lane::kControl) claims_[from.address].push_back({from.source, from.from});
  for (const Lane lane : {Lane::kControl, Lane::kLog, Lane::kBulk}) {
    const auto found = routes(lane).find(from.address);
    if (found == routes(lane).end()) continue;
    Route& route = found->second;
    if (!route.peer || route.peer == from.source) continue;
    // Two nodes that have swapped addresses would otherwise make each other dial for ever.
    if (std::exchange(route.redialled_for, from.source) == from.source) continue;
    route.peer = NodeId();
    if (route.state != State::kDialling) dial(from.address, lane, route);
  }
}

void PeerRoutes::on_disconnected(const net::PeerInfo& from) {
  if (from.lane != Lane::kControl) return;
  std::vector<Claim>& claims = claims_.at(from.address);
  std::erase_if(claims, [&](const Claim& claim) { return claim.node == from.source; });
  if (claims.empty()) claims_.erase(from.address);
}

// ---- rule 5: lookups ----

// The first of these says where an address should lead: this node's identity, the claims, the
// member. Without any of them, a stale name looks like an alias.
bool PeerRoutes::may_be_misled(Instant now, const std::string& address) const {
  const NodeId peer = live_peer(address);
  if (!peer) return false;  // a link that is down asks DNS itself
  if (address == own_address_) return peer != self_;
  if (const auto claims = claims_.find(address); claims != claims_.end()) {
    return std::ranges::count(claims->second, peer, &Claim::node) == 0;
  }
  if (const auto found = members_.find(address); found != members_.end()) {
    const Member& member = found->second;
    // Once a member has been removed, its address is no longer located.
    const bool is_current = now - member.located <= unused_max_;
    if (member.incarnation) return is_current && member.incarnation != peer;
  }
  // Two nodes with stale names might never meet. But an alias is never claimed, so its lookups must
  // end in another way.
  return !knows_members_ && now - routes(Lane::kControl).at(address).used <= unused_max_;
}

void PeerRoutes::on_lookup(Instant now, const std::string& address,
                           const std::vector<net::Endpoint>& answer) {
  if (!may_be_misled(now, address)) return;
  Route& route = routes(Lane::kControl).at(address);
  net::KnownEndpoints& known = *known_.at(address);
  if (!answer.empty()) {
    known.on_answer(answer);
    if (std::ranges::count(answer, route.reached) == 0) dial(address, Lane::kControl, route);
  } else if (known.reached() && *known.reached() != route.reached) {
    // Otherwise the new link would reach the same wrong node, for as long as the member is down.
    known.forget_answer();
    dial(address, Lane::kControl, route);
  }
}

// ---- rule 6: without DNS ----

std::shared_ptr<net::KnownEndpoints> PeerRoutes::known_of(const std::string& address) {
  if (const auto found = known_.find(address); found != known_.end()) return found->second;
  if (known_.size() >= kPeerLinksMax) {
    std::erase_if(known_, [&](const auto& entry) {
      return std::ranges::none_of(kLanes,
                                  [&](Lane lane) { return routes(lane).contains(entry.first); });
    });
  }
  return known_[address] = std::make_shared<net::KnownEndpoints>();
}

// Any other process that answers there may be a clone, or have taken over an old IP address.
void PeerRoutes::note_described(const std::string& address, NodeId incarnation) {
  const auto found = routes(Lane::kControl).find(address);
  if (found == routes(Lane::kControl).end()) return;
  // The link may be down already, because the member can stop just after it was described.
  const Route* const up = live(found->second, Lane::kControl);
  const Route& route = up != nullptr ? *up : found->second;
  if (route.peer == incarnation) known_.at(address)->on_reached(route.reached);
}

}  // namespace ram::node
