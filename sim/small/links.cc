#include "sim/small/links.h"

#include <algorithm>
#include <chrono>
#include <optional>

#include "base/host.h"
#include "sim/describe_frame.h"
#include "sim/sim_transport.h"

namespace ram::sim::small {
namespace {

constexpr Duration kRetryMin = std::chrono::milliseconds(50);
constexpr Duration kRetryMax = std::chrono::seconds(1);
constexpr Duration kConnectTimeout = std::chrono::seconds(1);
constexpr Duration kLinkReviewInterval = std::chrono::milliseconds(50);
// A dead link is noticed after the first time, plus up to the second and two reviews.
constexpr Duration kDeadAfter = std::chrono::milliseconds(500);
constexpr Duration kDeadAfterJitter = std::chrono::milliseconds(400);

std::string ip_of(const std::string& endpoint) {
  const std::optional<HostPort> parts = split_host_port(endpoint);
  return parts ? std::string(parts->host) : endpoint;
}

}  // namespace

struct Links::Link {
  enum class State : uint8_t { kWaiting, kDialling, kUp };

  Socket* owner = nullptr;
  std::string address;
  State state = State::kWaiting;
  uint64_t epoch = 0;  // counts the changes of state
  NodeId peer = {};
  std::string endpoint = {};  // of `peer`
  NodeId located = {};        // the member that has this address
  bool is_refused = false;
  WorldTime attempted = {};
  Duration retry_after = kRetryMin;
  std::optional<WorldTime> breaks_at = {};
  std::vector<std::pair<Lane, SharedBytes>> queued = {};  // during an attempt or a cut
  WorldTime last_arrival[kLaneCount] = {};
};

class Links::Socket final : public node::Network {
 public:
  Socket(Links& all, Process& own, NodeId incarnation) : process(own), id(incarnation), all_(all) {
    all_.sockets_[id] = this;
  }
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;
  ~Socket() override {
    all_.sockets_.erase(id);
    if (all_.hosts_off_.contains(process.options.ip)) return;
    for (const auto& [other, socket] : all_.sockets_) {
      for (const auto& [address, link] : socket->links) {
        if (link->peer != id || all_.is_cut(socket->process, process.endpoint)) continue;
        all_.later(link, all_.delay(),
                   [&all = all_](const SharedLink& closed) { all.break_link(closed); });
      }
    }
  }

  void send(const std::string& address, Lane lane, node::Pieces frame) override {
    all_.send(link_to(address), lane, flatten(std::move(frame)));
  }
  void connect(const std::string& address, Lane /*lane*/) override { link_to(address); }
  bool is_refused(const std::string& address) const override {
    const Link* const link = find(address);
    return link != nullptr && link->is_refused;
  }
  std::string reached_at(const std::string& address, NodeId incarnation) const override {
    const Link* const link = find(address);
    return link != nullptr && link->peer && link->peer == incarnation ? link->endpoint : "";
  }
  void locate(const std::string& address, NodeId incarnation) override {
    if (Link* const link = find(address)) link->located = incarnation;
  }
  void forget(const std::string& address) override { links.erase(address); }

  Link* find(const std::string& address) const {
    const auto found = links.find(address);
    return found == links.end() ? nullptr : found->second.get();
  }
  bool has_link_to(NodeId other) const {
    return std::ranges::any_of(links, [&](const auto& one) { return one.second->peer == other; });
  }

  Process& process;
  const NodeId id;
  std::map<std::string, SharedLink> links;  // by address

 private:
  const SharedLink& link_to(const std::string& address) {
    SharedLink& link = links[address];
    if (link == nullptr) {
      link = std::make_shared<Link>(Link{.owner = this, .address = address});
      all_.dial(link);
    }
    return link;
  }

