// Reads the keys of an ordered table in order, and checks range guards
// (docs/internals/ordered-tables.md).
//
// A KeyOrder is a value, and is valid as long as the entry that it was made from. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "base/function_ref.h"
#include "base/ids.h"
#include "ram/view.h"
#include "store/reading.h"
#include "tree/version.h"
#include "value/operation.h"

namespace ram::machine {

// The keys with lower <= key < upper. Without `upper` there is no end.
struct KeyBounds {
  std::string_view lower = {};
  std::optional<std::string_view> upper = {};

  bool contains(std::string_view key) const { return key >= lower && (!upper || key < *upper); }
};

class KeyOrder {
 public:
  // The entry of a key of the table, in the same state as the order.
  using Lookup = FunctionRef<const store::Entry*(std::string_view key)>;

  // `entry` is from value::kKeyOrdersTable. Returns nullopt if the table is not ordered.
  static std::optional<KeyOrder> of(const store::Entry* entry);
  static std::optional<KeyOrder> of(const store::Reading& reading, std::string_view table);

  // O(log n).
  uint64_t count(const KeyBounds& bounds) const;
  // Visits keys until `each` returns false. O(log n) to start, then O(1) for each key.
  void for_each(const KeyBounds& bounds, Direction direction,
                FunctionRef<bool(std::string_view key)> each) const;

  // The highest revision of the keys in `bounds`; none if there are none. A lookup for each key.
  Revision newest(const KeyBounds& bounds, Lookup lookup) const;
  // Whether a condition of the kind kRangeIs holds. It looks up at most `guard.count` keys.
  bool holds(const value::Condition& guard, Lookup lookup) const;

 private:
  explicit KeyOrder(const tree::Version& keys) : keys_(keys) {}

  // The rank of the first key in `bounds`, and that after the last.
  std::pair<uint64_t, uint64_t> ranks(const KeyBounds& bounds) const;

  tree::Version keys_;
};

}  // namespace ram::machine
