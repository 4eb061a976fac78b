#include "resp/push/tracking.h"

#include <algorithm>
#include <array>
#include <utility>

#include "api/server_port.h"
#include "base/bytes.h"
#include "base/prefixes.h"
#include "resp/protocol/reply.h"
#include "resp/registry/key_words.h"

namespace ram::resp {

// An invalidation message. It is encoded once for each protocol version.
struct Invalidation {
  std::string table;
  std::string key;
  uint64_t revision = 0;  // of the change; 0: it does not come from one change of this key
  bool is_all = false;
  std::array<SharedBytes, 2> bytes;
};

namespace {

// If more invalidations are due at once, all caches are dropped. That bounds the length of a turn.
constexpr size_t kInvalidationsAtOnceMax = 250'000;
// A client with more delayed invalidations must drop its whole cache.
constexpr size_t kLateMax = 1'024;

std::shared_ptr<Invalidation> everything() {
  auto all = std::make_shared<Invalidation>();
  all->is_all = true;
  return all;
}

std::shared_ptr<Invalidation> invalidation_of(std::string_view table, std::string_view key,
                                              uint64_t revision = 0) {
  auto one = std::make_shared<Invalidation>();
  one->table = table;
  one->key = key;
  one->revision = revision;
  return one;
}

// Whether the client itself wrote every revision in the range. Writing the last one is not enough,
// because that write may build on another client's, as APPEND does.
bool has_written_all(const TrackingState& tracked, uint64_t first, uint64_t last) {
  for (uint64_t revision = first; revision <= last; ++revision) {
    if (!tracked.has_written(revision)) return false;
  }
  return true;
}

// Whether a key must stay tracked although it has changed. With NOLOOP the client keeps what it
// wrote, and a command under way may turn out to be the writer. A pipelined MULTI block has noted
// its keys already, but may read them after this invalidation is sent.
bool stays_tracked(Subscriber& subscriber, uint64_t revision) {
  const TrackingState& tracked = *subscriber.state().tracked;
  return tracked.has_written(revision) || (tracked.no_loop && subscriber.under_way() != 0) ||
         !subscriber.has_answered(tracked.last_block);
}

}  // namespace

Tracking::Tracking(Node& node, const Channels& channels, Clients directory,
                   std::function<void()> wake)
    : node_(node),
      channels_(channels),
      directory_(std::move(directory)),
      feed_(node, std::move(wake)) {}

// ---- tracking clients ----

Status Tracking::begin(Subscriber& subscriber, TrackingState tracked) {
  // If others track and the feed is closed, the next turn opens it and drops their caches.
  if (!feed_.is_open() && clients_.empty()) {
    if (Status opened = open(); !opened.ok()) return opened;
  }
  // Before end(), so that a target that stays the same is never without a source.
  if (tracked.redirect != 0) directory_.count_source(tracked.redirect, 1);
  SubscriberState& client = subscriber.state();
  if (client.tracked != nullptr) {
    // The delayed invalidations are still due.
    tracked.own = std::move(client.tracked->own);
    tracked.late = std::move(client.tracked->late);
    end(subscriber);
  }
  for (const std::string& prefix : tracked.prefixes) broadcasts_[prefix].insert(client.id);
  if (tracked.redirect != 0) redirects_.emplace(tracked.redirect, client.id);
  clients_.insert(client.id);
  client.tracked = std::make_unique<TrackingState>(std::move(tracked));
  client.has_cache = true;
  scanned_ = 0;  // an earlier scan did not look for this client
  (void)scan_pending(Reads::kLocal);
  return {};
}

void Tracking::end(Subscriber& subscriber) {
  SubscriberState& client = subscriber.state();
  const std::unique_ptr<TrackingState> tracked = std::move(client.tracked);
  if (tracked == nullptr) return;
  for (const std::string& prefix : tracked->prefixes) {
    const auto found = broadcasts_.find(prefix);
    found->second.erase(client.id);
    if (found->second.empty()) broadcasts_.erase(found);
  }
  if (redirects_.erase({tracked->redirect, client.id}) != 0) {
    directory_.count_source(tracked->redirect, -1);
  }
  clients_.erase(client.id);
  client.has_cache = client.redirect_sources > 0;
}

void Tracking::note(Subscriber& subscriber, const Command& command, Words words,
                    std::string_view table) {
  for_each_key(command, words, [&](std::string_view key) { note_key(subscriber, table, key); });
}

// A write of the key may have been scanned while the read was under way, or the read was stale.
void Tracking::note_key(Subscriber& subscriber, std::string_view table, std::string_view key) {
  SubscriberState& client = subscriber.state();
  keys_.note(table, key, client.id);
  if (scanned_ >= first_pending_ &&
      !node_.may_read(table, key, {.reads = Reads::kLocal, .timeout = std::nullopt})) {
    client.tracked->awaited_record = scanned_;
  }
}

void Tracking::follow(Subscriber& subscriber, std::span<const Looked> known) {
  if (known.size() > kTrackedLooksMax) return tell(subscriber, everything());
  const Moment now = node_.moment();
  for (const Looked& each : known) {
    note_key(subscriber, each.table, each.key);
    const View found = now.peek(each.table, each.key);
    if ((found.exists() ? std::optional(found.revision()) : std::nullopt) == each.revision)
      continue;
    if (found.exists() && each.revision &&
        has_written_all(*subscriber.state().tracked, *each.revision + 1, found.revision())) {
      continue;
    }
    tell(subscriber, invalidation_of(each.table, each.key));
  }
}

// ---- writes that are not applied yet ----

// Each record is scanned once, however many clients ask. Returns false if the keys are not known.
bool Tracking::scan_pending(Reads reads) {
  size_t marked = 0;
  const auto mark = [&](const auto& clients, bool broadcasts, uint64_t record) {
    marked += clients.size();
    if (marked > kInvalidationsAtOnceMax) {
      awaited_by_all_ = record;
      return;
    }
    for (const uint64_t client : clients) {
      if (Subscriber* const subscriber = find_tracking(client, broadcasts)) {
        subscriber->state().tracked->awaited_record = record;
      }
    }
  };
  const std::optional<PendingRange> pending = list_pending_keys(
      node_, reads, scanned_, [&](uint64_t record, std::string_view table, std::string_view key) {
        mark(keys_.readers(table, key), /*broadcasts=*/false, record);
        for_each_prefix(broadcasts_, key, [&](const std::set<uint64_t>& clients) {
          mark(clients, /*broadcasts=*/true, record);
        });
      });
  if (!pending) return false;
  first_pending_ = pending->first;
  scanned_ = pending->last;
  return true;
}

bool Tracking::awaits_write(uint64_t client, Reads reads) {
  auto source = redirects_.lower_bound({client, 0});
  const auto is_source = [&] { return source != redirects_.end() && source->first == client; };
  if (!clients_.contains(client) && !is_source()) return false;
  if (!scan_pending(reads) || awaited_by_all_ >= first_pending_) return true;
  const auto awaits = [this](uint64_t id) {
    Subscriber* const subscriber = find(id);
    return subscriber != nullptr && subscriber->state().tracked != nullptr &&
           subscriber->state().tracked->awaited_record >= first_pending_;
  };
  for (; is_source(); ++source) {
    if (awaits(source->second)) return true;
  }
  return awaits(client);
}

// ---- turns ----

void Tracking::begin_turn() {
  if (was_cut_off_->exchange(false)) invalidate_all();
  if (!feed_.poll().ok()) start_over();
  read_to_end();
}

void Tracking::end_turn() {
  size_t told = 0;
  while (const std::optional<CachedKeys::Evicted> evicted = keys_.evict()) {
    told += evicted->clients.size();
    if (told > kInvalidationsAtOnceMax) return invalidate_all();
    const std::shared_ptr<Invalidation> what = invalidation_of(evicted->table, evicted->key);
    for (const uint64_t client : evicted->clients) {
      if (Subscriber* const reader = find_tracking(client, /*broadcasts=*/false)) {
        tell(*reader, what);
      }
    }
  }
}

void Tracking::sweep(std::optional<Duration> timeout) {
  if (clients_.empty()) {
    feed_.close();
    *was_cut_off_ = false;
    return keys_.clear();
  }
  // A node that is cut off hears of no change. The next turn acts on a failure; one follows each
  // sweep.
  if (node_.may_read_all({.reads = Reads::kLocal, .timeout = std::nullopt})) return;
  node_.fence({.reads = Reads::kLocal, .timeout = timeout},
              [was_cut_off = was_cut_off_](const Status& passed) {
                if (!passed.ok()) *was_cut_off = true;
              });
}

// ---- the history ----

Status Tracking::open() {
  Status opened = feed_.open();
  place_ = feed_.end();
  return opened;
}

// Changes were missed.
void Tracking::start_over() {
  feed_.close();
  (void)open();  // if it fails, read_to_end() tries again
  invalidate_all();
}

void Tracking::read_to_end() {
  if (!feed_.is_open()) {
    if (!clients_.empty() && open().ok()) invalidate_all();
    return;
  }
  const Place end = feed_.end();
  if (end.cluster != place_.cluster) return start_over();
  catch_up(end.revision);
}

bool Tracking::catch_up(uint64_t revision) {
  if (!feed_.is_open() || place_.revision >= revision) return true;
  size_t told = 0;
  bool is_complete = false;
  const Result<Place> reached = feed_.read(place_, [&](const Change& change) {
    is_complete = change.place.revision > revision;
    if (is_complete) return false;
    told += on_change(change);
    return told <= kInvalidationsAtOnceMax;
  });
  if (!reached.ok() || told > kInvalidationsAtOnceMax) {
    start_over();
    return false;
  }
  place_ = *reached;
  if (!is_complete && place_.revision < revision) return false;
  place_ = {.revision = revision, .left = 0, .cluster = place_.cluster};
  return true;
}

// Returns the number of clients that the change concerns.
size_t Tracking::on_change(const Change& change) {
  if (change.cause == Cause::kCleared) {
    invalidate_all();
    return clients_.size();
  }
  const uint64_t revision = change.place.revision;
  std::shared_ptr<Invalidation> what;
  size_t told = 0;
  const auto tell_each = [&](const auto& clients, bool broadcasts) {
    told += clients.size();
    for (const uint64_t client : clients) {
      Subscriber* const subscriber = find_tracking(client, broadcasts);
      if (subscriber == nullptr) continue;
      if (!broadcasts && stays_tracked(*subscriber, revision)) {
        keys_.note(change.table, change.key, client);
      }
      if (subscriber->state().tracked->has_written(revision)) continue;
      if (what == nullptr) what = invalidation_of(change.table, change.key, revision);
      tell(*subscriber, what);
    }
  };
  tell_each(keys_.take(change.table, change.key), /*broadcasts=*/false);
  for_each_prefix(broadcasts_, change.key, [&](const std::set<uint64_t>& clients) {
    tell_each(clients, /*broadcasts=*/true);
  });
  return told;
}

void Tracking::invalidate_all() {
  keys_.clear();
  const std::shared_ptr<Invalidation> all = everything();
  for (const uint64_t client : clients_) {
    if (Subscriber* const subscriber = find(client)) tell(*subscriber, all);
  }
}

// ---- the order of invalidations and replies ----

Subscriber* Tracking::find(uint64_t client) const {
  Subscriber* const found = directory_.find(client);
  return found != nullptr && found->is_open() ? found : nullptr;
}

// A client may have changed its mode since it read a key.
Subscriber* Tracking::find_tracking(uint64_t client, bool broadcasts) const {
  Subscriber* const found = find(client);
  const TrackingState* const tracked = found == nullptr ? nullptr : found->state().tracked.get();
  return tracked != nullptr && tracked->broadcasts == broadcasts ? found : nullptr;
}

// Requires: the client tracks.
void Tracking::tell(Subscriber& subscriber, const std::shared_ptr<Invalidation>& what) {
  auto& late = subscriber.state().tracked->late;
  const uint64_t behind = subscriber.under_way();
  if (behind == 0 && late.empty()) return send(subscriber, *what);
  const auto is_last_as_late = [&] { return !late.empty() && late.back().behind == behind; };
  if (is_last_as_late() && late.back().what->is_all && !late.back().was_sent) return;
  if (late.size() < kLateMax) return late.push_back({what, behind});
  // The invalidations that are due earlier stay, or later replies would overtake them.
  while (is_last_as_late()) late.pop_back();
  late.push_back({everything(), behind});
}

void Tracking::on_answered(Subscriber& subscriber, uint64_t written) {
  TrackingState* const tracked = subscriber.state().tracked.get();
  if (tracked == nullptr) return;
  // A client's commands take effect in order, so all remaining replies are newer than this write.
  const uint64_t seen = tracked->no_loop ? 0 : written;
  for (; !tracked->late.empty(); tracked->late.pop_front()) {
    Invalidation& what = *tracked->late.front().what;
    if (!subscriber.has_answered(tracked->late.front().behind)) {
      if (seen == 0 || what.revision > seen) return;
      // The invalidation must stay queued for the remaining replies, but it may also cover this
      // write.
      if (what.is_all || (what.revision == 0 && !subscriber.has_answered(tracked->last_block))) {
        return send(subscriber, *everything());
      }
    }
    if (!tracked->has_written(what.revision)) send(subscriber, what);
  }
}

// An invalidation that may also be newer than the write is sent again when it is due.
void Tracking::send_before_write(Subscriber& subscriber, uint64_t written) {
  TrackingState* const tracked = subscriber.state().tracked.get();
  if (tracked == nullptr) return;
  const auto is_older = [written](const TrackingState::Late& late) {
    return late.what->revision != 0 && late.what->revision < written;
  };
  for (TrackingState::Late& late : tracked->late) {
    const bool is_newer = written != 0 && late.what->revision >= written;
    // One that was sent early may have been followed by an older reply, so it is sent once more.
    const bool can_wait = late.was_sent && !is_older(late);
    if (can_wait || is_newer || tracked->has_written(late.what->revision)) continue;
    send(subscriber, *late.what);
    late.was_sent = true;
  }
  std::erase_if(tracked->late, is_older);
}

// The delayed invalidations are sent again when they are due.
void Tracking::flush_redirected(uint64_t target) {
  read_to_end();
  for (auto each = redirects_.lower_bound({target, 0});
       each != redirects_.end() && each->first == target; ++each) {
    Subscriber* const subscriber = find(each->second);
    if (subscriber == nullptr) continue;
    if (!has_history()) send(*subscriber, *everything());
    const TrackingState& tracked = *subscriber->state().tracked;
    for (const TrackingState::Late& late : tracked.late) {
      if (!tracked.has_written(late.what->revision)) send(*subscriber, *late.what);
    }
  }
}

void Tracking::drop_cache(Subscriber& subscriber) {
  if (subscriber.state().tracked != nullptr) tell(subscriber, everything());
  if (subscriber.state().redirect_sources > 0) deliver(subscriber, std::nullopt);
}

// ---- sending ----

void Tracking::send(Subscriber& subscriber, Invalidation& what) {
  TrackingState& tracked = *subscriber.state().tracked;
  // BCAST reveals key names that the client has not asked for, so it sends only keys that the
  // client may read.
  const bool is_unasked = tracked.broadcasts && !what.is_all;
  if (is_unasked && !subscriber.may_read(what.table, what.key)) return;
  Subscriber* const to = tracked.redirect == 0 ? &subscriber : find(tracked.redirect);
  if (to == nullptr) {
    if (forward(tracked.redirect, what)) return;
    tracked.is_broken = true;
    if (subscriber.state().version == Version::k2) return;
    std::string bytes;
    Reply reply(bytes, Version::k3);
    reply.push(2);
    reply.bulk("tracking-redir-broken");
    reply.integer(tracked.redirect);
    return subscriber.tell(channels_.share(std::move(bytes)));
  }
  if (to != &subscriber || to->state().version != Version::k2) write(*to, what);
}

// Whether the client belongs to another front, which will send it the invalidation.
bool Tracking::forward(uint64_t client, const Invalidation& what) const {
  return directory_.find(client) == nullptr &&
         directory_.forward(client, what.is_all ? std::nullopt : std::optional(what.key));
}

void Tracking::deliver(Subscriber& to, const std::optional<std::string>& key) {
  if (!to.is_open()) return;
  Invalidation what;
  what.is_all = !key;
  what.key = key.value_or("");
  write(to, what);
}

void Tracking::write(Subscriber& to, Invalidation& what) {
  // RESP2 has no pushes, so an invalidation is a pub/sub message to another connection.
  const Version version = to.state().version;
  const bool by_message = version == Version::k2;
  if (by_message && to.state().topics.empty()) return;
  SharedBytes& mine = what.bytes[by_message ? 0 : 1];
  if (mine.empty()) {
    std::string bytes;
    Reply reply(bytes, version);
    reply.push(by_message ? 3 : 2);
    reply.bulk(by_message ? "message" : "invalidate");
    if (by_message) reply.bulk(kInvalidationChannel);
    if (what.is_all) {
      reply.null();
    } else {
      reply.array(1);
      reply.bulk(what.key);
    }
    mine = channels_.share(std::move(bytes));
  }
  to.tell(mine);
}

}  // namespace ram::resp
