// Ranges of ordered tables in a Moment, or in the Attempt that it is.
#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "api/attempt_inside.h"
#include "api/moment_access.h"
#include "api/moment_inside.h"
#include "machine/key_order.h"
#include "ram/attempt.h"
#include "ram/moment.h"
#include "ram/range_cursor.h"
#include "value/collections/collection_prefetch.h"
#include "value/collections/views.h"

namespace ram {
namespace {

// Rows are looked up in batches of this size, so that their cache misses overlap.
constexpr size_t kRowsAtOnce = 64;

Status table_is_not_ordered() {
  return Status::invalid(
      "the table is not ordered; declare it with Node::create_table() before its first write");
}

machine::KeyBounds bounds_of(const KeyRange& keys) {
  return {.lower = keys.lower(), .upper = keys.upper()};
}

void prefetch_collections(std::span<const RangeRow> rows) {
  value::CollectionPrefetch prefetch;
  for (const RangeRow& row : rows) prefetch.add_read(row.value, std::nullopt);
  prefetch.run();
}

// Whether a range of `table` fails. RangeCursor::status() would count as the program's question,
// and excuse its own unchecked ranges of that table.
bool lacks_order(const Moment& moment, std::string_view table) {
  return !machine::KeyOrder::of(*MomentAccess::inside(moment).reading, table);
}

Result<std::optional<RangeRow>> first_row_of(const Moment& moment, std::string_view table,
                                             KeyRange keys, Direction direction) {
  RangeCursor rows = moment.range(table, std::move(keys), {.direction = direction, .limit = 1});
  if (lacks_order(moment, table)) return table_is_not_ordered();
  return rows.begin() == rows.end() ? std::nullopt : std::optional(*rows.begin());
}

bool is_ordered_in(const auto& inside, std::string_view table) {
  if (inside.attempt != nullptr) return inside.attempt->is_ordered(table);
  return machine::KeyOrder::of(*inside.reading, table).has_value();
}

// Requires: `moment` is an Attempt.
const Attempt& as_attempt(const Moment& moment) {
  return static_cast<const Attempt&>(moment);  // NOLINT: only an Attempt sets Inside::attempt
}

}  // namespace

RangeCursor::RangeCursor(const Moment& moment, std::string_view table, KeyRange keys,
                         RangeOptions options)
    : moment_(&moment), table_(table), rest_(std::move(keys)), options_(options) {
  if (options.limit == 0 && !is_ordered_in(Moment::Inside::of(moment), table)) {
    status_ = table_is_not_ordered();
  }
  read_more();
}

void RangeCursor::note_hidden_keys() const {
  Attempt::Edits& edits = *as_attempt(*moment_).edits_;
  bool& hid_keys = edits.unordered_table(table_).hid_keys;
  hid_keys = hid_keys || edits.attempt.size(table_) != 0;
}

void RangeCursor::read_more() {
  rows_.clear();
  next_ = 0;
  if (options_.limit == 0) return;
  const Moment::Inside& inside = Moment::Inside::of(*moment_);
  // An attempt must not read ahead: it guards what it reads, and may still edit the later rows.
  const uint64_t wanted =
      inside.attempt != nullptr ? 1 : std::min<uint64_t>(options_.limit, kRowsAtOnce);
  rows_.reserve(wanted);
  if (inside.attempt != nullptr) {
    const auto add = [&](std::string_view key, const value::Cell& cell) {
      if (inside.is_hidden(table_, cell.end())) return true;
      rows_.push_back({key, options_.keys_only ? View() : value::Views::of(cell)});
      value::Views::keep_copies_in(rows_.back().value, inside.copies);
      return false;
    };
    if (!inside.attempt->range(table_, bounds_of(rest_), options_.direction, add)) {
      status_ = table_is_not_ordered();
      is_error_known_ = as_attempt(*moment_).edits_->unordered_table(table_).is_known;
    }
  } else if (const auto order = machine::KeyOrder::of(*inside.reading, table_)) {
    std::array<std::string_view, kRowsAtOnce> storage;
    size_t count = 0;
    const bool hides = inside.hides_expired_keys();
    order->for_each(bounds_of(rest_), options_.direction, [&](std::string_view key) {
      if (hides && inside.is_hidden(table_, inside.end(table_, key))) return true;
      storage[count++] = key;
      return count < wanted;
    });
    const std::span<const std::string_view> keys(storage.data(), count);
    if (!options_.keys_only) moment_->prefetch(table_, keys);
    for (const std::string_view key : keys) {
      rows_.push_back({key, options_.keys_only ? View() : moment_->find(table_, key)});
    }
    if (!options_.keys_only) prefetch_collections(rows_);
  } else {
    status_ = table_is_not_ordered();
  }
  options_.limit = rows_.size() < wanted ? 0 : options_.limit - wanted;
  if (options_.limit > 0) rest_.beyond(rows_.back().key, options_.direction);
}

bool Moment::is_ordered(std::string_view table) const {
  const Inside& inside = Inside::of(*this);
  if (is_ordered_in(inside, table)) return true;
  if (inside.attempt != nullptr) *as_attempt(*this).edits_->unordered_table(table).is_known = true;
  return false;
}

RangeCursor Moment::range(std::string_view table, KeyRange keys, RangeOptions options) const& {
  return {*this, table, std::move(keys), options};
}

Result<uint64_t> Moment::count(std::string_view table, const KeyRange& keys) const {
  const Inside& inside = Inside::of(*this);
  if (inside.attempt != nullptr) {
    if (const auto count = inside.attempt->count(table, bounds_of(keys))) return *count;
  } else if (const auto order = machine::KeyOrder::of(*inside.reading, table)) {
    return order->count(bounds_of(keys));
  }
  return table_is_not_ordered();
}

Result<std::optional<RangeRow>> Moment::first(std::string_view table) const {
  return first_row_of(*this, table, KeyRange(), Direction::kForward);
}
Result<std::optional<RangeRow>> Moment::last(std::string_view table) const {
  return first_row_of(*this, table, KeyRange(), Direction::kBackward);
}
Result<std::optional<RangeRow>> Moment::next(std::string_view table, std::string_view key) const {
  return first_row_of(*this, table, KeyRange().after(key), Direction::kForward);
}
Result<std::optional<RangeRow>> Moment::previous(std::string_view table,
                                                 std::string_view key) const {
  return first_row_of(*this, table, KeyRange().before(key), Direction::kBackward);
}

Result<uint64_t> Attempt::erase_range(std::string_view table, KeyRange keys, uint64_t limit) {
  RangeCursor rows = range(table, std::move(keys),
                           {.limit = std::min(limit, kErasedRowsMax + 1), .keys_only = true});
  if (lacks_order(*this, table)) return table_is_not_ordered();
  Batch erases;
  for (const RangeRow& row : rows) erases.erase(table, row.key);
  const uint64_t count = erases.edits();
  if (count > kErasedRowsMax) {
    return Status::invalid("the range has more than " + std::to_string(kErasedRowsMax) +
                           " rows, the most that one call erases; nothing was erased; pass a "
                           "limit, and repeat the call until it returns 0");
  }
  if (count == 0) return count;
  const Result<BatchResult> done = apply(std::move(erases));
  if (!done.ok()) return done.status();
  return count;
}

}  // namespace ram
