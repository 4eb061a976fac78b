#include "node/memory/memory_budget.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "base/eviction_policy.h"
#include "base/level.h"
#include "base/limits.h"
#include "node/memory/eviction_rules.h"
#include "node/memory/growth.h"
#include "value/keys/key_events.h"
#include "value/tables/import_mode.h"
#include "value/tables/memory_tables.h"
#include "value/tables/once_table.h"
#include "value/tables/staged_table.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

constexpr ElapsedMs kWheneverItEnds{INT64_MAX};
// For so long, writes wait for the reader that keeps too many old versions. A script or a long read
// has usually ended by then, and the default request timeout has not.
constexpr Duration kReaderPatience = std::chrono::seconds(1);

// The number of keys that an eviction removed, because they were unchanged since it chose them.
uint64_t removed_by(const value::Reply& reply) {
  uint64_t removed = 0;
  value::AnswerReader reader(reply);
  for (value::Answer answer; reader.next(answer);) removed += answer.number == 1 ? 1 : 0;
  return removed;
}

// Builds the transaction that evicts keys.
class Eviction {
 public:
  explicit Eviction(size_t bytes_wanted) : bytes_wanted_(bytes_wanted) {}

  // Whether its keys take the bytes wanted, or fill a record.
  bool is_enough() const {
    return bytes_ >= bytes_wanted_ || count_ == kExpiredPerRecordMax ||
           operations_.size() >= kRecordBytesWanted;
  }
  // Does nothing once is_enough().
  void add(const store::Table& table, const store::Entry& entry) {
    if (is_enough()) return;
    level_ = value::encode(operations_, {.kind = value::OperationKind::kRemove,
                                         .why = value::Gone::kEvicted,
                                         .table = table.name(),
                                         .key = entry.key(),
                                         .revision = entry.revision()});
    ++count_;
    bytes_ += entry.cost();
  }
  size_t count() const { return count_; }
  size_t bytes() const { return bytes_; }
  // Empty if it has no keys.
  std::string transaction() const {
    if (count_ == 0) return {};
    return value::encode_transaction(0, {}, count_, operations_, level_);
  }

 private:
  size_t bytes_wanted_;
  std::string operations_;
  size_t count_ = 0;
  size_t bytes_ = 0;
  Level level_{};
};

// Adds the keys that expire next. A few keys are usually enough, so each walk asks for twice as
// many as the one before, and skips those that it has seen.
void add_expiring_keys(const store::Store& store, Eviction& eviction) {
  for (size_t asked = 4; !eviction.is_enough(); asked = std::min(2 * asked, kExpiredPerRecordMax)) {
    size_t seen = 0;
    const auto add = [&](const store::Table& table, const store::Entry& entry) {
      if (seen++ >= eviction.count()) eviction.add(table, entry);
    };
    if (store.due(kWheneverItEnds, asked, add, store::Store::Whose::kClients) < asked) break;
  }
}

uint64_t scripts_in(const store::Store& store, std::string_view name) {
  const store::Table* const table = store.find_table(name);
  if (table == nullptr) return 0;
  uint64_t scripts = store.size(*table);
  for (const std::string_view key : {value::kScriptsFlushedKey, value::kScriptsUsageKey}) {
    if (store.find(*table, store.key(key)) != nullptr) --scripts;
  }
  return scripts;
}

}  // namespace

void MemoryBudget::look(const consensus::Configuration& members, const store::Store& store,
                        Log& log) {
  follow(members, store, log);
  warn(data_bytes(store), log);
  if (evicts_by_sampling(when_full_) && store.revision() != sampled_at_) sample(store, 0);
  // gate() notices the end of a reader only if this node writes.
  if (waits_for_readers_until_ != kNever &&
      !MemoryGate(store, limit_, {.old_versions_max = old_versions_max_})
           .has_too_many_old_versions()) {
    waits_for_readers_until_ = kNever;
  }
}

