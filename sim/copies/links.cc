#include "sim/copies/links.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "sim/describe_frame.h"
#include "sim/sim_transport.h"

namespace ram::sim::copies {
namespace {

constexpr Duration kRetryMin = std::chrono::milliseconds(50);
constexpr Duration kRetryMax = std::chrono::seconds(1);
constexpr Duration kRefusedRetry = std::chrono::seconds(10);
constexpr Duration kProbeInterval = std::chrono::seconds(2);
constexpr Duration kConnectTimeout = std::chrono::seconds(1);
constexpr Duration kLinkReviewInterval = std::chrono::milliseconds(250);
// How long the two ends of a connection take to notice that the other has gone without a word.
constexpr Duration kDiallerNotices = std::chrono::milliseconds(500);
constexpr Duration kListenerNotices = std::chrono::seconds(10);

}  // namespace

enum class Refusal : uint8_t { kNone, kSameName, kCopy };

struct Shortcut {
  std::string endpoint;
  NodeId peer;

  bool operator==(const Shortcut&) const = default;
};

// An open connection, as its listener sees it.
struct Claim {
  uint64_t connection = 0;
  std::string address;
  Shortcut from;
};

bool is_dns_name(const std::string& address) {
  return !address.starts_with("10.");
}

struct Links::Link {
  enum class State : uint8_t { kWaiting, kDialling, kUp };

  bool is_up() const { return state == State::kUp; }
  // A shortcut that has led to its peer at another endpoint is of no further use.
  bool has_useful_shortcut() const {
    return shortcut && (shortcut->peer != peer || shortcut->endpoint == endpoint);
  }

  Socket* owner = nullptr;
  std::string address;
  bool is_probe = false;  // of the owner's own address
  State state = State::kWaiting;
  uint64_t epoch = 0;  // counts the changes of state
  uint64_t connection = 0;
  NodeId peer = {};           // that has last answered
  std::string endpoint = {};  // where it did
  std::optional<Shortcut> shortcut = {};
  // As in PeerRoutes.
  NodeId member = {};
  NodeId resuming = {};
  NodeId redialled_for = {};
  // Of the last attempt.
  WorldTime attempted = {};
  bool has_tried = false;
  bool has_no_listener = false;
  Refusal refusal = Refusal::kNone;
  Duration retry_after = kRetryMin;
  std::optional<WorldTime> breaks_at = {};
  std::vector<std::pair<Lane, SharedBytes>> queued = {};  // during an attempt or a partition
  WorldTime last_arrival[kLaneCount] = {};
};

class Links::Socket final : public node::Network {
 public:
  Socket(Links& all, Host& own, NodeId incarnation) : host(own), id(incarnation), all_(all) {
    all_.sockets_[id] = this;
  }
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;
  ~Socket() override {
    all_.sockets_.erase(id);
    for (const auto& [address, link] : links) all_.disconnect(*link);
    for (const auto& [other, socket] : all_.sockets_) close_links_of(*socket);
  }

  void send(const std::string& address, Lane lane, node::Pieces frame) override {
    all_.send(link_to(address), lane, flatten(std::move(frame)));
  }
  void connect(const std::string& address, Lane /*lane*/) override { link_to(address); }
  bool is_refused(const std::string& address) const override {
    const SharedLink link = find(address);
    return link != nullptr && link->has_no_listener;
  }
  std::string rejection(const std::string& address) const override {
    const SharedLink link = find(address);
    return link != nullptr && link->refusal != Refusal::kNone ? "refused by it" : "";
  }
  bool may_lead_here(const std::string& address) const override {
    const SharedLink link = find(address);
    return link != nullptr && link->peer == id;
  }
  bool is_running(const std::string& address) const override {
    const SharedLink link = find(address);
    if (link == nullptr) return false;
    return link->is_up() ? link->peer != id : link->refusal != Refusal::kNone;
  }
  std::string reached_at(const std::string& address, NodeId incarnation) const override {
    const SharedLink link = find(address);
    return link != nullptr && link->is_up() && link->peer == incarnation ? link->endpoint : "";
  }
  void locate(const std::string& address, NodeId incarnation) override {
    if (const SharedLink link = find(address)) all_.locate(link, incarnation);
  }
  node::OwnAddress probe_own_address() override {
    if (probe_ == nullptr) {
      probe_ = std::make_shared<Link>(
          Link{.owner = this, .address = host.options.address, .is_probe = true});
      all_.dial(probe_);
    }
    if (probe_->peer == id) return node::OwnAddress::kThisNode;
    if (probe_->refusal == Refusal::kSameName) return node::OwnAddress::kOriginal;
    return probe_->has_tried ? node::OwnAddress::kNoAnswer : node::OwnAddress::kPending;
  }
  void end_own_address_probe() override { probe_.reset(); }
  void refuse_as_copy(NodeId incarnation) override {
    refused_until_[incarnation] = all_.world_.now() + node::kCopyRefusalTime;
    if (const Socket* const copy = all_.socket_of(incarnation)) close_links_of(*copy);
  }
  bool is_refused_as_copy() const override { return was_refused_as_copy; }
  void forget(const std::string& address) override {
    if (const SharedLink link = find(address)) all_.disconnect(*link);
    links.erase(address);
  }