  Links& all_;
};

Links::Links(World& world, const Setup& setup)
    : world_(world), setup_(setup), random_(world.stream("links")) {
  review();
}

Links::~Links() = default;

// ---- hosts ----

void Links::listen(Process& process) {
  hosts_off_.erase(process.options.ip);
  listeners_[process.endpoint] = &process;
}

void Links::close_port(const Process& process) {
  listeners_.erase(process.endpoint);
}

std::unique_ptr<node::Network> Links::attach(Process& process, NodeId incarnation) {
  return std::make_unique<Socket>(*this, process, incarnation);
}

bool Links::is_cut(const Process& from, const std::string& endpoint) const {
  if (cuts_.empty()) return false;
  const std::string ip = ip_of(endpoint);
  return ip != from.options.ip && std::ranges::any_of(cuts_, [&](const auto& cut) {
           const auto& [source, target] = cut;
           return (source.empty() || source == from.options.ip || source == from.endpoint) &&
                  (target.empty() || target == ip || target == endpoint);
         });
}

std::string Links::resolve(const std::string& address) const {
  const auto found = dns_.find(address);
  return found == dns_.end() ? address : found->second;
}

bool Links::can_dial(const Process& from, const Process& to) const {
  return resolve(to.address) == to.endpoint && !is_cut(from, to.endpoint);
}

bool Links::would_refuse(const Process& from, const std::string& endpoint) const {
  const bool is_ip = endpoint.starts_with("10.");
  return is_ip && !listeners_.contains(endpoint) && !hosts_off_.contains(ip_of(endpoint)) &&
         !is_cut(from, endpoint);
}

Links::Socket* Links::socket_of(NodeId incarnation) const {
  const auto found = sockets_.find(incarnation);
  return found == sockets_.end() ? nullptr : found->second;
}

Links::Socket* Links::listener_at(const std::string& endpoint) const {
  const auto found = listeners_.find(endpoint);
  if (found == listeners_.end() || !found->second->place.lives()) return nullptr;
  return socket_of(found->second->place.id());
}

Duration Links::delay() {
  return setup_.delay_max / 3 + duration_up_to(random_, setup_.delay_max * 2 / 3);
}

// ---- connecting ----

void Links::later(const SharedLink& link, Duration span,
                  std::function<void(const SharedLink&)> step) {
  world_.after(span, [weak = std::weak_ptr(link), epoch = link->epoch, step = std::move(step)] {
    const SharedLink open = weak.lock();
    if (open == nullptr || open->epoch != epoch) return;
    // A frozen process takes the step when it runs again.
    open->owner->process.place.run([weak, epoch, step] {
      if (const SharedLink same = weak.lock(); same && same->epoch == epoch) step(same);
    });
  });
}

void Links::dial(const SharedLink& link) {
  ++link->epoch;
  link->state = Link::State::kDialling;
  link->attempted = world_.now();
  std::string endpoint = resolve(link->address);
  // A member that has connected to this node is dialled without DNS.
  if (const Socket* const member = socket_of(link->located);
      member != nullptr && member->process.runs() && member->has_link_to(link->owner->id)) {
    endpoint = member->process.endpoint;
  }
  later(link, 4 * delay(),
        [this, endpoint](const SharedLink& dialled) { end_attempt(dialled, endpoint); });
}

void Links::end_attempt(const SharedLink& link, const std::string& endpoint) {
  const Process& from = link->owner->process;
  if (would_refuse(from, endpoint)) return retry(link, /*was_refused=*/true);
  Socket* const peer = listener_at(endpoint);
  if (peer != nullptr && peer->process.runs() && !is_cut(from, endpoint)) {
    return come_up(link, *peer);
  }
  later(link, link->attempted + kConnectTimeout - world_.now(),
        [this](const SharedLink& silent) { retry(silent, /*was_refused=*/false); });
}

void Links::retry(const SharedLink& link, bool was_refused) {
  ++link->epoch;
  link->state = Link::State::kWaiting;
  link->is_refused = was_refused;
  link->queued.clear();
  const Duration pause = link->retry_after - duration_up_to(random_, link->retry_after / 4);
  link->retry_after = std::min(2 * link->retry_after, kRetryMax);
  later(link, link->attempted + pause - world_.now(), [this](const SharedLink& due) { dial(due); });
}

void Links::come_up(const SharedLink& link, Socket& peer) {
  Socket& owner = *link->owner;
  ++link->epoch;
  link->state = Link::State::kUp;
  link->peer = peer.id;
  link->endpoint = peer.process.endpoint;
  link->is_refused = false;
  link->retry_after = kRetryMin;
  reached_.emplace(owner.process.number(), peer.id);
  for (auto& [lane, frame] : std::exchange(link->queued, {})) send(link, lane, std::move(frame));
  // The peer dials back at once if it was refused, or has reached another node at that address.
  if (const auto back = peer.links.find(owner.process.address); back != peer.links.end()) {
    if (back->second->peer && back->second->peer != owner.id) {
      break_link(back->second);
    } else if (back->second->is_refused && back->second->state == Link::State::kWaiting) {
      dial(back->second);
    }
  }
  owner.process.place.deliver(
      [address = link->address](node::NodeCore& core, Instant now) { core.link_up(now, address); });
}

void Links::break_link(const SharedLink& link) {
  link->peer = {};
  link->breaks_at.reset();
  std::ranges::fill(link->last_arrival, WorldTime());
  link->attempted = world_.now();
  retry(link, /*was_refused=*/false);
}

// Finds the links whose peer has gone without a word, and resumes those whose cut has ended.
void Links::review() {
  for (const auto& [id, socket] : sockets_) {
    for (const auto& [address, link] : socket->links) {
      if (link->state != Link::State::kUp || !socket->process.runs()) continue;
      if (socket_of(link->peer) != nullptr && !is_cut(socket->process, link->endpoint)) {
        link->breaks_at.reset();
        for (auto& [lane, frame] : std::exchange(link->queued, {})) {
          send(link, lane, std::move(frame));
        }
      } else if (!link->breaks_at) {
        link->breaks_at = world_.now() + kDeadAfter + duration_up_to(random_, kDeadAfterJitter);
      } else if (world_.now() >= *link->breaks_at) {
        break_link(link);
      }
    }
  }
  world_.after(kLinkReviewInterval, [this] { review(); });
}

// ---- frames ----

void Links::send(const SharedLink& link, Lane lane, SharedBytes frame) {
  if (link->state == Link::State::kWaiting) return;
  const Process& from = link->owner->process;
  if (link->state == Link::State::kDialling || !link->queued.empty() ||
      is_cut(from, link->endpoint)) {
    link->queued.emplace_back(lane, std::move(frame));
    return;
  }
  ++frames_;
  world_.trace().note(frame.view());
  if (world_.trace().has_frames()) {
    world_.line(from.endpoint, " > ", link->endpoint, " ", describe_frame(frame));
  }
  WorldTime& arrival = link->last_arrival[static_cast<size_t>(lane)];
  arrival = std::max(arrival + Duration(1), world_.now() + delay());
  const bool is_slow = lane == Lane::kBulk && setup_.copy_bytes_per_ms != 0;
  if (is_slow) arrival += std::chrono::microseconds(frame.size() * 1000 / setup_.copy_bytes_per_ms);
  const node::Peer sender{link->owner->id, from.address};
  world_.at(arrival,
            [=, this, &from, to = link->peer, weak = std::weak_ptr(link), epoch = link->epoch] {
              Socket* const peer = socket_of(to);
              if (peer == nullptr) return;
              // Other frames have left their host by the time that a link ends.
              if (const SharedLink open = weak.lock(); is_slow && (!open || open->epoch != epoch))
                return;
              if (is_slow && is_cut(from, peer->process.endpoint)) return break_link(weak.lock());
              peer->process.place.deliver([sender, frame](node::NodeCore& core, Instant now) {
                core.receive(now, sender, frame);
              });
            });
}

// The watchdog dials by itself.
void Links::send_crash_notice(const Process& from, const std::string& address,
                              node::Pieces notice) {
  if (!from.has_exited || hosts_off_.contains(from.options.ip)) return;
  const node::Peer sender{from.place.id(), from.address};
  world_.after(5 * delay(), [=, this, &from, frame = flatten(std::move(notice))] {
    const Socket* const peer = listener_at(resolve(address));
    if (peer == nullptr || is_cut(from, peer->process.endpoint)) return;
    peer->process.place.deliver(
        [sender, frame](node::NodeCore& core, Instant now) { core.receive(now, sender, frame); });
  });
}

}  // namespace ram::sim::small
