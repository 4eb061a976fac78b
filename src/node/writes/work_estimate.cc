#include "node/writes/work_estimate.h"

#include <algorithm>
#include <cstdint>

#include "value/cell.h"
#include "value/list.h"
#include "value/set.h"
#include "value/sorted_set.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

size_t work_of_operation(const store::Store& store, const value::Operation& operation) {
  const value::OperationKind kind = operation.kind;
  const bool searches = kind == value::kListRemove || kind == value::kListInsert;
  const bool pops =
      kind == value::kListPop || kind == value::kSetPop || kind == value::kSortedSetPop;
  if (!searches && !(pops && operation.delta > 1)) return 0;
  const store::Table* const table = store.find_table(operation.table);
  const store::Entry* const entry =
      table == nullptr ? nullptr : store.find(*table, store.key(operation.key));
  if (entry == nullptr || !entry->is_tree()) return 0;
  const tree::Version tree = entry->tree();
  const uint64_t elements =
      searches ? tree.count() : std::min(tree.count(), static_cast<uint64_t>(operation.delta));
  return elements * std::max<uint64_t>(value::Work::kElementBytes, tree.bytes() / tree.count());
}

}  // namespace

size_t estimate_work(const store::Store& store, std::string_view transaction) {
  if (value::level_of(transaction) < kLevelTwo) return 0;
  value::TransactionReader reader(transaction);
  size_t work = 0;
  for (value::Operation operation; reader.next(operation);) {
    work += work_of_operation(store, operation);
  }
  return work;
}

}  // namespace ram::node