  SharedLink find(const std::string& address) const {
    const auto found = links.find(address);
    return found == links.end() ? nullptr : found->second;
  }
  bool refuses(NodeId incarnation) const {
    const auto found = refused_until_.find(incarnation);
    return found != refused_until_.end() && all_.world_.now() < found->second;
  }
  Refusal admit(const Socket& caller) const {
    if (refuses(caller.id)) return Refusal::kCopy;
    const Launch& other = caller.host.options;
    const bool is_namesake =
        other.name == host.options.name && other.address == host.options.address;
    return is_namesake && caller.id != id ? Refusal::kSameName : Refusal::kNone;
  }
  // Null: no node claims `address`.
  const Claim* last_claim(const std::string& address) const {
    const auto found = std::ranges::find(claims.rbegin(), claims.rend(), address, &Claim::address);
    return found == claims.rend() ? nullptr : &*found;
  }
  bool has_rivals(const Claim& claim) const {
    return std::ranges::any_of(claims, [&](const Claim& other) {
      return other.address == claim.address && other.from.peer != claim.from.peer;
    });
  }

  Host& host;
  const NodeId id;
  std::map<std::string, SharedLink> links;  // by address
  std::vector<Claim> claims;                // oldest first
  bool was_refused_as_copy = false;

 private:
  const SharedLink& link_to(const std::string& address) {
    SharedLink& link = links[address];
    if (link == nullptr) {
      link = std::make_shared<Link>(Link{.owner = this, .address = address});
      all_.dial(link);
    }
    return link;
  }
  void close_links_of(const Socket& caller) {
    for (const auto& [address, link] : caller.links) {
      if (!link->is_up() || link->peer != id) continue;
      if (all_.reach(caller.host, link->endpoint) == nullptr) continue;
      all_.later(link, all_.delay(),
                 [&all = all_](const SharedLink& closed) { all.break_link(closed); });
    }
  }

