#include "sim/sim_transport.h"

#include <algorithm>
#include <utility>

#include "sim/describe_frame.h"

namespace ram::sim {

using std::chrono::microseconds;
using std::chrono::milliseconds;

namespace {

// What a kernel buffers for a peer that does not answer.
constexpr size_t kWaitingMax = 4'096;
constexpr auto kLogLane = static_cast<size_t>(Lane::kLog);

Duration random_duration(Random& random, Duration low, Duration high) {
  return Duration(static_cast<int64_t>(
      random.between(static_cast<uint64_t>(low.count()), static_cast<uint64_t>(high.count()))));
}

}  // namespace

SharedBytes flatten(node::Pieces pieces) {
  if (pieces.size() == 1) return std::move(pieces.front());
  std::string bytes;
  for (const SharedBytes& piece : pieces) bytes += piece.view();
  return SharedBytes(std::move(bytes));
}

SimNetwork::SimNetwork(World& world, bool ordered, std::vector<std::string> addresses,
                       Deliver deliver, LinkUp link_up, Lives lives)
    : world_(world),
      random_(world.stream("network")),
      resolver_(world.stream("network names")),
      ordered_(ordered),
      addresses_(std::move(addresses)),
      places_(addresses_.size()),
      moves_(places_),
      deliver_(std::move(deliver)),
      link_up_(std::move(link_up)),
      lives_(std::move(lives)),
      pairs_(places_ * places_) {
  for (size_t i = 0; i < places_; ++i) by_address_[addresses_[i]] = i;
}

void SimNetwork::bind(size_t place, const std::string& address) {
  if (addresses_[place] != address) {
    const auto before = by_address_.find(std::exchange(addresses_[place], address));
    if (before != by_address_.end() && before->second == place) by_address_.erase(before);
    ++moves_[place];
  }
  if (!clones_.contains(place)) by_address_[address] = place;
}

void SimNetwork::set_clone(size_t place, std::optional<size_t> original) {
  clones_.erase(place);
  if (original) clones_[place] = {.original = *original};
}

std::optional<size_t> SimNetwork::route(size_t from, const std::string& address) const {
  for (const auto& [place, clone] : clones_) {
    if (addresses_[place] == address && clone.located_by.contains(from)) return place;
  }
  const auto found = by_address_.find(address);
  return found == by_address_.end() ? std::nullopt : std::optional(found->second);
}

void SimNetwork::locate(size_t from, const std::string& address, NodeId incarnation) {
  for (auto& [place, clone] : clones_) {
    if (addresses_[place] != address) continue;
    if (incarnation && clone.incarnation == incarnation && has_dialled(place, from)) {
      clone.located_by.insert(from);
    } else {
      clone.located_by.erase(from);
    }
  }
}

node::OwnAddress SimNetwork::probe_own_address(size_t place, WorldTime since) {
  const auto clone = clones_.find(place);
  if (clone != clones_.end() && clone->second.reaches_itself) return node::OwnAddress::kThisNode;
  const auto listener = by_address_.find(addresses_[place]);
  if (listener == by_address_.end()) return node::OwnAddress::kNoAnswer;
  const size_t to = listener->second;
  if (to == place) {
    return hides_own_addresses_ ? node::OwnAddress::kPending : node::OwnAddress::kThisNode;
  }
  // A connection and a handshake take two round trips.
  if (world_.now() < since + 4 * (weather_.delay_max + pair(place, to).distance)) {
    return node::OwnAddress::kPending;
  }
  if (clone == clones_.end() || clone->second.original != to || !lives_(to) || is_cut(place, to) ||
      is_cut(to, place) || !share_secret(place, to)) {
    return node::OwnAddress::kNoAnswer;
  }
  clone->second.refused = world_.now();
  return node::OwnAddress::kOriginal;
}

std::string SimNetwork::clone_host(size_t place) const {
  constexpr Duration kRemembered = std::chrono::seconds(30);
  for (const auto& [at, clone] : clones_) {
    if (clone.original == place && clone.refused && world_.now() < *clone.refused + kRemembered) {
      return "machine" + std::to_string(at + 1);
    }
  }
  return {};
}

void SimNetwork::refuse_as_copy(size_t place, NodeId incarnation) {
  refused_copies_[{place, incarnation}] = world_.now() + node::kCopyRefusalTime;
}

void SimNetwork::send(size_t from, NodeId source, const std::string& address, Lane lane,
                      node::Pieces pieces) {
  if (const auto named = behind_.find(address); named != behind_.end()) {
    const std::string& one = named->second[resolver_.below(named->second.size())];
    send(from, source, one, lane, std::move(pieces));
    return;
  }
  const std::optional<size_t> found = route(from, address);
  if (!found) return;
  const size_t to = *found;
  const SharedBytes frame = flatten(std::move(pieces));
  if (const auto clone = clones_.find(from); clone != clones_.end()) {
    clone->second.incarnation = source;
  }
  if (!admit(from, to, lane, source, frame)) return;
  if (from == to) {
    world_.after(microseconds(20), [=, this] { deliver_(to, {source, addresses_[from]}, frame); });
  } else {
    transmit(from, to, static_cast<size_t>(lane), source, frame);
  }
}

// As PeerLinks::ask().
void SimNetwork::ask(size_t from, NodeId source, const std::string& address, node::Pieces pieces) {
  Lane lane = Lane::kControl;
  if (const std::optional<size_t> to = route(from, address)) {
    const Stream& log = pair(from, *to).streams[kLogLane];
    if (!log.down && !log.is_blocked && log.queued.empty()) lane = Lane::kLog;
  }
  send(from, source, address, lane, std::move(pieces));
}

// As PeerLinks::answer().
void SimNetwork::answer(size_t from, NodeId source, const std::string& address, node::Pieces pieces,
                        Duration probe_interval) {
  if (const std::optional<size_t> found = route(from, address)) {
    const size_t to = *found;
    Stream& carrier = pair(to, from).streams[kLogLane];
    if (carrier.may_answer && world_.now() < pair(from, to).next_probe) {
      const SharedBytes frame = flatten(std::move(pieces));
      if (admit(from, to, Lane::kLog, source, frame)) send_back(from, to, source, frame);
      return;
    }
    carrier.may_answer = false;
    pair(from, to).next_probe = world_.now() + probe_interval;
  }
  send(from, source, address, Lane::kControl, std::move(pieces));
}

void SimNetwork::send_back(size_t from, size_t to, NodeId source, const SharedBytes& frame) {
  Pair& between = pair(from, to);
  if (between.cut || frame.size() > between.frame_bytes_max) {
    ++counters_.cut_off;
    return;
  }
  if (!ordered_ && weather_.loss > 0 && random_.chance(weather_.loss)) {
    ++counters_.lost;
    return;
  }
  WorldTime arrival = world_.now() + delay(from, to, frame.size());
  if (ordered_)
    arrival = between.last_answer = std::max(arrival, between.last_answer + Duration(1));
  const uint64_t epoch = pair(to, from).streams[kLogLane].epoch;
  world_.at(arrival, [=, this, moves = moves_[from] + moves_[to]] {
    if (pair(to, from).streams[kLogLane].epoch != epoch || moves != moves_[from] + moves_[to])
      return;
    deliver_(to, {.id = source, .address = addresses_[from], .on_own_link = false}, frame);
  });
}

bool SimNetwork::admit(size_t from, size_t to, Lane lane, NodeId source, const SharedBytes& frame) {
  world_.trace().note(from << 8 | to << 2 | static_cast<size_t>(lane));
  world_.trace().note(frame.view());
  if (world_.trace().has_frames()) {
    world_.line(from + 1, " > ", to + 1, " ", describe_frame(frame));
  }
  if (observer_) observer_(frame);
  if (lane == Lane::kControl) pair(from, to).has_dialled = true;
  if (!share_secret(from, to)) return false;
  if (const auto refused = refused_copies_.find({to, source});
      refused != refused_copies_.end() && world_.now() < refused->second) {
    if (!is_cut(from, to) && !is_cut(to, from)) told_copies_.insert(source);
    return false;
  }
  if (tap_ && !tap_(from, source, to, frame)) return false;
  ++counters_.frames;
  counters_.bytes += frame.size();
  if (lane == Lane::kBulk) {
    ++counters_.bulk_frames;
    counters_.bulk_bytes += frame.size();
  }
  return true;
}

void SimNetwork::transmit(size_t from, size_t to, size_t lane, NodeId source,
                          const SharedBytes& frame) {
  Pair& between = pair(from, to);
  Stream& stream = between.streams[lane];
  stream.is_blocked |= frame.size() > between.frame_bytes_max;
  if (stream.is_blocked) {
    ++counters_.cut_off;
    return;
  }
  stream.source = source;
  if (!between.cut && !stream.down) stream.bytes += frame.size();
  const auto carry = [=, this] {
    ordered_ ? send_ordered(from, to, lane, source, frame)
             : send_loose(from, to, lane, source, frame);
  };
  if (between.bytes_per_ms == 0) return carry();
  stream.busy_until = std::max(stream.busy_until, world_.now()) +
                      microseconds(frame.size() * 1000 / between.bytes_per_ms);
  stream.queued.emplace_back(carry);
  world_.at(stream.busy_until, [&stream, count = stream.dequeued + stream.queued.size()] {
    carry_queued(stream, count);
  });
}

// Carries frames until `count` have left the queue in all.
void SimNetwork::carry_queued(Stream& stream, uint64_t count) {
  for (; stream.dequeued < count; ++stream.dequeued) {
    stream.queued.front()();
    stream.queued.pop_front();
  }
}

void SimNetwork::limit(size_t from, size_t to, uint64_t bytes_per_ms) {
  pair(from, to).bytes_per_ms = bytes_per_ms;
  if (bytes_per_ms != 0) return;
  for (Stream& stream : pair(from, to).streams) {
    stream.busy_until = {};
    carry_queued(stream, stream.dequeued + stream.queued.size());
  }
}

std::optional<uint64_t> SimNetwork::bytes_received(size_t place, NodeId source, Lane lane) const {
  if (weather_.bytes_per_ms != 0) return std::nullopt;
  uint64_t bytes = 0;
  for (size_t from = 0; from < places_; ++from) {
    const Pair& between = pairs_[from * places_ + place];
    const Stream& stream = between.streams[static_cast<size_t>(lane)];
    if (source && stream.source != source) continue;
    const Duration left = std::max<Duration>(stream.busy_until - world_.now(), {});
    const uint64_t queued = static_cast<uint64_t>(left / milliseconds(1)) * between.bytes_per_ms;
    bytes += stream.bytes - std::min(stream.bytes, queued);
  }
  return bytes;
}

// As PeerLinks::has_log_backlog().
bool SimNetwork::has_log_backlog(size_t from, const std::string& address) {
  constexpr uint64_t kBytesWithoutBacklog = 4 << 10;
  const std::optional<size_t> to = route(from, address);
  if (!to || hides_backlogs_) return false;
  const Pair& between = pair(from, *to);
  const Stream& stream = between.streams[kLogLane];
  if (stream.down || stream.busy_until <= world_.now()) return false;
  const auto left_ms = static_cast<uint64_t>((stream.busy_until - world_.now()) / milliseconds(1));
  return left_ms * between.bytes_per_ms > kBytesWithoutBacklog;
}

Duration SimNetwork::delay(size_t from, size_t to, size_t bytes) {
  Duration delay = random_duration(random_, weather_.delay_min, weather_.delay_max);
  if (weather_.late > 0 && random_.chance(weather_.late)) {
    delay += random_duration(random_, milliseconds(5), weather_.late_max);
  }
  if (weather_.bytes_per_ms != 0) {
    delay += microseconds(bytes * 1000 / weather_.bytes_per_ms);
  }
  return delay + pair(from, to).distance;
}

void SimNetwork::send_loose(size_t from, size_t to, size_t lane, NodeId source,
                            const SharedBytes& frame) {
  if (pair(from, to).cut) {
    ++counters_.cut_off;
    return;
  }
  if (weather_.loss > 0 && random_.chance(weather_.loss)) {
    ++counters_.lost;
    return;
  }
  if (weather_.replay > 0 && frame_kind(frame) == weather_.replay_kind &&
      random_.chance(weather_.replay)) {
    ++counters_.replayed;
    const Duration late = random_duration(random_, milliseconds(1), weather_.replay_max);
    deliver_at(world_.now() + late, from, to, lane, source, frame);
  }
  size_t copies = 1;
  while (copies < 4 && weather_.repeat > 0 && random_.chance(weather_.repeat)) ++copies;
  counters_.repeated += copies - 1;
  Stream& stream = pair(from, to).streams[lane];
  for (; copies > 0; --copies) {
    WorldTime arrival = world_.now() + delay(from, to, frame.size());
    if (!random_.chance(weather_.overtaken)) {
      arrival = std::max(arrival, stream.last_arrival + Duration(1));
      // Who is late by accident holds up nobody.
      if (arrival <= world_.now() + weather_.delay_max) stream.last_arrival = arrival;
    }
    deliver_at(arrival, from, to, lane, source, frame);
  }
}

// The frame is lost if either end changes its address or secret meanwhile.
void SimNetwork::deliver_at(WorldTime time, size_t from, size_t to, size_t lane, NodeId source,
                            const SharedBytes& frame) {
  world_.at(time, [=, this, moves = moves_[from] + moves_[to]] {
    if (moves != moves_[from] + moves_[to]) return;
    pair(from, to).streams[lane].may_answer = true;
    deliver_(to, {source, addresses_[from]}, frame);
  });
}

void SimNetwork::send_ordered(size_t from, size_t to, size_t lane, NodeId source,
                              const SharedBytes& frame) {
  Pair& between = pair(from, to);
  Stream& stream = between.streams[lane];
  if (stream.down) {
    ++counters_.lost;
    return;
  }
  if (between.cut) {
    ++counters_.cut_off;
    stream.waiting.push_back({source, frame});
    if (stream.waiting.size() > kWaitingMax) break_stream(from, to, lane);
    return;
  }
  // Streams break seldom, and take much with them.
  if (weather_.loss > 0 && random_.chance(weather_.loss / 20)) {
    break_stream(from, to, lane);
    return;
  }
  stream.last_arrival =
      std::max(stream.last_arrival + Duration(1), world_.now() + delay(from, to, frame.size()));
  const uint64_t epoch = stream.epoch;
  if (!stream.used) {
    stream.used = true;
    world_.at(stream.last_arrival, [=, this] {
      if (pair(from, to).streams[lane].epoch == epoch)
        link_up_(from, addresses_[to], static_cast<Lane>(lane));
    });
  }
  world_.at(stream.last_arrival, [=, this] {
    if (pair(from, to).streams[lane].epoch != epoch) return;
    pair(from, to).streams[lane].may_answer = true;
    deliver_(to, {source, addresses_[from]}, frame);
  });
}

void SimNetwork::break_stream(size_t from, size_t to, size_t lane) {
  Stream& stream = pair(from, to).streams[lane];
  ++counters_.broken;
  ++stream.epoch;
  stream.may_answer = false;
  counters_.lost += stream.waiting.size();
  stream.waiting.clear();
  if (!stream.down) dial_later(from, to, lane);
  stream.down = true;
}

void SimNetwork::dial_later(size_t from, size_t to, size_t lane) {
  const uint64_t epoch = pair(from, to).streams[lane].epoch;
  world_.after(random_duration(random_, milliseconds(1), milliseconds(400)), [=, this] {
    Stream& stream = pair(from, to).streams[lane];
    if (!stream.down) return;
    if (pair(from, to).cut || pair(to, from).cut || !lives_(to) || !share_secret(from, to)) {
      dial_later(from, to, lane);
      return;
    }
    stream.down = false;
    stream.used = true;
    world_.line("link ", from, " -> ", to, " lane ", lane, " is up again (", epoch, ")");
    link_up_(from, addresses_[to], static_cast<Lane>(lane));
  });
}

void SimNetwork::mend(size_t from, size_t to) {
  Pair& between = pair(from, to);
  between.frame_bytes_max = SIZE_MAX;
  for (size_t lane = 0; lane < kLaneCount; ++lane) {
    if (std::exchange(between.streams[lane].is_blocked, false) && ordered_)
      break_stream(from, to, lane);
  }
  if (!between.cut) return;
  between.cut = false;
  for (size_t lane = 0; lane < kLaneCount; ++lane) {
    Stream& stream = between.streams[lane];
    if (stream.waiting.empty()) continue;
    if (random_.one_in(2)) {
      break_stream(from, to, lane);
      continue;
    }
    std::vector<Waiting> waiting;
    waiting.swap(stream.waiting);
    for (const Waiting& frame : waiting) {
      send_ordered(from, to, lane, frame.source, frame.frame);
    }
  }
}

void SimNetwork::mend_all() {
  for (size_t from = 0; from < places_; ++from) {
    for (size_t to = 0; to < places_; ++to) mend(from, to);
  }
}

bool SimNetwork::is_refused(size_t from, const std::string& address) const {
  const auto found = by_address_.find(address);
  if (!refuses_ || found == by_address_.end()) return false;
  const size_t to = found->second;
  return !lives_(to) && !is_cut(from, to) && !is_cut(to, from);
}

void SimNetwork::set_wrong_secret(size_t place, bool is_wrong) {
  if (is_wrong) {
    wrong_secrets_.insert(place);
  } else {
    wrong_secrets_.erase(place);
  }
  ++moves_[place];
  for (size_t other = 0; other < places_; ++other) break_streams(other, place);
}

void SimNetwork::connect(size_t from, const std::string& address, Lane lane) {
  if (lane != Lane::kControl) return;
  const auto found = by_address_.find(address);
  if (found != by_address_.end()) pair(from, found->second).has_dialled = true;
}

std::string SimNetwork::rejection(size_t from, const std::string& address) const {
  const auto found = by_address_.find(address);
  if (found == by_address_.end()) return {};
  const size_t to = found->second;
  if (share_secret(from, to) || !pairs_[from * places_ + to].has_dialled) return {};
  if (!lives_(to) || is_cut(from, to) || is_cut(to, from)) return {};
  return "it presented no known cluster secret";
}

void SimNetwork::on_crash(size_t place) {
  std::erase_if(refused_copies_, [place](const auto& one) { return one.first.first == place; });
  for (size_t other = 0; other < places_; ++other) pair(place, other).has_dialled = false;
  for (auto& [at, clone] : clones_) {
    if (at == place) clone.located_by.clear();
    clone.located_by.erase(place);
  }
  if (!ordered_) return;
  for (size_t other = 0; other < places_; ++other) {
    for (size_t lane = 0; lane < kLaneCount; ++lane) {
      // Its own streams are dialled by the next one that lives there.
      Stream& own = pair(place, other).streams[lane];
      own.waiting.clear();
      ++own.epoch;
      own.down = false;
      own.used = false;
      own.may_answer = false;
      if (pair(other, place).streams[lane].used) break_stream(other, place, lane);
    }
  }
}

void SimNetwork::break_streams(size_t from, size_t to) {
  if (!ordered_) return;
  for (size_t lane = 0; lane < kLaneCount; ++lane) {
    if (pair(from, to).streams[lane].used) break_stream(from, to, lane);
  }
}

}  // namespace ram::sim
