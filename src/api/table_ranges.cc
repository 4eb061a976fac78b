// Ordered tables: their declaration, and the linearizable range calls of Table.
#include <chrono>
#include <memory>
#include <utility>

#include "api/detail.h"
#include "api/table_access.h"
#include "api/table_inside.h"
#include "ram/attempt.h"
#include "ram/detail_coroutines.h"
#include "ram/node.h"
#include "value/tables/ordered_tables.h"

namespace ram {
namespace {

constexpr Duration kPauseMin = std::chrono::microseconds(10);

// Reads the range at a Moment that has passed the read barrier.
template <class T>
using Look = Result<T> (*)(const Moment& moment, std::string_view table, const KeyRange& keys,
                           RangeOptions rows);

template <class T>
Result<T> read_range(const Table& table, const KeyRange& keys, RangeOptions rows,
                     ReadOptions options, Look<T> look) {
  const auto& node = TableAccess::inside(table);
  if (Status status = check_read(table, {}); !status.ok()) return status;
  // A thread that reads ranges without a pause waits for all writes to the table. Otherwise it
  // would never sleep, and would take the cores from the threads that commit those writes.
  thread_local Instant rested_at;
  const auto passage = node.runtime->now() < rested_at
                           ? node.passage_of_table(options.reads, table)
                           : node.passage_of_range(options.reads, table, keys, rows);
  if (Status status = node.pass(passage, options); !status.ok()) return status;
  Result<T> found =
      node.with_moment([&](const Moment& moment) { return look(moment, table, keys, rows); });
  rested_at = node.runtime->now() + kPauseMin;
  return found;
}

template <class T>
void read_range(const Table& table, const KeyRange& keys, RangeOptions rows, ReadOptions options,
                Look<T> look, Callback<Result<T>> callback) {
  if (!TableAccess::inside(table).admits(callback)) return;
  detail::await_range(
      table, keys, rows, options,
      [table, keys, rows, look, callback = std::move(callback)](const Status& passed) {
        const auto read = [&](const Moment& moment) { return look(moment, table, keys, rows); };
        callback(passed.ok() ? TableAccess::inside(table).with_moment(read) : Result<T>(passed));
      });
}

Result<std::vector<RangeEntry>> copy_rows(const Moment& moment, std::string_view table,
                                          const KeyRange& keys, RangeOptions options) {
  RangeCursor rows = moment.range(table, keys, options);
  if (!rows.status().ok()) return rows.status();
  std::vector<RangeEntry> entries;
  for (const RangeRow& row : rows) {
    RangeEntry& entry = entries.emplace_back();
    entry.key = row.key;
    entry.revision = row.value.revision();
    if (row.value.exists() && row.value.kind() == Kind::kString) {
      row.value.append_to(entry.value.emplace());
    }
  }
  return entries;
}

Result<uint64_t> count_rows(const Moment& moment, std::string_view table, const KeyRange& keys,
                            RangeOptions /*rows*/) {
  return moment.count(table, keys);
}

Result<std::optional<RangeEntry>> first_entry_of(const Table& table, KeyRange keys,
                                                 Direction direction, ReadOptions options) {
  Result<std::vector<RangeEntry>> rows =
      table.range(std::move(keys), {.direction = direction, .limit = 1}, options);
  if (!rows.ok()) return rows.status();
  return rows->empty() ? std::nullopt : std::optional(std::move(rows->front()));
}

}  // namespace

void detail::await_range(const Table& table, const KeyRange& keys, RangeOptions rows,
                         ReadOptions options, Callback<Status> callback) {
  const auto& node = TableAccess::inside(table);
  if (!node.admits(callback)) return;
  if (Status status = check_read(table, {}); !status.ok()) return callback(std::move(status));
  node.pass(node.passage_of_range(options.reads, table, keys, rows), options,
            [callback = std::move(callback)](const Status& passed) { callback(passed); });
}

Result<Table> Node::create_table(std::string_view name, TableOptions table, WriteOptions options) {
  if (Status status = check_read(name, {}); !status.ok()) return status;
  if (!table.ordered) return this->table(name);
  Batch batch;
  Detail::add(batch, {.kind = value::kCreateOrdered, .table = name});
  const Result<BatchResult> done = commit(std::move(batch), options);
  if (!done.ok()) return done.status();
  if (done->outcome == Outcome::kApplied) return this->table(name);
  return Status::invalid(
      "the table has keys and is not ordered; not applied; declare it before its first write, or "
      "copy its keys into a new ordered table");
}

Status Node::drop_table(std::string_view name, WriteOptions options) {
  if (Status status = check_read(name, {}); !status.ok()) return status;
  Batch batch;
  Detail::add(batch, {.kind = value::kDropTable, .table = name});
  return commit(std::move(batch), options).status();
}

// NOLINTBEGIN(performance-unnecessary-value-param): these signatures are released
Result<std::vector<RangeEntry>> Table::range(KeyRange keys, RangeOptions range,
                                             ReadOptions options) const {
  return read_range(*this, keys, range, options, copy_rows);
}
void Table::range(KeyRange keys, RangeOptions range, ReadOptions options,
                  Callback<Result<std::vector<RangeEntry>>> callback) const {
  read_range(*this, keys, range, options, copy_rows, std::move(callback));
}

Result<uint64_t> Table::count(KeyRange keys, ReadOptions options) const {
  return read_range(*this, keys, {}, options, count_rows);
}
void Table::count(KeyRange keys, ReadOptions options, Callback<Result<uint64_t>> callback) const {
  read_range(*this, keys, {}, options, count_rows, std::move(callback));
}
// NOLINTEND(performance-unnecessary-value-param)

Result<std::optional<RangeEntry>> Table::first(ReadOptions options) const {
  return first_entry_of(*this, KeyRange(), Direction::kForward, options);
}
Result<std::optional<RangeEntry>> Table::last(ReadOptions options) const {
  return first_entry_of(*this, KeyRange(), Direction::kBackward, options);
}
Result<std::optional<RangeEntry>> Table::next(std::string_view key, ReadOptions options) const {
  return first_entry_of(*this, KeyRange().after(key), Direction::kForward, options);
}
Result<std::optional<RangeEntry>> Table::previous(std::string_view key, ReadOptions options) const {
  return first_entry_of(*this, KeyRange().before(key), Direction::kBackward, options);
}

Result<uint64_t> Table::erase_range(const KeyRange& keys, uint64_t limit, WriteOptions options) {
  if (Status status = check_read(name_, {}); !status.ok()) return status;
  Result<uint64_t> erased = uint64_t{0};
  const Result<uint64_t> done = node_->transact(
      [&](Attempt& attempt) { erased = attempt.erase_range(name_, keys, limit); }, options);
  return done.ok() ? erased : done;
}

void Table::erase_range(KeyRange keys, uint64_t limit, WriteOptions options,
                        Callback<Result<uint64_t>> callback) {
  if (!TableAccess::inside(*this).admits(callback)) return;
  if (Status status = check_read(name_, {}); !status.ok()) return callback(std::move(status));
  // Shared by the attempts and the completion callback.
  const auto erased = std::make_shared<Result<uint64_t>>(uint64_t{0});
  node_->transact([erased, name = name_, keys = std::move(keys),
                   limit](Attempt& attempt) { *erased = attempt.erase_range(name, keys, limit); },
                  options,
                  [erased, callback = std::move(callback)](const Result<uint64_t>& done) {
                    callback(done.ok() ? *erased : done);
                  });
}

}  // namespace ram
