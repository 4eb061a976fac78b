#include "ram/hash.h"

#include <algorithm>
#include <utility>

#include "api/batch_access.h"
#include "api/collection_access.h"
#include "api/detail.h"
#include "value/arguments.h"
#include "value/collections/field_ttl.h"
#include "value/collections/hash.h"

namespace ram {

// ---- HashEdits ----

HashEdits Batch::hash(std::string_view table, std::string_view key) {
  return {*this, table, key};
}

Batch& HashEdits::set(std::string_view field, std::string_view value) {
  const Field one(field, value);
  return set_all({&one, 1});
}

Batch& HashEdits::set_all(std::span<const Field> fields) {
  value::ArgumentWriter arguments;
  for (const auto& [field, value] : fields) arguments.add(field).add(value);
  return Detail::add(batch_, arguments.in({.kind = value::kHashSet, .table = table_, .key = key_}));
}

Batch& HashEdits::insert(std::string_view field, std::string_view value) {
  value::ArgumentWriter arguments;
  arguments.add(field).add(value);
  return Detail::add(batch_, arguments.in({.kind = value::kHashSet,
                                           .flags = value::kHashSetIfAbsent,
                                           .table = table_,
                                           .key = key_}));
}

Batch& HashEdits::add(std::string_view field, int64_t delta) {
  return Detail::add(batch_,
                     value::ArgumentWriter().add(field).in(
                         {.kind = value::kHashAdd, .table = table_, .key = key_, .delta = delta}));
}

Batch& HashEdits::erase(std::string_view field) {
  return erase_all({&field, 1});
}

Batch& HashEdits::erase_all(std::span<const std::string_view> fields) {
  return Detail::add(batch_, value::ArgumentWriter(fields).in(
                                 {.kind = value::kHashErase, .table = table_, .key = key_}));
}

Batch& HashEdits::take(std::span<const std::string_view> fields) {
  return Detail::add(batch_, value::ArgumentWriter(fields).in(
                                 {.kind = value::kHashTake, .table = table_, .key = key_}));
}

Batch& HashEdits::set_expiring(std::string_view field, std::string_view value, Until end) {
  if (is_for_ever(end)) return set(field, value);
  const value::Operation edit{.kind = value::kHashSetUntil,
                              .table = table_,
                              .key = key_,
                              .until = BatchAccess::logged(end)};
  return Detail::add(batch_, value::ArgumentWriter().add(field).add(value).in(edit));
}

Batch& HashEdits::expire(std::string_view field, Until end, EndRule rule) {
  value::Operation edit{.kind = value::kSetFieldTtls, .table = table_, .key = key_};
  if (is_for_ever(end)) {
    const bool removes =
        rule == EndRule::kAlways || rule == EndRule::kIfSome || rule == EndRule::kIfLater;
    edit.flags = removes ? value::kRemovesFieldTtls : value::kKeepsFieldTtls;
  } else {
    edit.second = static_cast<int64_t>(BatchAccess::logged(rule));
    edit.until = BatchAccess::logged(end);
  }
  return Detail::add(batch_, value::ArgumentWriter().add(field).in(edit));
}

Batch& HashEdits::persist(std::string_view field) {
  return expire(field, kForever);
}

// ---- Hash ----

namespace {
namespace hash_handle {

using Value = std::optional<std::string>;

// `Name` is a std::string for the callback forms.
template <class Name>
auto value_of(Name field) {
  return [field = std::move(field)](const View& hash) {
    const std::optional<Element> found = hash.find(field);
    return found ? Value(found->value) : std::nullopt;
  };
}

template <class Name>
auto has(Name field) {
  return [field = std::move(field)](const View& hash) { return hash.find(field).has_value(); };
}

using TimeLeft = std::optional<std::chrono::nanoseconds>;

template <class Name>
auto time_left_of(Name field) {
  return [field = std::move(field)](const View& hash, const Moment& moment) -> TimeLeft {
    using Ms = std::chrono::milliseconds;
    const std::optional<value::HashField> found = value::find_field(hash, field);
    if (!found) return std::nullopt;
    if (!found->end) return kForever;
    const Ms left(static_cast<int64_t>(found->end->at) - Detail::cluster_time_ms(moment));
    return std::clamp(left, Ms(1), std::chrono::floor<Ms>(kForever));
  };
}

// A batch with the one edit that `add` makes.
template <class Add, class... Arguments>
Batch batch_of(const Hash& hash, Add add, Arguments... arguments) {
  Batch batch;
  (batch.hash(hash.table(), hash.key()).*add)(arguments...);
  return batch;
}

int64_t number(const Answer& answer) {
  return answer.number;
}
uint64_t count(const Answer& answer) {
  return static_cast<uint64_t>(answer.number);
}
bool any(const Answer& answer) {
  return answer.number != 0;
}
bool first_exists(const Answer& list) {
  return elements_of(list).at(0).number != value::kFieldIsAbsent;
}
Value first_value(const Answer& list) {
  return elements_of(list).at(0).value;
}

}  // namespace hash_handle
}  // namespace

Hash Table::hash(std::string_view key) const {
  return {node_->table(name_), key};
}

Result<std::optional<std::string>> Hash::get(std::string_view field, ReadOptions options) const {
  return read_collection<hash_handle::Value>(*this, options, hash_handle::value_of(field), field);
}
void Hash::get(std::string_view field, ReadOptions options,
               Callback<Result<std::optional<std::string>>> callback) const {
  read_collection(*this, options, hash_handle::value_of(std::string(field)), std::move(callback),
                  field);
}

Result<bool> Hash::contains(std::string_view field, ReadOptions options) const {
  return read_collection<bool>(*this, options, hash_handle::has(field), field);
}
void Hash::contains(std::string_view field, ReadOptions options,
                    Callback<Result<bool>> callback) const {
  read_collection(*this, options, hash_handle::has(std::string(field)), std::move(callback), field);
}

Result<Hash::Fields> Hash::get_all(ReadOptions options) const {
  return read_collection<Fields>(*this, options, [](const View& hash) {
    Fields fields;
    hash.for_each([&fields](const Element& field) {
      fields.emplace(field.key, field.value);
      return true;
    });
    return fields;
  });
}

Result<bool> Hash::set(std::string_view field, std::string_view value, WriteOptions options) {
  return edit_collection<bool>(*this, hash_handle::batch_of(*this, &HashEdits::set, field, value),
                               options, hash_handle::any);
}
void Hash::set(std::string_view field, std::string_view value, WriteOptions options,
               Callback<Result<bool>> callback) {
  edit_collection(*this, hash_handle::batch_of(*this, &HashEdits::set, field, value), options,
                  hash_handle::any, std::move(callback));
}

Result<uint64_t> Hash::set_all(std::span<const Field> fields, WriteOptions options) {
  return edit_collection<uint64_t>(*this, hash_handle::batch_of(*this, &HashEdits::set_all, fields),
                                   options, hash_handle::count);
}
void Hash::set_all(std::span<const Field> fields, WriteOptions options,
                   Callback<Result<uint64_t>> callback) {
  edit_collection(*this, hash_handle::batch_of(*this, &HashEdits::set_all, fields), options,
                  hash_handle::count, std::move(callback));
}

Result<bool> Hash::insert(std::string_view field, std::string_view value, WriteOptions options) {
  return edit_collection<bool>(*this,
                               hash_handle::batch_of(*this, &HashEdits::insert, field, value),
                               options, hash_handle::any);
}
void Hash::insert(std::string_view field, std::string_view value, WriteOptions options,
                  Callback<Result<bool>> callback) {
  edit_collection(*this, hash_handle::batch_of(*this, &HashEdits::insert, field, value), options,
                  hash_handle::any, std::move(callback));
}

Result<int64_t> Hash::add(std::string_view field, int64_t delta, WriteOptions options) {
  return edit_collection<int64_t>(*this,
                                  hash_handle::batch_of(*this, &HashEdits::add, field, delta),
                                  options, hash_handle::number);
}
void Hash::add(std::string_view field, int64_t delta, WriteOptions options,
               Callback<Result<int64_t>> callback) {
  edit_collection(*this, hash_handle::batch_of(*this, &HashEdits::add, field, delta), options,
                  hash_handle::number, std::move(callback));
}

Result<bool> Hash::erase(std::string_view field, WriteOptions options) {
  return edit_collection<bool>(*this, hash_handle::batch_of(*this, &HashEdits::erase, field),
                               options, hash_handle::any);
}
void Hash::erase(std::string_view field, WriteOptions options, Callback<Result<bool>> callback) {
  edit_collection(*this, hash_handle::batch_of(*this, &HashEdits::erase, field), options,
                  hash_handle::any, std::move(callback));
}

Result<std::optional<std::string>> Hash::take(std::string_view field, WriteOptions options) {
  return edit_collection<hash_handle::Value>(
      *this, hash_handle::batch_of(*this, &HashEdits::take, std::span(&field, 1)), options,
      hash_handle::first_value);
}
void Hash::take(std::string_view field, WriteOptions options,
                Callback<Result<std::optional<std::string>>> callback) {
  edit_collection(*this, hash_handle::batch_of(*this, &HashEdits::take, std::span(&field, 1)),
                  options, hash_handle::first_value, std::move(callback));
}

Result<bool> Hash::set_expiring(std::string_view field, std::string_view value, Until end,
                                WriteOptions options) {
  return edit_collection<bool>(
      *this, hash_handle::batch_of(*this, &HashEdits::set_expiring, field, value, end), options,
      hash_handle::any);
}
void Hash::set_expiring(std::string_view field, std::string_view value, Until end,
                        WriteOptions options, Callback<Result<bool>> callback) {
  edit_collection(*this, hash_handle::batch_of(*this, &HashEdits::set_expiring, field, value, end),
                  options, hash_handle::any, std::move(callback));
}

Result<bool> Hash::expire(std::string_view field, Until end, WriteOptions options) {
  return edit_collection<bool>(
      *this, hash_handle::batch_of(*this, &HashEdits::expire, field, end, EndRule::kAlways),
      options, hash_handle::first_exists);
}
void Hash::expire(std::string_view field, Until end, WriteOptions options,
                  Callback<Result<bool>> callback) {
  edit_collection(*this,
                  hash_handle::batch_of(*this, &HashEdits::expire, field, end, EndRule::kAlways),
                  options, hash_handle::first_exists, std::move(callback));
}

Result<bool> Hash::persist(std::string_view field, WriteOptions options) {
  return edit_collection<bool>(*this, hash_handle::batch_of(*this, &HashEdits::persist, field),
                               options, hash_handle::first_exists);
}
void Hash::persist(std::string_view field, WriteOptions options, Callback<Result<bool>> callback) {
  edit_collection(*this, hash_handle::batch_of(*this, &HashEdits::persist, field), options,
                  hash_handle::first_exists, std::move(callback));
}

Result<hash_handle::TimeLeft> Hash::time_to_live(std::string_view field,
                                                 ReadOptions options) const {
  return read_collection<hash_handle::TimeLeft>(*this, options, hash_handle::time_left_of(field),
                                                field);
}
void Hash::time_to_live(std::string_view field, ReadOptions options,
                        Callback<Result<hash_handle::TimeLeft>> callback) const {
  read_collection(*this, options, hash_handle::time_left_of(std::string(field)),
                  std::move(callback), field);
}

}  // namespace ram
