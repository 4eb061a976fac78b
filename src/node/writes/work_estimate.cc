#include "node/writes/work_estimate.h"

#include <algorithm>
#include <cstdint>

#include "node/memory/growth.h"
#include "tree/draft.h"
#include "value/cell.h"
#include "value/collections/list.h"
#include "value/collections/set.h"
#include "value/collections/sorted_set.h"
#include "value/collections/views.h"
#include "value/kind.h"
#include "value/streams/stream.h"
#include "value/strings/paged_string.h"
#include "value/strings/patch.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

// Erasing a member on its own takes as long as examining so many bytes.
constexpr size_t kErasedMemberBytes = 32 * value::Work::kElementBytes;
// The same for looking up a row of a range guard.
constexpr size_t kGuardedRowBytes = 8 * value::Work::kElementBytes;

// The most elements that the operation examines or answers; 0 if they are too few to matter.
uint64_t elements_at_most(const value::Operation& operation) {
  const value::OperationKind kind = operation.kind;
  if (kind == value::kListRemove || kind == value::kListInsert) return UINT64_MAX;
  if (kind == value::kStreamClaim) return operation.count;
  if (kind == value::kStreamAutoClaim) return value::kStreamDeliveryEntriesMax;
  const bool has_count = kind == value::kListPop || kind == value::kSetPop ||
                         kind == value::kSortedSetPop || kind == value::kStreamDeliver;
  return has_count && operation.delta > 1 ? static_cast<uint64_t>(operation.delta) : 0;
}

// A page for each argument, and the pages that it has to make first.
[[gnu::noinline]] size_t work_of_patch(const store::Store& store,
                                       const value::Operation& operation) {
  const store::Table* const table = store.find_table(operation.table);
  const store::Entry* const entry =
      table == nullptr ? nullptr : store.find(*table, store.key(operation.key));
  const uint64_t paged = entry != nullptr && entry->is_tree() ? entry->tree().bytes() : 0;
  const uint64_t before = entry != nullptr && !entry->is_tree() ? entry->value().size() : paged;
  return operation.count * value::kPageBytes +
         std::max(before, value::size_after_patch(operation)) - paged;
}

size_t work_of_operation(const store::Store& store, const value::Operation& operation) {
  if (value::is_patch(operation.kind)) return work_of_patch(store, operation);
  const uint64_t most = elements_at_most(operation);
  const bool erases_range = value::erases_range(operation.kind);
  if (most == 0 && !erases_range) return 0;
  const store::Table* const table = store.find_table(operation.table);
  const store::Entry* const entry =
      table == nullptr ? nullptr : store.find(*table, store.key(operation.key));
  if (entry == nullptr || !entry->is_tree()) return 0;
  const tree::Version tree = entry->tree();
  const ram::Kind kind = value::kind_of(entry->type());
  uint64_t elements = std::min(tree.count(), most);
  const uint64_t examined =
      elements * std::max<uint64_t>(value::Work::kElementBytes, tree.bytes() / tree.count());
  if (kind == ram::Kind::kSortedSet) {
    if (erases_range) elements = value::erased_range(value::Views::of(kind, tree), operation).count;
    elements = std::min(elements, tree::Draft::kEagerCutMax);
  }
  const bool erases_each = kind == ram::Kind::kSet || kind == ram::Kind::kSortedSet;
  return std::min<uint64_t>(examined, kTransactionBytesMax) +
         (erases_each ? elements * kErasedMemberBytes : 0);
}

}  // namespace

[[gnu::flatten]] WriteSurvey survey_write(const store::Store& store, std::string_view transaction) {
  value::TransactionReader reader(transaction);
  WriteSurvey survey;
  for (value::Condition condition; reader.next(condition);) {
    if (condition.kind == value::ConditionKind::kRangeIs) {
      survey.work += condition.count * kGuardedRowBytes;
    }
  }
  bool has_patch = false;
  for (value::Operation operation; reader.next(operation);) {
    has_patch |= value::is_patch(operation.kind);
    survey.growth_overhead += growth_overhead_of(operation);
    survey.work += work_of_operation(store, operation);
    survey.names_owner |= operation.kind == value::OperationKind::kOwn;
  }
  if (has_patch) survey.growth_overhead = 0;
  return survey;
}

}  // namespace ram::node
