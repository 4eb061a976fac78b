// What the handle of a collection needs to implement its calls. Each call is one function of the
// view or of the batch's answers, used by its blocking form and by its callback form.
//
// Thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "api/table_access.h"
#include "api/table_inside.h"
#include "ram/batch.h"
#include "ram/collection.h"

namespace ram {

// Fails with kInvalid unless `view` is absent or of the collection's kind.
Status check_kind(const Collection& collection, const View& view);

// These wait until this node may answer a read of the collection, or of one `field` of a hash.
using OneField = std::optional<std::string_view>;
Status await_readable(const Collection& collection, ReadOptions options, OneField field);
void await_readable(const Collection& collection, ReadOptions options, OneField field,
                    node::FenceDone done);

// `look` takes a `const View&` of the right kind, and perhaps its Moment, and returns a T.
template <class T, class Look>
Result<T> look_at(const Collection& collection, const Look& look) {
  const Moment moment = TableAccess::node(collection.table()).moment();
  // As in Node::Inside::with_moment().
  if (const auto& node = TableAccess::inside(collection.table()); node.home.is_elsewhere()) {
    return node.is_here();
  }
  const View view = moment.find(collection.table(), collection.key());
  if (Status status = check_kind(collection, view); !status.ok()) return status;
  if constexpr (std::is_invocable_v<Look, View>) {
    return T(look(view));
  } else {
    return T(look(view, moment));
  }
}

template <class T, class Look>
Result<T> read_collection(const Collection& collection, ReadOptions options, const Look& look,
                          OneField field = {}) {
  if (Status status = await_readable(collection, options, field); !status.ok()) return status;
  return look_at<T>(collection, look);
}

// `look` may run after the call has returned, so it must own what it uses.
template <class T, class Look>
void read_collection(const Collection& collection, ReadOptions options, Look look,
                     Callback<Result<T>> callback, OneField field = {}) {
  if (!TableAccess::inside(collection.table()).admits(callback)) return;
  await_readable(
      collection, options, field,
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
