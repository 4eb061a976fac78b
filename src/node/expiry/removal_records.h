// Packs removals of keys and hash fields into transactions of bounded work, each for one record.
//
// Not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "base/level.h"
#include "base/limits.h"
#include "value/transaction_codec.h"

namespace ram::node {

class RemovalRecords {
 public:
  explicit RemovalRecords(size_t items_max = kExpiredPerRecordMax) : items_max_(items_max) {}

  // `items` is the most keys or fields that `removal` deletes.
  void add(const value::Operation& removal, size_t items = 1) {
    level_ = std::max(level_, value::encode(operations_, removal));
    ++count_;
    items_ += items;
    if (items_ >= items_max_ || operations_.size() >= kRecordBytesWanted) close();
  }
  bool has_full_record() const { return !transactions_.empty(); }

  std::vector<std::string> take() {
    if (count_ > 0) close();
    return std::exchange(transactions_, {});
  }

 private:
  void close() {
    transactions_.push_back(value::encode_transaction(0, {}, count_, operations_, level_));
    operations_.clear();
    count_ = items_ = 0;
    level_ = {};
  }

  const size_t items_max_;
  std::string operations_;
  size_t count_ = 0;
  size_t items_ = 0;
  Level level_{};
  std::vector<std::string> transactions_;
};

}  // namespace ram::node
