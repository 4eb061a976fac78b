#include "machine/key_order.h"

#include <algorithm>

#include "base/check.h"
#include "value/tables/ordered_tables.h"

namespace ram::machine {

std::optional<KeyOrder> KeyOrder::of(const store::Entry* entry) {
  if (entry == nullptr) return std::nullopt;
  return KeyOrder(entry->is_tree() ? entry->tree() : tree::Version{.order = tree::Order::kBytes});
}

std::optional<KeyOrder> KeyOrder::of(const store::Reading& reading, std::string_view table) {
  const store::Table* const orders = reading.table(value::kKeyOrdersTable);
  return of(orders == nullptr ? nullptr : reading.find(*orders, reading.store().key(table)));
}

std::pair<uint64_t, uint64_t> KeyOrder::ranks(const KeyBounds& bounds) const {
  if (keys_.empty()) return {0, 0};
  const uint64_t first = keys_.rank({.key = bounds.lower});
  const uint64_t end = bounds.upper ? keys_.rank({.key = *bounds.upper}) : keys_.count();
  return {first, std::max(first, end)};
}

uint64_t KeyOrder::count(const KeyBounds& bounds) const {
  const auto [first, end] = ranks(bounds);
  return end - first;
}

void KeyOrder::for_each(const KeyBounds& bounds, Direction direction,
                        FunctionRef<bool(std::string_view key)> each) const {
  const auto [first, end] = ranks(bounds);
  if (first == end) return;
  const bool is_forward = direction == Direction::kForward;
  tree::Cursor cursor = keys_.cursor_at(is_forward ? first : end - 1);
  for (uint64_t left = end - first; left > 0 && each(cursor.element().key); --left) {
    is_forward ? cursor.next() : cursor.previous();
  }
}

Revision KeyOrder::newest(const KeyBounds& bounds, Lookup lookup) const {
  Revision newest;
  for_each(bounds, Direction::kForward, [&](std::string_view key) {
    const store::Entry* const entry = lookup(key);
    RAM_CHECK(entry != nullptr);
    newest = std::max(newest, entry->revision());
    return true;
  });
  return newest;
}

bool KeyOrder::holds(const value::Condition& guard, Lookup lookup) const {
  KeyBounds bounds{.lower = guard.key};
  if (!guard.upper.empty()) bounds.upper = guard.upper;
  return count(bounds) == guard.count && newest(bounds, lookup) == guard.revision;
}

}  // namespace ram::machine
