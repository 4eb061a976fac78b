#include "node/writes/work_estimate.h"

#include <algorithm>
#include <cstdint>

#include "node/memory/growth.h"
#include "value/collections/views.h"
#include "value/kind.h"
#include "value/operation_table.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {
namespace work_estimate {

constexpr uint64_t kLookup = 600;

View stored_view(const store::Store& store, std::string_view table, const store::Key& key) {
  const store::Table* const stored = store.find_table(table);
  const store::Entry* const entry = stored == nullptr ? nullptr : store.find(*stored, key);
  if (entry == nullptr) return {};
  const auto kind = value::kind_of(entry->type());
  return entry->is_tree() ? value::Views::of(kind, entry->tree())
                          : value::Views::of(kind, entry->value(), {}, entry->ends());
}

void add(value::Additions& sum, const value::Additions& more) {
  sum.elements = std::min<uint64_t>(sum.elements + more.elements, UINT32_MAX);
  sum.pending += more.pending;
  sum.longest_bytes = std::max(sum.longest_bytes, more.longest_bytes);
}

}  // namespace work_estimate
}  // namespace

WorkEstimator::Slot& WorkEstimator::slot_of(uint64_t hash) {
  if (slots_.empty()) slots_.resize(kSlots);
  Slot& slot = slots_[hash % kSlots];
  if (slot.generation != generation_) {
    slot = {generation_, slot.generation + 1 == generation_ ? slot.newer : value::Additions(), {}};
  }
  return slot;
}

WriteSurvey WorkEstimator::survey_operations(const store::Store& store,
                                             std::string_view transaction) {
  namespace estimate = work_estimate;
  value::TransactionReader reader(transaction);
  WriteSurvey found;
  for (value::Condition condition; reader.next(condition);) {
    found.work += (1 + condition.count) * estimate::kLookup;
  }
  bool bound_needs_store = false;
  bool has_portions = false;
  value::Additions hand;
  for (value::Operation operation; reader.next(operation);) {
    const value::OperationRow& row = reader.row();
    const value::Resize resize = row.forecast.growth.resize;
    bound_needs_store |= resize == value::Resize::kExtends || resize == value::Resize::kLifts;
    has_portions |= operation.step == value::Step::kPortion;
    found.growth_overhead += growth_overhead_of(operation);
    found.names_owner |= resize == value::Resize::kOwns;
    found.work += value::operation_work(row, operation);
    if (row.names == value::Names::kEverything) {
      found.work += store.table_count() * value::cost::kClearedTable;
    }
    // If an operation of fixed work adds nothing to its key, the key need not be hashed.
    if (row.forecast.work == value::fixed_work && operation.value.empty() && operation.count == 0)
      continue;
    const store::Key key = store.key(operation.key);
    Slot& slot = slot_of(key.hash);
    const auto look_up = [&] { return estimate::stored_view(store, operation.table, key); };
    value::KeyWork on_key(operation, look_up, slot.all, hand);
    found.work += on_key.estimate(row);
    estimate::add(slot.all, on_key.added);
    estimate::add(slot.newer, on_key.added);
  }
  if (bound_needs_store) found.growth_overhead = 0;
  if (has_portions) found.work *= 2;  // they may have to be computed twice
  // Rounded, because writes with equal surveys share one entry of the queue.
  found.work = (found.work + kPlainWork / 2) / kPlainWork * kPlainWork;
  return found;
}

}  // namespace ram::node
