#include "node/expiry/expiry.h"

#include <algorithm>
#include <chrono>

#include "machine/hash_view.h"
#include "node/expiry/removal_records.h"
#include "value/collections/field_ttl.h"

namespace ram::node {
namespace {

using std::chrono::milliseconds;

// The longest wait between checks. The leader's and the loop's clocks drift negligibly in this
// time.
constexpr milliseconds kExpiryCheckIntervalMax = std::chrono::minutes(1);

// Adds the keys that expire by `until`, soonest first: as many as fit into one record, plus `more`.
void add_due_keys(RemovalRecords& removals, const store::Store& store, ElapsedMs until,
                  size_t per_record, size_t more) {
  store.due(until, per_record + more, [&](const store::Table& table, const store::Entry& entry) {
    if (removals.has_full_record()) {  // long keys fill the first record early
      if (more == 0) return;
      --more;
    }
    removals.add(
        {.kind = value::OperationKind::kExpire, .table = table.name(), .key = entry.key()});
  });
}

// The same for fields whose deadlines are before `time`.
void add_due_fields(RemovalRecords& removals, const store::Store& store, ElapsedMs time,
                    size_t per_record, size_t more) {
  constexpr size_t kKeyBytesPerField = 256;  // a long key counts as several fields
  size_t budget = per_record + more;
  store.for_each_due_hash(time, [&](const store::Table& table, const store::Entry& entry) {
    size_t due = value::due_ranks(machine::hash_view(entry), time, budget).size();
    budget -= std::min(budget, due + entry.key().size() / kKeyBytesPerField);
    while (due > 0) {
      const size_t some = std::min(due, per_record);
      removals.add(value::removal_of_due_fields(table.name(), entry.key(), some), some);
      due -= some;
    }
    return budget > 0;
  });
}

}  // namespace

std::vector<std::string> Expiry::next_round(const store::Store& store, uint64_t expired,
                                            uint64_t field_ttls_set, Instant now, ElapsedMs time) {
  next_look_ = kNever;
  if (under_way_ > 0) return {};
  const uint64_t ends = store.ending() + expired;
  const uint64_t added = ends - std::min(ends, ttl_keys_at_round_.value_or(ends));
  const uint64_t added_fields = ttl_keys_at_round_ ? field_ttls_set - field_ttls_at_round_ : 0;
  ttl_keys_at_round_.reset();
  if (!store.has_deadlines()) return {};
  // Times are whole milliseconds. A TTL that began late in one lasts equally far into its last.
  const ElapsedMs passed{static_cast<int64_t>(time) - 1};
  if (const ElapsedMs next = store.next_deadline(); next > passed) {
    const int64_t left = static_cast<int64_t>(next) - static_cast<int64_t>(time);
    next_look_ =
        now + milliseconds(std::min<int64_t>(left, kExpiryCheckIntervalMax.count() - 1) + 1);
    return {};
  }
  RemovalRecords records(round_keys_);
  add_due_keys(records, store, passed, round_keys_, added);
  add_due_fields(records, store, time, round_keys_, added_fields);
  std::vector<std::string> removals = records.take();
  under_way_ = removals.size();
  ttl_keys_at_round_ = ends;
  field_ttls_at_round_ = field_ttls_set;
  return removals;
}

}  // namespace ram::node
