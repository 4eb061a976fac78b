#include "resp/push/watchers.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "api/detail.h"
#include "base/limits.h"
#include "base/listener_limit.h"
#include "resp/protocol/reply.h"
#include "resp/push/change_reply.h"

namespace ram::resp {
namespace {

// Changes read and watches visited for one cohort in one turn.
constexpr size_t kWatchStepsPerTurn = 16'384;

constexpr std::string_view kFellBehind =
    "the client fell behind the node's history of changes; read faster, or raise --watch-history";

bool is_earlier(const Place& a, const Place& b) {
  return a.revision != b.revision ? a.revision < b.revision : a.left > b.left;
}

// The client has been sent all changes up to this place.
Place place_of(const WatchReader& reader) {
  if (reader.cohort == nullptr) return reader.from;
  return std::max(reader.from, reader.cohort->place, is_earlier);
}

// The approximate memory use of a watch.
size_t watch_bytes(const Watched& watched) {
  constexpr size_t kBesideNames = 512;
  return kBesideNames + watched.table.size() + watched.key.size();
}

}  // namespace

Watchers::Watchers(Node& node, const Channels& channels, Log& log, std::atomic<size_t>& bytes,
                   std::function<void()> wake)
    : channels_(channels), log_(log), bytes_(bytes), wake_(wake), feed_(node, std::move(wake)) {}

// ---- watches ----

Result<Place> Watchers::begin(Subscriber& subscriber, const Watched& watched,
                              const std::optional<Place>& after, bool wants_progress,
                              size_t memory_limit) {
  poll();
  if (Status opened = feed_.open(); !opened.ok()) return opened;
  const Place now = feed_.end();
  Place start = after.value_or(now);
  if (Status known = feed_.check(start); !known.ok()) return known;
  if (bytes_ + watch_bytes(watched) > listener_bytes_max(memory_limit)) {
    return too_many_listeners("watches");
  }
  end(subscriber, watched);
  start.cluster = now.cluster;
  if (live_.clients.empty()) live_.place = now;

  SubscriberState& state = subscriber.state();
  const auto [found, is_new] = readers_.try_emplace(state.id);
  WatchReader& reader = found->second;
  if (is_new) {
    reader.subscriber = &subscriber;
    join(reader, live_);
  }
  // The client's other watches rewind too, and skip the changes that they have already sent.
  if (is_earlier(start, place_of(reader))) {
    leave(reader);
    reader.from = start;
    wake_();
  }
  auto& watch = *state.watches.emplace(watched, WatchState{start, wants_progress}).first;
  bytes_ += watch_bytes(watched);
  if (reader.cohort != nullptr) reader.cohort->index.add(state.id, {&reader, &watch});
  return after.value_or(now);
}

bool Watchers::end(Subscriber& subscriber, const Watched& watched) {
  SubscriberState& state = subscriber.state();
  const auto found = state.watches.find(watched);
  if (found == state.watches.end()) return false;
  WatchReader& reader = readers_.at(state.id);
  if (reader.cohort != nullptr) reader.cohort->index.remove(state.id, watched);
  bytes_ -= watch_bytes(watched);
  state.watches.erase(found);
  if (state.watches.empty()) {
    leave(reader);
    waiting_.erase(state.id);
    readers_.erase(state.id);
  }
  return true;
}

void Watchers::forget(Subscriber& subscriber) {
  const ClientWatches& watches = subscriber.state().watches;
  while (!watches.empty()) end(subscriber, watches.begin()->first);
}

// ---- cohorts ----

void Watchers::join(WatchReader& reader, WatchCohort& cohort) {
  SubscriberState& state = reader.subscriber->state();
  waiting_.erase(state.id);
  reader.cohort = &cohort;
  cohort.clients.insert(state.id);
  for (auto& watch : state.watches) cohort.index.add(state.id, {&reader, &watch});
}

void Watchers::leave(WatchReader& reader) {
  if (reader.cohort == nullptr) return;
  const SubscriberState& state = reader.subscriber->state();
  reader.from = place_of(reader);
  reader.is_dropping_out = false;
  WatchCohort& cohort = *std::exchange(reader.cohort, nullptr);
  cohort.clients.erase(state.id);
  for (const auto& [watched, watch] : state.watches) cohort.index.remove(state.id, watched);
  waiting_.insert(state.id);
}

void Watchers::dissolve(WatchCohort& cohort) {
  while (!cohort.clients.empty()) leave(readers_.at(*cohort.clients.begin()));
}

// Closes the client if the history no longer has its place.
bool Watchers::can_resume(WatchReader& reader) {
  if (!reader.subscriber->is_open()) return false;
  const Status known = feed_.check(reader.from);
  if (known.ok()) return true;
  dismiss(reader, known.code() == Code::kInvalid ? kFellBehind : std::string_view(known.message()));
  return false;
}

// Forms a cohort from the waiting clients that have room in their output.
void Watchers::form_cohort() {
  std::vector<WatchReader*> ready;
  for (const uint64_t client : waiting_) {
    WatchReader& reader = readers_.at(client);
    Subscriber& subscriber = *reader.subscriber;
    if (subscriber.is_open() && subscriber.wants_more() && can_resume(reader)) {
      ready.push_back(&reader);
    }
  }
  if (ready.empty()) return;
  WatchCohort& cohort = behind_.emplace_front();
  cohort.place = ready.front()->from;
  for (WatchReader* const reader : ready) {
    cohort.place = std::min(cohort.place, reader->from, is_earlier);
    join(*reader, cohort);
  }
}

// ---- sending ----

void Watchers::poll() {
  if (const Status ended = feed_.poll(); !ended.ok()) dismiss_all(ended.message());
}

void Watchers::turn(size_t bytes) {
  poll();
  if (readers_.empty() || !feed_.is_open()) return;
  ++turn_;
  const Place latest = feed_.end();
  bool has_more = !live_.clients.empty() && live_.place != latest && advance(live_, bytes);
  if (live_.clients.empty()) live_.place = latest;

  if (turns_until_next_cohort_ == 0) {
    form_cohort();
    turns_until_next_cohort_ = behind_.size();
  }
  if (!behind_.empty()) {
    --turns_until_next_cohort_;
    has_more = true;
    WatchCohort& cohort = behind_.front();
    advance(cohort, bytes);
    while (!cohort.clients.empty() && !is_earlier(cohort.place, live_.place)) {
      WatchReader& reader = readers_.at(*cohort.clients.begin());
      leave(reader);
      join(reader, live_);
    }
    if (cohort.clients.empty()) {
      behind_.pop_front();
    } else {
      behind_.splice(behind_.end(), behind_, behind_.begin());
    }
  }
  if (has_more) wake_();
}

// Returns whether there is more to read.
bool Watchers::advance(WatchCohort& cohort, size_t bytes) {
  const bool is_live = &cohort == &live_;
  size_t changes = 0;
  size_t visits = 0;
  size_t sent = 0;
  const auto is_spent = [&] { return changes + visits >= kWatchStepsPerTurn || sent >= bytes; };
  std::vector<WatchReader*> dropping_out;

  const auto send = [&](const Change& change, WatchReader& reader,
                        ClientWatches::value_type& watch) {
    ++visits;
    if (reader.is_dropping_out || !is_earlier(watch.second.sent, change.place)) return;
    Subscriber& subscriber = *reader.subscriber;
    // The first change of a turn always goes out, so a burst does not delay watchers of other keys.
    const bool has_had_its_share = is_live && is_spent() && reader.served_in == turn_;
    if (has_had_its_share || !subscriber.is_open() || !subscriber.wants_more()) {
      reader.is_dropping_out = true;
      dropping_out.push_back(&reader);
      return;
    }
    const SharedBytes message = encode(change, watch.first.key, subscriber.state().version);
    if (message.empty()) {
      dismiss(reader, kFellBehind);
      reader.is_dropping_out = true;
      dropping_out.push_back(&reader);
      return;
    }
    subscriber.feed(message);
    sent += message.size();
    watch.second.sent = change.place;
    reader.served_in = turn_;
  };

  bool has_more = false;
  const Place from = cohort.place;
  const Result<Place> reached = feed_.read(from, [&](const Change& change) {
    has_more = cohort.clients.empty() || (is_live ? changes >= kWatchStepsPerTurn : is_spent());
    if (has_more) return false;
    ++changes;
    cohort.index.for_each(
        change, [&](const WatchIndex::Entry& entry) { send(change, *entry.reader, *entry.watch); });
    for (WatchReader* const reader : dropping_out) leave(*reader);
    dropping_out.clear();
    cohort.place = change.place;
    return true;
  });
  if (reached.ok()) {
    cohort.place = *reached;
  } else {
    dissolve(cohort);  // each client is then judged by its own place
  }
  return has_more;
}

// "ram.change", the name that is watched, and the change.
// Empty if the history no longer has the value.
SharedBytes Watchers::encode(const Change& change, const std::string& name, Version version) {
  Encoded& last = encoded_[version == Version::k3 ? 1 : 0];
  if (last.place == change.place && last.name == name) {
    if (auto block = last.block.lock()) return {std::move(block), last.bytes};
  }
  Change whole = change;
  std::optional<std::string> deferred;
  if (Detail::is_deferred(change)) {
    deferred = Detail::read_deferred(change);
    if (!deferred) return {};
    whole.value = *deferred;
  }
  std::string bytes;
  Reply reply(bytes, version);
  reply.push(3);
  reply.bulk("ram.change");
  reply.bulk(name);
  write_change(whole, reply);
  SharedBytes message = channels_.share(std::move(bytes));
  last = {.place = change.place, .name = name, .block = message.block(), .bytes = message.view()};
  return message;
}

// "ram.progress", the name that is watched, and the place to resume from.
void Watchers::send_progress(const WatchReader& reader) {
  SubscriberState& state = reader.subscriber->state();
  const Place place = place_of(reader);
  std::string bytes;
  Reply reply(bytes, state.version);
  for (auto& [watched, watch] : state.watches) {
    if (!watch.wants_progress || !is_earlier(watch.sent, place)) continue;
    watch.sent = place;
    reply.push(3);
    reply.bulk("ram.progress");
    reply.bulk(watched.key);
    reply.bulk(place.text());
  }
  if (!bytes.empty()) reader.subscriber->feed(SharedBytes(std::move(bytes)));
}

// ---- ending ----

void Watchers::dismiss(WatchReader& reader, std::string_view why) {
  if (!reader.subscriber->is_open()) return;
  send_progress(reader);
  reader.subscriber->dismiss(why);
  ++ended_;
  why_ended_ = why;
}

void Watchers::dismiss_all(std::string_view why) {
  for (auto& [client, reader] : readers_) {
    dismiss(reader, why);
    leave(reader);
  }
}

void Watchers::sweep() {
  poll();
  if (readers_.empty()) feed_.close();
  for (auto& [client, reader] : readers_) {
    if (!reader.subscriber->is_open()) continue;
    if (reader.cohort == nullptr && !can_resume(reader)) continue;
    if (reader.subscriber->wants_more()) send_progress(reader);
  }
  if (const size_t ended = std::exchange(ended_, 0); ended > 0) {
    log_.warning("closed watchers=" + std::to_string(ended) +
                 ", so that they resume elsewhere from their last position: " + why_ended_);
  }
}

}  // namespace ram::resp
