#include "node/ephemeral/sweep.h"

#include <algorithm>
#include <string_view>

#include "base/level.h"
#include "base/limits.h"
#include "value/tables/owned_rows.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

// The rows that one pass scans. That takes about 0.2 ms, and the removals delay no other write.
constexpr size_t kRowsAtOnce = 1'000;

class Removals {
 public:
  void add(std::string_view table, std::string_view key, Revision seen, value::Gone why) {
    level_ = std::max(level_, value::encode(operations_, {.kind = value::OperationKind::kRemove,
                                                          .why = why,
                                                          .table = table,
                                                          .key = key,
                                                          .revision = seen}));
    ++count_;
  }
  bool is_full() const { return operations_.size() >= kRecordBytesWanted; }  // keys may be long
  std::string transaction() const {
    return count_ == 0 ? std::string()
                       : value::encode_transaction(0, {}, count_, operations_, level_);
  }

 private:
  std::string operations_;
  size_t count_ = 0;
  Level level_{};
};

}  // namespace

size_t rows_of(const store::Store& store, NodeId origin) {
  const store::Table* const rows = store.find_table(value::owned_table(origin));
  return rows == nullptr ? 0 : store.size(*rows);
}

void Sweep::begin(NodeId whose) {
  whose_ = whose;
  cursor_ = 0;
  is_over_ = has_found_ = false;
}

std::string Sweep::next(const store::StoreSlot& slot, FunctionRef<bool(uint64_t owner)> has_gone) {
  const store::Reading reading(slot);
  const std::string name = value::owned_table(whose_);
  const store::Table* const rows = reading.table(name);
  Removals removals;
  const auto look = [&](const store::Entry& row) {
    const value::OwnedKey owned = value::owned_key(row.key(), row.value());
    const store::Table* const table = reading.table(owned.table);
    const store::Entry* const entry =
        table == nullptr ? nullptr : reading.find(*table, reading.store().key(owned.key));
    const bool is_owned = entry != nullptr && entry->revision() == row.revision();
    if (is_owned && !has_gone(owned.owner)) return;
    has_found_ = true;
    if (removals.is_full()) return;
    if (is_owned) {
      removals.add(owned.table, owned.key, row.revision(), value::Gone::kOwnerGone);
    }
    removals.add(name, row.key(), row.revision(), value::Gone::kErased);
  };
  cursor_ = rows == nullptr ? 0 : reading.scan(*rows, cursor_, kRowsAtOnce, look);
  is_over_ = cursor_ == 0;
  return removals.transaction();
}

}  // namespace ram::node
