#include "ram/collection.h"

#include <string>
#include <utility>

#include "api/collection_access.h"

namespace ram {
namespace {

uint64_t elements_in(const View& view) {
  return view.size();
}

Status add_options(const Collection& collection, const WriteOptions& options, Batch& batch) {
  const std::string_view table = collection.table();
  if (Status status = check_write(table, collection.key(), {}, options); !status.ok()) {
    return status;
  }
  if (options.time_to_live) batch.expire(table, collection.key(), *options.time_to_live);
  if (options.owner != nullptr) batch.own(table, collection.key(), *options.owner);
  return {};
}

Result<Answer> first_answer(Kind kind, Result<BatchResult>&& done) {
  if (!done.ok()) return done.status();
  const std::string name(kind_name(kind));
  switch (done->outcome) {
    case Outcome::kApplied:
      return std::move(done->answers.at(0));
    case Outcome::kWrongKind:
      return Status::invalid("the key holds another kind of value than a " + name +
                             "; not applied");
    case Outcome::kNotANumber:
      return Status::invalid("the value or the result is not a number; not applied");
    case Outcome::kOverflow:
      return Status::invalid("the result would overflow; not applied");
    case Outcome::kNoKey:
      return Status::invalid("the " + name + " does not exist; not applied");
    case Outcome::kOutOfRange:
      return Status::invalid("the position is outside the " + name + "; not applied");
    case Outcome::kConditionFailed:
    case Outcome::kNoGroup:
    case Outcome::kExists:
      break;
  }
  return Status::invalid("the edit does not fit the state of the " + name + "; not applied");
}

}  // namespace

Status check_kind(const Collection& collection, const View& view) {
  return check_kind(view, collection.kind());
}

Status await_readable(const Collection& collection, ReadOptions options, OneField field) {
  const std::string_view table = collection.table();
  const std::string_view key = collection.key();
  const auto& node = TableAccess::inside(collection.table());
  if (Status status = check_read(table, key); !status.ok()) return status;
  if (collection.kind() != Kind::kHash || !node.runtime->slot().is_expiry_near()) {
    return node.pass(node.passage(options.reads, table, key), options);
  }
  return node.pass_hash({std::string(table), std::string(key), std::optional<std::string>(field),
                         options, node.runtime->now()});
}

void await_readable(const Collection& collection, ReadOptions options, OneField field,
                    node::FenceDone done) {
  const std::string_view table = collection.table();
  const std::string_view key = collection.key();
  const auto& node = TableAccess::inside(collection.table());
  if (const Status status = check_read(table, key); !status.ok()) return done(status);
  if (collection.kind() != Kind::kHash || !node.runtime->slot().is_expiry_near()) {
    return node.pass(node.passage(options.reads, table, key), options, std::move(done));
  }
  node.pass_hash({std::string(table), std::string(key), std::optional<std::string>(field), options,
                  node.runtime->now()},
                 std::move(done));
}

Result<Answer> commit_edit(const Collection& collection, Batch batch, WriteOptions options) {
  if (Status status = add_options(collection, options, batch); !status.ok()) return status;
  Node& node = TableAccess::node(collection.table());
  return first_answer(collection.kind(),
                      node.commit(std::move(batch), {.timeout = options.timeout}));
}

void commit_edit(const Collection& collection, Batch batch, WriteOptions options,
                 Callback<Result<Answer>> callback) {
  if (Status status = add_options(collection, options, batch); !status.ok()) {
    return callback(std::move(status));
  }
  TableAccess::node(collection.table())
      .commit(std::move(batch), {.timeout = options.timeout},
              [kind = collection.kind(), callback = std::move(callback)](Result<BatchResult> done) {
                callback(first_answer(kind, std::move(done)));
              });
}

Result<uint64_t> Collection::size(ReadOptions options) const {
  return read_collection<uint64_t>(*this, options, elements_in);
}
void Collection::size(ReadOptions options, Callback<Result<uint64_t>> callback) const {
  read_collection(*this, options, elements_in, std::move(callback));
}

Status Collection::read(const Fallible<const View&>& look, ReadOptions options) const {
  if (!look.function) return Status::invalid("the function is empty; pass one");
  Status returned;
  const auto call = [&](const View& view) {
    // A copy would lose the changes that the function makes to its own state.
    if (const auto variable = look.variable.lock()) {
      (*variable)(view);
    } else {
      returned = look.function(view);
    }
    return true;
  };
  const Result<bool> done = read_collection<bool>(*this, options, call);
  return done.ok() ? returned : done.status();
}

}  // namespace ram
