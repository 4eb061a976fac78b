// Table::update: an attempt (transact.cc) that changes one value.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "api/table_access.h"
#include "api/table_inside.h"
#include "ram/attempt.h"
#include "ram/detail_coroutines.h"

namespace ram {
namespace {

using Changes = std::function<std::string(std::string_view)>;

// The arguments and the result of one update. `Change` returns a string, or a Result of one.
template <class Change>
struct Update {
  std::string key;
  std::string absent;
  Change change;
  WriteOptions options;
  Status wrong;
  std::string value;

  // The Moment ends before the caller's code runs, however long that takes.
  template <class LetGo>
  void run(Attempt& attempt, const std::string& table, LetGo let_go) {
    const View found = attempt.find(table, key);
    wrong = check_kind(found, Kind::kString);
    if (!wrong.ok()) return;
    const std::string old(found.exists() ? found.string() : absent);
    let_go();
    Result<std::string> changed = change(old);
    wrong = changed.status();
    if (!wrong.ok()) return;
    value = *std::move(changed);
    wrong = check_size("value", value.size(), kValueBytesMax);
    if (!wrong.ok()) return;
    Batch put;
    if (!options.time_to_live) {
      put.put_keeping_end(table, key, value);
      if (options.owner != nullptr) put.own(table, key, *options.owner);
    } else {
      add_put(put, table, key, value, options);
    }
    wrong = attempt.apply(std::move(put)).status();
  }

  Result<std::string> result(const Result<uint64_t>& done) {
    if (!done.ok()) return done.status();
    if (!wrong.ok()) return wrong;
    return std::move(value);
  }
};

Status no_change() {
  return Status::invalid("the update function is empty; pass one");
}

}  // namespace

Result<std::string> Table::update(std::string_view key, std::string_view absent,
                                  const Changes& change, WriteOptions options) {
  if (Status refused = node_->inside_->may_block(); !refused.ok()) return refused;
  if (!change) return no_change();
  if (Status status = check_write(name_, key, {}, options); !status.ok()) return status;
  Update<Changes> update{std::string(key), std::string(absent), change, options, {}, {}};
  const Result<uint64_t> done = node_->transact(
      [&](Attempt& attempt) { update.run(attempt, name_, [&attempt] { attempt.let_go(); }); },
      {.timeout = options.timeout});
  return update.result(done);
}
void Table::update(std::string_view key, std::string_view absent, Changes change,
                   WriteOptions options, Callback<Result<std::string>> callback) {
  if (!node_->inside_->admits(callback)) return;
  if (!change) return callback(no_change());
  if (Status status = check_write(name_, key, {}, options); !status.ok()) {
    return callback(std::move(status));
  }
  const auto update = std::make_shared<Update<Changes>>(
      Update<Changes>{std::string(key), std::string(absent), std::move(change), options, {}, {}});
  node_->transact(
      [update, table = name_](Attempt& attempt) {
        update->run(attempt, table, [&attempt] { attempt.let_go(); });
      },
      {.timeout = options.timeout},
      [update, callback = std::move(callback)](const Result<uint64_t>& done) {
        callback(update->result(done));
      });
}

detail::Turn detail::Turn::of_update(const Table& table, std::string_view key, std::string absent,
                                     std::function<Result<std::string>(std::string_view)> change,
                                     const WriteOptions& options) {
  const Status checked = change ? check_write(table, key, {}, options) : no_change();
  if (!checked.ok()) return {table, [checked](Attempt&) { return Status(checked); }, {}};
  Update<decltype(change)> given{
      std::string(key), std::move(absent), std::move(change), options, {}, {}};
  auto program = [update = std::move(given), name = table.name()](Attempt& attempt) mutable {
    update.run(attempt, name, [&attempt] { TableAccess::NodeInside::let_go(attempt); });
    return update.wrong;
  };
  return {table, std::move(program), {.timeout = options.timeout}};
}

}  // namespace ram