  Links& all_;
  SharedLink probe_;
  std::map<NodeId, WorldTime> refused_until_;  // by incarnation
};

Links::Links(World& world, Duration delay_max)
    : world_(world), delay_max_(delay_max), random_(world.stream("links")) {
  review();
}

Links::~Links() = default;

// ---- hosts ----

std::unique_ptr<node::Network> Links::attach(Host& host, NodeId incarnation) {
  return std::make_unique<Socket>(*this, host, incarnation);
}

std::string Links::resolve(const Host& host, const std::string& address) const {
  const auto& own_view = host.options.own_view;
  if (const auto own = own_view.find(address); own != own_view.end()) return own->second;
  if (!is_dns_name(address)) return address;
  const auto found = dns_.find(address);
  return dns_fails_ || found == dns_.end() ? "" : found->second;
}

Host* Links::reach(const Host& from, const std::string& endpoint) const {
  const auto found = hosts_.find(endpoint);
  if (found == hosts_.end()) return nullptr;
  Host* const to = found->second;
  // Its own view leads to the loopback interface.
  if (to == &from && from.options.is_behind_nat && from.options.own_view.empty()) return nullptr;
  return from.has_power && to->has_power && to->is_cut_off == from.is_cut_off ? to : nullptr;
}

Links::Socket* Links::socket_of(NodeId incarnation) const {
  const auto found = sockets_.find(incarnation);
  return found == sockets_.end() ? nullptr : found->second;
}

Links::Socket* Links::socket_at(const Host& host) const {
  return host.runs() ? socket_of(host.place.id()) : nullptr;
}

Duration Links::delay() {
  return delay_max_ / 3 + duration_up_to(random_, delay_max_ * 2 / 3);
}

// ---- connecting ----

void Links::later(const SharedLink& link, Duration span, Step step) {
  world_.after(span, [weak = std::weak_ptr(link), epoch = link->epoch, step = std::move(step)] {
    if (const SharedLink open = weak.lock(); open && open->epoch == epoch) step(open);
  });
}

void Links::dial(const SharedLink& link) {
  ++link->epoch;
  link->state = Link::State::kDialling;
  link->attempted = world_.now();
  link->has_no_listener = false;
  if (!link->has_useful_shortcut()) return dial_by_dns(link);
  connect(link, link->shortcut->endpoint, link->shortcut->peer);
}

void Links::dial_by_dns(const SharedLink& link) {
  const std::string answer = resolve(link->owner->host, link->address);
  Host::Fallback& known = link->owner->host.fallbacks[link->address];
  if (!answer.empty()) known.last_answer = answer;
  const bool falls_back = answer.empty() && !known.last_worked.empty();
  connect(link, falls_back ? known.last_worked : known.last_answer, NodeId());
}

void Links::connect(const SharedLink& link, const std::string& endpoint, NodeId required) {
  later(link, 4 * delay(), [this, endpoint, required](const SharedLink& dialled) {
    const Host* const host = reach(dialled->owner->host, endpoint);
    if (Socket* const peer = host != nullptr ? socket_at(*host) : nullptr) {
      return greet(dialled, *peer, required);
    }
    const bool is_silent = host == nullptr && !endpoint.empty();
    later(dialled, is_silent ? kConnectTimeout : Duration(), [=, this](const SharedLink& failed) {
      if (required) return dial_by_dns(failed);
      failed->has_no_listener = host != nullptr;
      failed->refusal = Refusal::kNone;
      retry(failed);
    });
  });
}

void Links::greet(const SharedLink& link, Socket& peer, NodeId required) {
  Host& from = link->owner->host;
  from.dialled.insert(peer.host.number());
  const Refusal refusal = peer.admit(*link->owner);
  link->owner->was_refused_as_copy |= refusal == Refusal::kCopy;
  if (required && (refusal != Refusal::kNone || peer.id != required)) return dial_by_dns(link);
  link->refusal = refusal;
  if (link->is_probe) {
    if (refusal == Refusal::kNone) link->peer = peer.id;
    retry(link, kProbeInterval);
    return from.place.deliver([](node::NodeCore&, Instant) {});
  }
  if (refusal != Refusal::kNone) return retry(link, kRefusedRetry);
  come_up(link, peer);
}

// Without a `pause`, the link backs off.
void Links::retry(const SharedLink& link, Duration pause) {
  ++link->epoch;
  link->state = Link::State::kWaiting;
  link->has_tried = true;
  link->queued.clear();
  if (pause == Duration::zero()) {
    pause = link->retry_after - duration_up_to(random_, link->retry_after / 2);
    link->retry_after = std::min(2 * link->retry_after, kRetryMax);
  }
  later(link, link->attempted + pause - world_.now(), [this](const SharedLink& due) { dial(due); });
}

void Links::come_up(const SharedLink& link, Socket& peer) {
  const Socket& owner = *link->owner;
  const Launch& caller = owner.host.options;
  ++link->epoch;
  link->state = Link::State::kUp;
  link->connection = ++connections_;
  link->peer = peer.id;
  link->endpoint = peer.host.options.endpoint;
  link->retry_after = kRetryMin;
  const Shortcut source{caller.is_behind_nat ? "a gateway" : caller.endpoint, owner.id};
  peer.claims.push_back({link->connection, caller.address, source});
  for (auto& [lane, frame] : std::exchange(link->queued, {})) send(link, lane, std::move(frame));
  // The peer dials back at once if nothing listened, or if it has reached another node there.
  if (const SharedLink back = peer.find(caller.address); back != nullptr && back != link) {
    if (back->is_up() && back->peer != owner.id) {
      if (std::exchange(back->redialled_for, owner.id) != owner.id) redial(back);
    } else if (back->has_no_listener) {
      dial(back);
    }
  }
  owner.host.place.deliver(
      [address = link->address](node::NodeCore& core, Instant now) { core.link_up(now, address); });
}

// Ends the claim that the link has made, as soon as its listener notices.
void Links::disconnect(Link& link) {
  if (!link.is_up()) return;
  const bool is_told = reach(link.owner->host, link.endpoint) != nullptr;
  world_.after(is_told ? delay() : kListenerNotices, [this, to = link.peer,
                                                      ended = link.connection] {
    if (Socket* const peer = socket_of(to)) {
      std::erase_if(peer->claims, [&](const Claim& claim) { return claim.connection == ended; });
    }
  });
  link.breaks_at.reset();
}

void Links::break_link(const SharedLink& link) {
  disconnect(*link);
  link->attempted = world_.now();
  retry(link);
}

void Links::redial(const SharedLink& link) {
  disconnect(*link);
  link->queued.clear();
  dial(link);
}

// A member is dialled where it has connected from. So is a process that resumes with its data, if
// nothing else claims the address.
void Links::locate(const SharedLink& link, NodeId incarnation) {
  if (incarnation) link->member = incarnation;
  const bool is_member_up = link->is_up() && link->peer == link->member;
  if (is_member_up) link->owner->host.fallbacks[link->address].last_worked = link->endpoint;
  std::optional<Shortcut> shortcut;
  if (const Claim* const claim = link->owner->last_claim(link->address)) {
    const NodeId claimant = claim->from.peer;
    const bool is_alone = !is_member_up && !link->owner->has_rivals(*claim);
    if (!incarnation && is_alone) link->resuming = claimant;
    const bool is_wanted = claimant == link->member || (claimant == link->resuming && is_alone);
    if (is_wanted && is_dns_name(link->address)) shortcut = claim->from;
  }
  if (std::exchange(link->shortcut, shortcut) == shortcut || !link->has_useful_shortcut()) return;
  if (!link->is_up()) return dial(link);
  if (link->peer != shortcut->peer) redial(link);
}

void Links::review() {
  for (const auto& [id, socket] : sockets_) {
    for (const auto& [address, link] : socket->links) {
      if (link->is_up()) review(link);
    }
  }
  world_.after(kLinkReviewInterval, [this] { review(); });
}

// Finds a peer that has gone without a word, and a name that has led to the wrong node.
void Links::review(const SharedLink& link) {
  const Socket& owner = *link->owner;
  if (socket_of(link->peer) == nullptr || reach(owner.host, link->endpoint) == nullptr) {
    if (!link->breaks_at) link->breaks_at = world_.now() + kDiallerNotices;
    if (world_.now() >= *link->breaks_at) break_link(link);
    return;
  }
  link->breaks_at.reset();
  for (auto& [lane, frame] : std::exchange(link->queued, {})) send(link, lane, std::move(frame));
  const bool is_claimed = std::ranges::any_of(owner.claims, [&](const Claim& claim) {
    return claim.address == link->address && claim.from.peer == link->peer;
  });
  if (is_claimed || link->peer == link->member) return;
  const std::string answer = resolve(owner.host, link->address);
  if (!answer.empty() && answer != link->endpoint) redial(link);
}

// ---- frames ----

void Links::send(const SharedLink& link, Lane lane, SharedBytes frame) {
  if (link->state == Link::State::kWaiting) return;
  const Host& from = link->owner->host;
  if (!link->is_up() || !link->queued.empty() || reach(from, link->endpoint) == nullptr) {
    link->queued.emplace_back(lane, std::move(frame));
    return;
  }
  ++frames_;
  world_.trace().note(frame.view());
  if (world_.trace().has_frames()) {
    world_.line(from.options.endpoint, " > ", link->endpoint, " ", describe_frame(frame));
  }
  WorldTime& arrival = link->last_arrival[static_cast<size_t>(lane)];
  arrival = std::max(arrival + Duration(1), world_.now() + delay());
  world_.at(arrival, [this, &from, source = link->owner->id, to = link->peer, frame] {
    const Socket* const peer = socket_of(to);
    if (peer == nullptr || peer->refuses(source)) return;
    peer->host.place.deliver([&from, source, frame](node::NodeCore& core, Instant now) {
      core.receive(now, {source, from.options.address}, frame);
    });
  });
}

// The watchdog dials by itself.
void Links::send_crash_notice(const Host& from, const std::string& address, node::Pieces notice) {
  if (!from.is_exiting) return;
  const Host* const to = reach(from, resolve(from, address));
  if (to == nullptr || to == &from) return;
  const node::Peer sender{from.place.id(), from.options.address};
  world_.after(5 * delay(), [to, sender, frame = flatten(std::move(notice))] {
    to->place.deliver(
        [sender, frame](node::NodeCore& core, Instant now) { core.receive(now, sender, frame); });
  });
}

}  // namespace ram::sim::copies