void MemoryBudget::look_for_silent_limit(const consensus::Configuration& members,
                                         const store::Store& store,
                                         FunctionRef<bool(NodeId)> is_reachable) {
  is_limit_silent_ = false;
  if (!limit_.member || is_reachable(limit_.member)) return;
  consensus::Configuration living = members;
  std::erase_if(living.servers, [&](const auto& server) { return !is_reachable(server.id); });
  is_limit_silent_ = least_memory(living, store, self_, own_limit(store)).bytes > limit_.bytes;
}

OldestKeys MemoryBudget::sample(const store::Store& store, size_t bytes) {
  OldestKeys oldest = oldest_keys(store, bytes, random_, evicts_only_expiring(when_full_));
  pinned_bytes_ = data_bytes(store) - std::min(oldest.evictable_bytes, data_bytes(store));
  sampled_at_ = store.revision();
  return oldest;
}

void MemoryBudget::follow(const consensus::Configuration& members, const store::Store& store,
                          Log& log) {
  limits_changed_at_ = limits_changed_at(store);
  follow_description(members, store, log);
  follow_policy(store, log);
  members_ = std::max<size_t>(members.servers.size(), 1);
  MemoryLimit limit = least_memory(members, store, self_, own_limit(store));
  if (limit == limit_) return;
  if (limit.bytes == SIZE_MAX) {
    log.info("the data has no memory limit");
  } else {
    log.info("the data may take " + std::to_string(limit.bytes >> 20) + " MiB at most, as " +
             (limit.whose.empty() ? "this node" : limit.whose) +
             " allows no more (--max-memory): every node holds all the data");
  }
  limit_ = std::move(limit);
  is_limit_silent_ = false;
  may_have_to_evict_ = true;
}

void MemoryBudget::follow_description(const consensus::Configuration& members,
                                      const store::Store& store, Log& log) {
  const consensus::Server* const server = find_incarnation(members, self_);
  const auto self = server != nullptr ? decode_description(server->description) : std::nullopt;
  if (!self) return;
  described_limit_ = self->memory_bytes_max == 0 ? SIZE_MAX : self->memory_bytes_max;
  if (self->unapplied_limit == 0 || has_warned_of_option_) return;
  const std::string note = unapplied_limit_note(*server, members, store);
  has_warned_of_option_ = !note.empty();
  if (has_warned_of_option_) log.warning(note);
}

void MemoryBudget::follow_policy(const store::Store& store, Log& log) {
  const store::Table* const settings = store.find_table(value::kSettingsTable);
  if (settings == nullptr) return;
  const store::Entry* const row = store.find(*settings, store.key(kEvictionPolicySetting));
  if (row == nullptr || row->is_tree()) return;
  const std::optional<size_t> policy = find_eviction_policy(row->value());
  has_cluster_policy_ = policy.has_value();
  if (!policy || static_cast<WhenFull>(*policy) == when_full_) return;
  when_full_ = static_cast<WhenFull>(*policy);
  log.info("the eviction policy is " + std::string(row->value()) +
           ", as set for the cluster by CONFIG SET maxmemory-policy; it replaces --when-full");
  may_have_to_evict_ = true;
  if (evicts_by_sampling(when_full_)) sample(store, 0);
}

// Warns once, and again only if memory use has dropped in between. A cache is normally full.
void MemoryBudget::warn(size_t bytes, Log& log) {
  const size_t hundredth = std::max<size_t>(limit_.bytes / 100, 1);
  const bool was = std::exchange(nearly_full_, bytes > (nearly_full_ ? 80U : 90U) * hundredth);
  if (!nearly_full_ || was || when_full_ != WhenFull::kRefuse) return;
  log.warning("the data takes " + std::to_string(bytes / hundredth) +
              " % of the memory limit; at the limit, writes are refused: delete keys, or raise the "
              "limit on all nodes (CONFIG SET maxmemory, --max-memory)");
}

