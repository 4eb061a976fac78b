// TTLs of keys: Table::expire, persist and time_to_live.

#include <algorithm>
#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include "api/batch_access.h"
#include "api/table_inside.h"

namespace ram {
namespace {

using Time = std::optional<std::chrono::nanoseconds>;

// With this condition, the result says whether the key exists, not whether it had a TTL.
Batch persist_batch(std::string_view table, std::string_view key) {
  Batch batch;
  batch.if_present(table, key).persist(table, key);
  return batch;
}

Batch expire_batch(std::string_view table, std::string_view key, Until end) {
  if (is_for_ever(end)) return persist_batch(table, key);
  Batch batch;
  batch.if_present(table, key).expire(table, key, end);
  return batch;
}

Result<Time> time_left(const Moment& moment, std::string_view table, std::string_view key) {
  if (const std::optional<Ending> ending = moment.ending(table, key)) {
    return Time(std::min(ending->left, std::chrono::floor<std::chrono::milliseconds>(kForever)));
  }
  return moment.peek(table, key).exists() ? Time(kForever) : Time();
}

}  // namespace

Result<bool> Table::expire(std::string_view key, Until end, WriteOptions options) {
  return was_applied(node_->commit(expire_batch(name_, key, end), options));
}
void Table::expire(std::string_view key, Until end, WriteOptions options,
                   Callback<Result<bool>> callback) {
  if (!node_->inside_->admits(callback)) return;
  node_->commit(expire_batch(name_, key, end), options, then(was_applied, std::move(callback)));
}

Result<bool> Table::persist(std::string_view key, WriteOptions options) {
  return was_applied(node_->commit(persist_batch(name_, key), options));
}
void Table::persist(std::string_view key, WriteOptions options, Callback<Result<bool>> callback) {
  if (!node_->inside_->admits(callback)) return;
  node_->commit(persist_batch(name_, key), options, then(was_applied, std::move(callback)));
}

Result<Time> Table::time_to_live(std::string_view key, ReadOptions options) const {
  return read(*node_->inside_, name_, key, options, time_left);
}
void Table::time_to_live(std::string_view key, ReadOptions options,
                         Callback<Result<Time>> callback) const {
  if (!node_->inside_->admits(callback)) return;
  read(*node_->inside_, name_, key, options, time_left, std::move(callback));
}

}  // namespace ram
