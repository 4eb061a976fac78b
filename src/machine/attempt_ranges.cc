// The part of Attempt (attempt.h) that reads ranges of ordered tables, and guards them.
#include <algorithm>
#include <iterator>

#include "base/limits.h"
#include "machine/attempt.h"

namespace ram::machine {
namespace {

// A guard with long bounds counts as a row for each so many bytes of them.
constexpr size_t kBoundBytesPerRow = 128;
// No key is in these bounds, and yet a guard can name them.
constexpr std::string_view kZeroByte{"\0", 1};
constexpr KeyBounds kNoKeys{.lower = kZeroByte, .upper = kZeroByte};

// The part of a map that is within `bounds`.
template <class Map>
auto part_of(Map& map, const KeyBounds& bounds) {
  const auto first = map.lower_bound(bounds.lower);
  if (!bounds.upper) return std::pair(first, map.end());
  return std::pair(first, *bounds.upper <= bounds.lower ? first : map.lower_bound(*bounds.upper));
}

}  // namespace

std::optional<KeyOrder> Attempt::order_of(std::string_view name) {
  std::optional<KeyOrder> order = KeyOrder::of(*reading_, name);
  if (!order) look_at(name);
  return order;
}

bool Attempt::is_ordered(std::string_view name) {
  const std::optional<KeyOrder> order = order_of(name);
  if (order) guard_range(name, *order, kNoKeys);
  return order.has_value();
}

std::optional<uint64_t> Attempt::count(std::string_view name, const KeyBounds& bounds) {
  const std::optional<KeyOrder> order = order_of(name);
  if (!order) return std::nullopt;
  Table& table = table_of(name);
  const bool has_stored = !is_cleared(table);
  guard_range(name, *order, has_stored ? bounds : kNoKeys);
  uint64_t count = has_stored ? order->count(bounds) : 0;
  for (auto [next, end] = part_of(table.items.sorted(), bounds); next != end; ++next) {
    const Item& item = next->second;
    if (is_void(table, item)) continue;
    if (item.cell.exists()) ++count;
    if (has_stored && item.base) --count;
  }
  return count;
}

bool Attempt::range(std::string_view name, const KeyBounds& bounds, Direction direction,
                    FunctionRef<bool(std::string_view key, const value::Cell& cell)> each) {
  const std::optional<KeyOrder> order = order_of(name);
  if (!order) return false;
  Table& table = table_of(name);
  const bool is_forward = direction == Direction::kForward;
  std::optional<std::string_view> stopped_at;
  const auto visit = [&](std::string_view key, const value::Cell& cell) {
    if (cell.exists() && !each(key, cell)) stopped_at = key;
  };
  // The attempt's own items take the place of stored rows. This visits those up to `key`, or all
  // that are left, and returns whether one of them was `key`.
  auto own = part_of(table.items.sorted(), bounds);
  const auto visit_own = [&](std::optional<std::string_view> key) {
    while (own.first != own.second && !stopped_at) {
      const auto& [its_key, item] = is_forward ? *own.first : *std::prev(own.second);
      if (key && (is_forward ? its_key > *key : its_key < *key)) break;
      is_forward ? ++own.first : --own.second;
      if (!is_void(table, item)) visit(its_key, item.cell);
      if (its_key == key) return true;
    }
    return false;
  };

  const KeyBounds stored = is_cleared(table) ? kNoKeys : bounds;
  order->for_each(stored, direction, [&](std::string_view key) {
    if (!visit_own(key) && !stopped_at) visit(key, cell_of(name, hashed(key)));
    return !stopped_at;
  });
  visit_own(std::nullopt);

  if (!stopped_at || is_cleared(table)) {
    guard_range(name, *order, stored);
  } else if (is_forward) {
    const std::string after = std::string(*stopped_at) + '\0';
    guard_range(name, *order, {.lower = bounds.lower, .upper = after});
  } else {
    guard_range(name, *order, {.lower = *stopped_at, .upper = bounds.upper});
  }
  return true;
}

void Attempt::guard_range(std::string_view name, const KeyOrder& order, KeyBounds bounds) {
  Table& table = table_of(name);
  if (table.is_read) return;
  if (bounds.upper && *bounds.upper <= bounds.lower) {
    if (!table.ranges.empty()) return;  // any guard says that the table is ordered
    bounds = kNoKeys;
  }
  // Bytes beyond these change no comparison with a key.
  RangeGuard guard{.lower = std::string(bounds.lower.substr(0, value::kBoundBytesMax)),
                   .upper = std::string(bounds.upper.value_or("").substr(0, value::kBoundBytesMax)),
                   .count = order.count(bounds)};
  RangeGuard* const last = table.ranges.empty() ? nullptr : &table.ranges.back();
  // A cursor reads a range row by row.
  const bool follows = last != nullptr && !last->upper.empty() && last->upper == guard.lower;
  const bool precedes = last != nullptr && !guard.upper.empty() && guard.upper == last->lower;
  const size_t bound_rows = (guard.lower.size() + guard.upper.size()) / kBoundBytesPerRow;
  const uint64_t rows =
      follows || precedes ? guard.count : std::max<uint64_t>(guard.count, 1) + bound_rows;
  if (guarded_rows_ + rows > value::kGuardedRowsMax) {
    look_at(name);
    return;
  }
  guarded_rows_ += rows;
  const store::Table* const stored = reading_->table(name);
  guard.newest = order.newest(bounds, [&](std::string_view key) {
    return reading_->find(*stored, reading_->store().key(key));
  });
  if (!follows && !precedes) return table.ranges.push_back(std::move(guard));
  if (follows) {
    last->upper = std::move(guard.upper);
  } else {
    last->lower = std::move(guard.lower);
  }
  last->count += guard.count;
  last->newest = std::max(last->newest, guard.newest);
}

}  // namespace ram::machine
