// Ordered tables: their declaration, and the linearizable range calls of Table.
#include <memory>
#include <utility>

#include "api/table_access.h"
#include "api/table_inside.h"
#include "ram/attempt.h"
#include "ram/detail.h"
#include "ram/node.h"
#include "value/tables/ordered_tables.h"

namespace ram {
namespace {

// `look` takes a `const Moment&`, and returns a Result<T>.
template <class T, class Look>
Result<T> read_table(const Table& table, ReadOptions options, const Look& look) {
  const auto& node = TableAccess::inside(table);
  Status status = check_read(table, {});
  if (status.ok()) status = node.pass(node.passage_of_table(options.reads, table), options);
  if (!status.ok()) return status;
  return node.with_moment(look);
}

// `look` may run after the call has returned, so it must own what it uses.
template <class T, class Look>
void read_table(const Table& table, ReadOptions options, Look look, Callback<Result<T>> callback) {
  const auto& node = TableAccess::inside(table);
  if (!node.admits(callback)) return;
  if (Status status = check_read(table, {}); !status.ok()) return callback(std::move(status));
  node.pass(
      node.passage_of_table(options.reads, table), options,
      [table, look = std::move(look), callback = std::move(callback)](const Status& passed) {
        callback(passed.ok() ? TableAccess::inside(table).with_moment(look) : Result<T>(passed));
      });
}

auto copier_of_rows(std::string table, KeyRange keys, RangeOptions options) {
  return [table = std::move(table), keys = std::move(keys),
          options](const Moment& moment) -> Result<std::vector<RangeEntry>> {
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
  };
}

auto counter_of_rows(std::string table, KeyRange keys) {
  return [table = std::move(table), keys = std::move(keys)](const Moment& moment) {
    return moment.count(table, keys);
  };
}

Result<std::optional<RangeEntry>> first_entry_of(const Table& table, KeyRange keys,
                                                 Direction direction, ReadOptions options) {
  Result<std::vector<RangeEntry>> rows =
      table.range(std::move(keys), {.direction = direction, .limit = 1}, options);
  if (!rows.ok()) return rows.status();
  return rows->empty() ? std::nullopt : std::optional(std::move(rows->front()));
}

}  // namespace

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

Result<std::vector<RangeEntry>> Table::range(KeyRange keys, RangeOptions range,
                                             ReadOptions options) const {
  return read_table<std::vector<RangeEntry>>(*this, options,
                                             copier_of_rows(name_, std::move(keys), range));
}
void Table::range(KeyRange keys, RangeOptions range, ReadOptions options,
                  Callback<Result<std::vector<RangeEntry>>> callback) const {
  read_table(*this, options, copier_of_rows(name_, std::move(keys), range), std::move(callback));
}

Result<uint64_t> Table::count(KeyRange keys, ReadOptions options) const {
  return read_table<uint64_t>(*this, options, counter_of_rows(name_, std::move(keys)));
}
void Table::count(KeyRange keys, ReadOptions options, Callback<Result<uint64_t>> callback) const {
  read_table(*this, options, counter_of_rows(name_, std::move(keys)), std::move(callback));
}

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