void MemoryBudget::report(const consensus::Configuration* members, const store::Store& store,
                          NodeStatus& status) const {
  // limit_ can be a heartbeat old, and a client that has just set the limit expects to see it.
  MemoryLimit limit =
      members == nullptr ? limit_ : least_memory(*members, store, self_, own_limit(store));
  status.memory_bytes_max = limit.bytes;
  status.once_bytes_max = limit.replies_bytes();
  status.memory_limited_by = std::move(limit.whose);
  status.evicted_keys = evicted_keys_;
  status.once_bytes = static_cast<uint64_t>(table_bytes(store, value::kOnceTable));
  status.scripts_loaded = scripts_in(store, value::kScriptsTable);
  status.scripts = status.scripts_loaded + scripts_in(store, value::kScriptCacheTable);
  status.script_bytes = static_cast<uint64_t>(table_bytes(store, value::kScriptsTable) +
                                              table_bytes(store, value::kScriptCacheTable));
}

// Views stop keeping old versions at the store's share. This bound is above that share, and above
// the size of one overwritten value.
void MemoryBudget::set_shares(const MemoryShares& shares) {
  old_versions_max_ = shares.is_tight() ? std::max(shares.data / 6 + 2 * shares.old_versions,
                                                   kValueBytesMax + shares.old_versions)
                                        : SIZE_MAX;
}

size_t MemoryBudget::known_limit(const store::Store& store) const {
  return limits_changed_at(store) == limits_changed_at_ ? limit_.bytes : 0;
}

MemoryGate MemoryBudget::gate(Instant now, const consensus::Configuration& members,
                              const store::Store& store, Log& log) {
  if (limits_changed_at(store) != limits_changed_at_) follow(members, store, log);
  MemoryGate gate(store, limit_,
                  {.members = members.servers.size(),
                   .when_full = when_full_,
                   .may_evict = may_evict_,
                   .pinned_bytes = pinned_bytes_,
                   .evicting_bytes = evicting_bytes_,
                   .old_versions_max = old_versions_max_,
                   .waits_for_readers = now < waits_for_readers_until_,
                   .is_limit_silent = is_limit_silent_});
  waits_for_readers_until_ = gate.has_too_many_old_versions()
                                 ? std::min(waits_for_readers_until_, now + kReaderPatience)
                                 : kNever;
  return gate;
}

std::string MemoryBudget::next_eviction(const store::Store& store, const Writes& writes) {
  if (when_full_ == WhenFull::kRefuse) return {};
  may_evict_ = table_bytes(store, value::kImportsTable) == 0;
  if (!may_evict_) return {};
  const bool is_writing = writes.waiting_bytes > 0 || writes.are_in_flight;
  may_have_to_evict_ |= is_writing;
  if (!may_have_to_evict_ || evicting_bytes_ > 0) return {};
  const size_t bytes = data_bytes(store);
  const size_t excess = bytes - std::min(bytes, limit_.bytes);
  const bool samples = evicts_by_sampling(when_full_) && excess > 0;
  const size_t share = samples ? (excess + members_ - 1) / members_ : excess;
  Eviction eviction(share);
  if (!samples) {
    add_expiring_keys(store, eviction);
  } else if (store.revision() != found_nothing_at_) {
    for (const auto& key : sample(store, share).keys) eviction.add(*key.table, *key.entry);
    if (eviction.count() == 0) found_nothing_at_ = store.revision();
  }
  evicting_bytes_ = eviction.bytes();
  if (eviction.count() == 0) {
    may_have_to_evict_ = is_writing || table_bytes(store, value::kStagedTable) > 0;
  }
  return eviction.transaction();
}

void MemoryBudget::on_evicted(const value::Reply* reply) {
  evicting_bytes_ = 0;
  if (reply != nullptr) evicted_keys_ += removed_by(*reply);
}

}  // namespace ram::node
