// What the handle of a collection needs to implement its calls. Each call is one function of the
// view or of the batch's answers, used by its blocking form and by its callback form.
//
// Thread-safe.
#pragma once

#include <string>
#include <utility>

#include "api/table_access.h"
#include "api/table_inside.h"
#include "ram/batch.h"
#include "ram/collection.h"

namespace ram {

// Fails with kInvalid unless `view` is absent or of the collection's kind.
Status check_kind(const Collection& collection, const View& view);

// `look` takes a `const View&` of the right kind, and returns a T.
template <class T, class Look>
Result<T> look_at(const Collection& collection, const Look& look) {
  const Moment moment = TableAccess::node(collection.table()).moment();
  const View view = moment.find(collection.table(), collection.key());
  if (Status status = check_kind(collection, view); !status.ok()) return status;
  return T(look(view));
}

template <class T, class Look>
Result<T> read_collection(const Collection& collection, ReadOptions options, const Look& look) {
  const std::string_view table = collection.table();
  const std::string_view key = collection.key();
  const auto& node = TableAccess::inside(collection.table());
  Status status = check_read(table, key);
  if (status.ok()) status = node.pass(node.passage(options.reads, table, key), options);
  if (!status.ok()) return status;
  return look_at<T>(collection, look);
}

// `look` may run after the call has returned, so it must own what it uses.
template <class T, class Look>
void read_collection(const Collection& collection, ReadOptions options, Look look,
                     Callback<Result<T>> callback) {
  const std::string_view table = collection.table();
  const std::string_view key = collection.key();
  const auto& node = TableAccess::inside(collection.table());
  if (!node.admits(callback)) return;
  if (Status status = check_read(table, key); !status.ok()) return callback(std::move(status));
  node.pass(
      node.passage(options.reads, table, key), options,
      [collection, look = std::move(look), callback = std::move(callback)](const Status& passed) {
        callback(passed.ok() ? look_at<T>(collection, look) : Result<T>(passed));
      });
}

// Commits `batch`, with the TTL and owner of `options` for the collection's key. Returns the answer
// of the batch's first edit. An outcome other than kApplied becomes kInvalid.
Result<Answer> commit_edit(const Collection& collection, Batch batch, WriteOptions options);
void commit_edit(const Collection& collection, Batch batch, WriteOptions options,
                 Callback<Result<Answer>> callback);

// `convert` takes that `Answer&&`, and returns a T.
template <class T, class Convert>
Result<T> edit_collection(const Collection& collection, Batch batch, WriteOptions options,
                          Convert convert) {
  Result<Answer> answer = commit_edit(collection, std::move(batch), options);
  if (!answer.ok()) return answer.status();
  return T(convert(*std::move(answer)));
}

template <class T, class Convert>
void edit_collection(const Collection& collection, Batch batch, WriteOptions options,
                     Convert convert, Callback<Result<T>> callback) {
  if (!TableAccess::inside(collection.table()).admits(callback)) return;
  commit_edit(collection, std::move(batch), options,
              [convert, callback = std::move(callback)](Result<Answer> answer) {
                if (!answer.ok()) return callback(answer.status());
                callback(T(convert(*std::move(answer))));
              });
}

}  // namespace ram
