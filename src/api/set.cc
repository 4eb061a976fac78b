#include "ram/set.h"

#include <algorithm>
#include <random>

#include "api/collection_access.h"
#include "api/detail.h"
#include "base/random.h"
#include "value/arguments.h"
#include "value/collections/set.h"

namespace ram {
namespace {
namespace set_calls {

// `Text` owns the member if the read may outlive its call.
template <class Text>
auto has(Text member) {
  return [member = std::move(member)](const View& set) { return set.find(member).has_value(); };
}

std::vector<std::string> copy_members(const View& set) {
  std::vector<std::string> members;
  members.reserve(set.size());
  set.for_each([&members](const Element& member) {
    members.emplace_back(member.key);
    return true;
  });
  return members;
}

bool is_one(const Answer& answer) {
  return answer.number == 1;
}

std::optional<std::string> only_member(const Answer& list) {
  std::vector<Answer> members = elements_of(list);
  return members.empty() ? std::nullopt : std::move(members.front().value);
}

// A batch with one edit of `set`.
template <class... Parameters, class... Arguments>
Batch batch_of(const Set& set, Batch& (SetEdits::*edit)(Parameters...), Arguments... arguments) {
  Batch batch;
  (batch.set(set.table(), set.key()).*edit)(arguments...);
  return batch;
}

}  // namespace set_calls
}  // namespace

// ---- edits ----

SetEdits Batch::set(std::string_view table, std::string_view key) {
  return {*this, table, key};
}

Batch& SetEdits::add(std::string_view member) {
  return Detail::add(batch_, value::ArgumentWriter().add(member).in(
                                 {.kind = value::kSetAdd, .table = table_, .key = key_}));
}

Batch& SetEdits::add_all(const std::vector<std::string_view>& members) {
  return Detail::add(batch_, value::ArgumentWriter(members).in(
                                 {.kind = value::kSetAdd, .table = table_, .key = key_}));
}

Batch& SetEdits::erase(std::string_view member) {
  return Detail::add(batch_, value::ArgumentWriter().add(member).in(
                                 {.kind = value::kSetErase, .table = table_, .key = key_}));
}

Batch& SetEdits::pop(uint64_t count) {
  thread_local Random random(std::random_device{}());  // tidy: chance: the log carries the seed
  return Detail::add(batch_, {.kind = value::kSetPop,
                              .table = table_,
                              .key = key_,
                              .delta = static_cast<int64_t>(std::min<uint64_t>(count, INT64_MAX)),
                              .second = static_cast<int64_t>(random.next())});
}

// ---- the handle ----

Set Table::set(std::string_view key) const {
  return {node_->table(name_), key};
}

Result<bool> Set::contains(std::string_view member, ReadOptions options) const {
  return read_collection<bool>(*this, options, set_calls::has(member));
}
void Set::contains(std::string_view member, ReadOptions options,
                   Callback<Result<bool>> callback) const {
  read_collection<bool>(*this, options, set_calls::has(std::string(member)), std::move(callback));
}

Result<std::vector<std::string>> Set::members(ReadOptions options) const {
  return read_collection<std::vector<std::string>>(*this, options, set_calls::copy_members);
}

Result<bool> Set::add(std::string_view member, WriteOptions options) {
  return edit_collection<bool>(*this, set_calls::batch_of(*this, &SetEdits::add, member), options,
                               set_calls::is_one);
}
void Set::add(std::string_view member, WriteOptions options, Callback<Result<bool>> callback) {
  edit_collection<bool>(*this, set_calls::batch_of(*this, &SetEdits::add, member), options,
                        set_calls::is_one, std::move(callback));
}

Result<bool> Set::erase(std::string_view member, WriteOptions options) {
  return edit_collection<bool>(*this, set_calls::batch_of(*this, &SetEdits::erase, member), options,
                               set_calls::is_one);
}
void Set::erase(std::string_view member, WriteOptions options, Callback<Result<bool>> callback) {
  edit_collection<bool>(*this, set_calls::batch_of(*this, &SetEdits::erase, member), options,
                        set_calls::is_one, std::move(callback));
}

Result<std::optional<std::string>> Set::pop(WriteOptions options) {
  return edit_collection<std::optional<std::string>>(
      *this, set_calls::batch_of(*this, &SetEdits::pop, 1U), options, set_calls::only_member);
}
void Set::pop(WriteOptions options, Callback<Result<std::optional<std::string>>> callback) {
  edit_collection<std::optional<std::string>>(*this, set_calls::batch_of(*this, &SetEdits::pop, 1U),
                                              options, set_calls::only_member, std::move(callback));
}

}  // namespace ram
