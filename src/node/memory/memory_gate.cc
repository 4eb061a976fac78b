#include "node/memory/memory_gate.h"

#include <algorithm>
#include <string>

#include "base/limits.h"
#include "base/load_table.h"
#include "base/table_name.h"
#include "node/memory/eviction_rules.h"
#include "node/memory/growth.h"
#include "value/tables/function_tables.h"
#include "value/tables/import_mode.h"
#include "value/tables/memory_tables.h"
#include "value/tables/once_table.h"
#include "value/tables/staged_table.h"

namespace ram::node {
namespace {

// The windows of all members together are the limit divided by this.
constexpr int64_t kWindowsDivisor = 16;

// Small enough that sums cannot overflow.
int64_t signed_bytes(size_t bytes) {
  return static_cast<int64_t>(std::min<size_t>(bytes, INT64_MAX / 4));
}

std::string kibibytes(int64_t bytes) {
  return std::to_string(bytes >> 10) + " KiB";
}

// A write that frees memory is not refused because of the reply that RAM.ONCE stores for it.
int64_t net_of(const Growth& growth) {
  return growth.data < 0 ? growth.data : growth.data + growth.replies;
}

Footprint footprint_of(const Growth& growth, int64_t bound) {
  const int64_t net = net_of(growth);
  // Removed elements are not counted, so such a write is marked as possibly overestimated.
  return {.bound = bound,
          .grows = std::max<int64_t>(net, growth.removes_elements ? 1 : 0),
          .frees = std::max<int64_t>(-net, 0)};
}

int64_t evictable(const store::Store& store, const MemoryGate::Rules& rules) {
  const int64_t expiring = signed_bytes(store.ending_bytes());
  if (!evicts_by_sampling(rules.when_full)) return expiring;
  const int64_t unpinned =
      std::max<int64_t>(signed_bytes(data_bytes(store)) - signed_bytes(rules.pinned_bytes), 0);
  return evicts_only_expiring(rules.when_full) ? std::min(unpinned, expiring) : unpinned;
}

// There are few system tables: one for each member, and some more.
bool has_keys_of_clients(const store::Store& store) {
  if (store.table_count() > 2 * kMembersMax) return true;
  bool has_keys = false;
  store.for_each_table([&](const store::Table& table) {
    has_keys |= !is_system_table(table.name()) && store.size(table) > 0;
  });
  return has_keys;
}

}  // namespace

// data_ includes staged values. So while it is below the ceiling, there is room to move them to
// their keys, which growth_bound_of() does not count.
MemoryGate::MemoryGate(const store::Store& store, const MemoryLimit& limit, const Rules& rules)
    : store_(store),
      limit_(limit),
      rules_(rules),
      data_(signed_bytes(store.memory_bytes() - store.limbo_bytes())) {
  const int64_t most = signed_bytes(limit.bytes);
  const int64_t members = std::max<int64_t>(signed_bytes(rules.members), 1);
  ceiling_ = most;
  if (rules.when_full != WhenFull::kRefuse && rules.may_evict) ceiling_ += evictable(store, rules);
  window_ = most / (kWindowsDivisor * members);
  // All nodes may be evicting the same keys.
  window_when_over_ = signed_bytes(rules.evicting_bytes) / (2 * members);
  if (rules.evicting_bytes > 0) window_when_over_ = std::max<int64_t>(window_when_over_, 1);
  replies_room_ = signed_bytes(limit.replies_bytes()) - table_bytes(store, value::kOnceTable);
  const int64_t far_over = most + most / kWindowsDivisor;
  is_far_over_ = data_ > far_over && signed_bytes(data_bytes(store)) > far_over;
  // Snapshot transfers slow the writers down before this bound. A reader that keeps a read snapshot
  // (Moment) does not.
  const int64_t old_max = std::min(std::max(most / 4, signed_bytes(kViewKeptBytesMin)),
                                   signed_bytes(rules.old_versions_max));
  has_too_many_old_versions_ = signed_bytes(store.memory_bytes()) > std::max(most, data_) + old_max;
}

MemoryGate::Verdict MemoryGate::judge(std::string_view transaction, bool allow_oom,
                                      Footprint in_flight) const {
  return judge(transaction, growth_bound_of(store_, transaction), allow_oom, in_flight);
}

MemoryGate::Verdict MemoryGate::judge(std::string_view transaction, int64_t bound, bool allow_oom,
                                      Footprint in_flight) const {
  const int64_t all = in_flight.bound + bound;
  if (in_flight.bound > 0 && all > window_) return {Action::kWait};
  const bool surely_fits = data_ + all <= ceiling_ && all <= replies_room_;
  if (surely_fits && !is_far_over_ && !has_too_many_old_versions_) {
    // Later writes that do not fit would each wait a round trip for an overestimated one.
    if (data_ + all + window_ > ceiling_) {
      const Growth growth = growth_of(store_, transaction);
      if (!growth.edits_collections) return {Action::kSend, footprint_of(growth, bound)};
    }
    return {Action::kSend, {.bound = bound, .grows = bound}};
  }
  return judge_by_growth(transaction, bound, allow_oom, in_flight, /*may_dry_run=*/false);
}

MemoryGate::Verdict MemoryGate::judge_by_dry_run(std::string_view transaction,
                                                 Footprint in_flight) const {
  return judge_by_growth(transaction, growth_bound_of(store_, transaction), /*allow_oom=*/false,
                         in_flight, /*may_dry_run=*/true);
}

MemoryGate::Verdict MemoryGate::judge_by_growth(std::string_view transaction, int64_t bound,
                                                bool allow_oom, const Footprint& in_flight,
                                                bool may_dry_run) const {
  Growth growth = growth_of(store_, transaction);
  if (growth.replies > 0 && growth.replies > replies_room_) return {Action::kRepliesAreFull};
  if (allow_oom || !growth.stores) return {Action::kSend, footprint_of(growth, bound)};
  if (has_too_many_old_versions_ && net_of(growth) >= 0) {
    return {rules_.waits_for_readers ? Action::kWait : Action::kOldVersionsAreFull};
  }
  // Staged values may take as much as the limit, beside the data.
  const int64_t staged = table_bytes(store_, value::kStagedTable);
  if (growth.staged > 0 && staged + in_flight.bound + growth.staged > signed_bytes(limit_.bytes)) {
    return {in_flight.bound > 0 ? Action::kWait : Action::kDataIsFull};
  }
  const int64_t ceiling = ceiling_ + (growth.is_load ? kLoadOverheadBytes : 0);
  const int64_t room =
      std::max<int64_t>(ceiling - (data_ - staged) - in_flight.grows + in_flight.frees, 0);
  if (net_of(growth) > room) {
    if (in_flight.grows > 0) return {Action::kWait};
    // The dump of a full cluster must fit again, although added elements are overestimated.
    const bool loads_elements = growth.is_load && growth.edits_collections;
    if (!growth.removes_elements && !loads_elements) return {Action::kDataIsFull};
    if (!may_dry_run) return {Action::kNeedsDryRun};
    growth.data = measure_growth(store_, transaction).value_or(growth.data);
    if (net_of(growth) > room) return {Action::kDataIsFull};
  }
  const Verdict send{Action::kSend, footprint_of(growth, bound)};
  const int64_t net = net_of(growth);
  if (!is_far_over_ || in_flight.bound + bound <= window_when_over_) return send;
  // Writes in flight can make an estimate too low: two may count on deleting the same key. These
  // errors must not add up, so from here on a write waits for the writes in flight, and for
  // eviction to catch up.
  const bool waits_for_eviction = net > 0 && window_when_over_ > 0;
  return in_flight.bound > 0 || waits_for_eviction ? Verdict{Action::kWait} : send;
}

Status MemoryGate::refusal(Action action) const {
  const std::string whose = limit_.whose.empty() ? "this node" : limit_.whose;
  const std::string raise =
      rules_.is_limit_silent ? "raise the limit. " + advice_for_silent_limit(whose)
                             : "raise the limit on all nodes (CONFIG SET maxmemory, --max-memory)";
  if (action == Action::kRepliesAreFull) {
    return Status::out_of_memory(
        "the replies that RAM.ONCE keeps have filled their quarter of the memory limit of " +
        whose + "; the command did not run. Each reply expires after an hour: wait, or " + raise);
  }
  if (action == Action::kOldVersionsAreFull) {
    return Status::out_of_memory("old versions of keys take " +
                                 kibibytes(signed_bytes(store_.limbo_bytes())) +
                                 " on this node, as a reader or a dump still needs them; try "
                                 "again when it has ended");
  }
  std::string message = "the memory limit of " + whose + " is reached; ";
  // The script cache can be this large after the limit was lowered.
  const int64_t scripts =
      table_bytes(store_, value::kScriptsTable) + table_bytes(store_, value::kScriptCacheTable);
  if (scripts > data_ / 4) {
    message += "scripts take " + kibibytes(scripts) + ": run SCRIPT FLUSH, or ";
  }
  const int64_t libraries = table_bytes(store_, value::kLibrariesTable);
  if (libraries > data_ / 4) {
    message += "function libraries take " + kibibytes(libraries) + ": run FUNCTION DELETE, or ";
  }
  if (has_keys_of_clients(store_)) message += "delete keys, or ";
  return Status::out_of_memory(message + raise + ". " + std::string(why_nothing_is_evicted()));
}

std::string_view MemoryGate::why_nothing_is_evicted() const {
  if (rules_.when_full == WhenFull::kRefuse) return "Eviction is off (--when-full refuse)";
  if (table_bytes(store_, value::kImportsTable) > 0) return "Eviction is off in import mode";
  if (!evicts_only_expiring(rules_.when_full)) {
    return "Eviction cannot make room: the write is too large, or the rest is ephemeral keys and "
           "system data, which are never evicted";
  }
  if (evicts_by_sampling(rules_.when_full)) {
    return "Eviction cannot make room: volatile-lru and volatile-lfu evict only keys with a TTL, "
           "and allkeys-lru and allkeys-lfu also the others";
  }
  return "Eviction cannot make room: --when-full expire-first evicts only keys with a TTL, and "
         "evict-oldest also the others";
}

}  // namespace ram::node
