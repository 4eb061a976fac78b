#include "node/expiry/overdue_keys.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "value/transaction_codec.h"

namespace ram::node {

void OverdueKeys::check(std::string_view table, std::string_view key) {
  const store::Table* const found = reading_.table(table);
  if (found == nullptr) return;
  const store::Entry* const entry = reading_.find(*found, reading_.store().key(key));
  if (entry == nullptr || !entry->ends() || entry->end()->at >= now_) return;
  if (std::exchange(last_, entry) == entry) return;
  const value::Operation removal{.kind = value::OperationKind::kExpire, .table = table, .key = key};
  level_ = std::max(level_, value::encode(operations_, removal));
  if (++count_ == kExpiredPerRecordMax || operations_.size() >= kRecordBytesWanted) {
    finish_transaction();
  }
}

void OverdueKeys::check_transaction(std::string_view transaction) {
  value::TransactionReader reader(transaction);
  for (value::Condition condition; reader.next(condition);) {
    if (value::row_of(condition.kind).operands[0] == value::Operand::kKey) {
      check(condition.table, condition.key);
    }
  }
  for (value::Operation operation; reader.next(operation);) {
    if (value::names_key(operation.kind) && operation.kind != value::OperationKind::kExpire) {
      check(operation.table, operation.key);
    }
  }
}

std::vector<std::string> OverdueKeys::take_removals() {
  if (count_ > 0) finish_transaction();
  return std::exchange(removals_, {});
}

void OverdueKeys::finish_transaction() {
  removals_.push_back(value::encode_transaction(0, {}, count_, operations_, level_));
  operations_.clear();
  count_ = 0;
}

}  // namespace ram::node
