#include "value/collections/field_ttl.h"

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/codec.h"
#include "base/limits.h"
#include "value/collections/editor.h"
#include "value/key_work.h"
#include "value/keys/generic.h"
#include "value/keys/key.h"
#include "value/operation_table.h"

namespace ram::value {
namespace {
namespace field_ttl_family {

bool has(const Operation& operation, uint32_t flag) {
  return (operation.flags & flag) != 0;
}

// ---- removal ----

Outcome erase_due(Editor& hash, const Operation& operation, AnswerWriter& answers) {
  const ElapsedMs now = hash.work().now().stamp;
  const uint64_t size = hash.size();
  for (ArgumentReader in(operation); in.more();) {
    const std::string_view name = in.next();
    const std::optional<HashField> field = hash.find_field(name);
    if (field && field->is_due(now)) hash.erase(name);
  }
  const std::vector<uint64_t> due =
      due_ranks(hash.view(), now, static_cast<size_t>(operation.delta));
  if (!hash.work().spend_parts(due.size() * kPartsOfFieldTtl)) return Outcome::kTooLarge;
  // Neighbors are cut out together, and from the back, so that the other ranks stay valid.
  for (size_t end = due.size(); end > 0;) {
    size_t begin = end - 1;
    while (begin > 0 && due[begin - 1] + 1 == due[begin]) --begin;
    hash.erase_range(due[begin], end - begin);
    end = begin;
  }
  hash.work().fields_expired += size - hash.size();
  answers.number(static_cast<int64_t>(size - hash.size()));
  return Outcome::kApplied;
}

Outcome expire(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  if (cell.kind() != Kind::kHash) {  // the key was replaced since the removal was proposed
    answers.number(0);
    return Outcome::kApplied;
  }
  const bool was_written = cell.is_touched() && !cell.has_only_lost_fields();
  const Outcome outcome = edit<Kind::kHash, erase_due>(cell, operation, answers, work);
  if (cell.is_touched() && !was_written) cell.note_only_lost_fields();
  return outcome;
}

bool has_valid_limit(const Operation& operation) {
  return static_cast<uint64_t>(operation.delta) <= kTransactionParts;
}

// ---- setting TTLs ----

// What an operation does to the TTL of each of its fields.
class TtlChange {
 public:
  TtlChange(Editor& hash, const Operation& operation) : hash_(hash), operation_(operation) {
    operation_.rule = static_cast<EndRule>(operation.second);
    if (!sets_field_deadlines(operation)) return;
    end_ = end_of(operation.until, hash.work().now());
    is_past_ = end_ && erases_key(operation.until, *end_, hash.work().now());
    hash.work().name_event(is_past_ ? kPastFieldTtlEvent : kFieldTtlEvent);
  }

  bool overflows() const { return sets_field_deadlines(operation_) && !end_; }

  // The answer of kSetFieldTtls for a field.
  int64_t verdict(const std::optional<HashField>& field) const {
    if (!field) return kFieldIsAbsent;
    if (has(operation_, kKeepsFieldTtls)) return kFieldIsUnchanged;
    if (!end_) return field->end ? kFieldIsChanged : kFieldHasNoTtl;
    if (!key::allows(operation_, field->end, *end_)) return kFieldIsUnchanged;
    return is_past_ ? kFieldIsErased : kFieldIsChanged;
  }

  // `old` is the deadline that the field has had. Requires: no argument lies in the hash.
  void put(std::string_view name, std::string_view value, const std::optional<End>& old) {
    if (is_past_) {
      hash_.put_field(name, {}, std::nullopt);  // a write, even if the key was absent
      hash_.erase(name);
      return;
    }
    // A TTL that is written back keeps its wall time, too.
    const bool is_same = old && end_ && old->at == end_->at && !operation_.until.is_wall;
    hash_.put_field(name, value, is_same || has(operation_, kKeepsFieldTtls) ? old : end_);
    if (end_ && !old) ++hash_.work().field_ttls_set;
  }

  // The operation that an attempt logs. The log applies it at a different time, which must not
  // change any decision made here.
  Operation decided() const {
    Operation edit = operation_;
    edit.flags &= kRemovesFieldTtls | kKeepsFieldTtls;
    edit.second = 0;
    edit.until.expires_after_commit = edit.until.is_wall;
    if (is_past_) edit.until = {};
    return edit;
  }

 private:
  Editor& hash_;
  Operation operation_;
  std::optional<End> end_;
  bool is_past_ = false;
};

Outcome set_ttls(Editor& hash, const Operation& operation, AnswerWriter& answers) {
  Work& work = hash.work();
  TtlChange change(hash, operation);
  if (change.overflows()) return Outcome::kOverflow;
  if (has(operation, kRemovesFieldTtls)) work.name_event("h hpersist");
  AnswerList results;
  ArgumentWriter changed;
  std::string copy;
  for (ArgumentReader in(operation); in.more();) {
    const std::string_view name = in.next();
    const std::optional<HashField> field = hash.find_field(name);
    const int64_t verdict = change.verdict(field);
    if (has(operation, kAnswersFieldValues)) {
      field ? results.value(field->value) : results.nothing();
    } else {
      results.number(verdict);
    }
    if (results.is_too_large()) return Outcome::kTooLarge;
    if (verdict == kFieldIsChanged) {
      if (!work.examine(0, field->value.size())) return Outcome::kTooLarge;
      change.put(name, copy.assign(field->value), field->end);
    }
    if (verdict == kFieldIsErased) {
      hash.erase(name);
      ++work.fields_expired;
    }
    if (verdict >= kFieldIsChanged && work.on_attempt()) changed.add(name);
  }
  if (changed.count() > 0) {
    Operation edit = changed.in(change.decided());
    edit.value = work.new_text().assign(edit.value);
    work.send_instead(edit);
  }
  answers.list(results);
  return Outcome::kApplied;
}

bool condition_holds(const View& hash, const Operation& operation) {
  if (has(operation, hash.exists() ? kIfHashIsAbsent : kIfHashExists)) return false;
  if (!has(operation, kIfNoFieldExists | kIfAllFieldsExist)) return true;
  for (ArgumentReader in(operation); in.more(); in.next()) {
    if (has(operation, hash.find(in.next()) ? kIfNoFieldExists : kIfAllFieldsExist)) return false;
  }
  return true;
}

Outcome set_until(Editor& hash, const Operation& operation, AnswerWriter& answers) {
  TtlChange change(hash, operation);
  if (change.overflows()) return Outcome::kOverflow;
  if (!condition_holds(hash.view(), operation)) {
    answers.number(-1);
    return Outcome::kApplied;
  }
  int64_t added = 0;
  for (ArgumentReader in(operation); in.more();) {
    const std::string_view name = in.next();
    const std::optional<HashField> old = hash.find_field(name);
    change.put(name, in.next(), old ? old->end : std::nullopt);
    if (!old) ++added;
  }
  hash.work().send_instead(change.decided());
  answers.number(added);
  return Outcome::kApplied;
}

bool has_valid_rule(const Operation& operation) {
  return static_cast<uint64_t>(operation.second) < kEndRules;
}

// ---- copying ----

std::optional<End> end_in(std::string_view bytes) {
  Reader in(bytes);
  const End end{ElapsedMs(static_cast<int64_t>(in.u64())), WallMs(static_cast<int64_t>(in.u64()))};
  return in.finished() && end.at > ElapsedMs{0} ? std::optional(end) : std::nullopt;
}

Outcome add_fields(Editor& hash, const Operation& operation, AnswerWriter& answers) {
  for (ArgumentReader in(operation); in.more();) {
    const HashField field{in.next(), in.next(), end_in(in.next())};
    hash.put_field(field.name, field.value, field.end);
    if (field.end) ++hash.work().field_ttls_set;
  }
  answers.nothing();
  return Outcome::kApplied;
}

Outcome fill(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  if (has(operation, kFillReplaces) && cell.exists()) cell.erase();
  return edit<Kind::kHash, add_fields>(cell, operation, answers, work);
}

constexpr OperationRow with_until(OperationRow row) {
  row.operands = {Operand::kKey, Operand::kUntil, Operand::kArguments};
  row.arguments.flags |= kRemovesFieldTtls | kKeepsFieldTtls;
  row.arguments.is_valid = has_valid_rule;
  return row;
}

uint64_t expire_work(KeyWork& key) {
  constexpr uint64_t kExpiredField = 4'800;
  return at_most(key.operation.delta, key.elements()) * kExpiredField;
}

constexpr OperationRow kRows[] = {
    family_operation(kLevelThree, kExpireFields, "expire fields", Effect::kChanges,
                     {expire_work, kNoGrowth, may_do_anything}, expire, "h hexpired",
                     "number: fields that were due",
                     {.words = 1, .parts = kPartsOfFieldTtl, .is_valid = has_valid_limit}),
    with_until(
        family_operation(kLevelThree, kSetFieldTtls, "set field ttls", Effect::kChanges,
                         {values_work, kNoGrowth, may_do_anything}, edit<Kind::kHash, set_ttls>,
                         kFieldTtlEvent, "list: each result, or each value",
                         {.words = 1, .parts = kPartsOfFieldTtl, .flags = kAnswersFieldValues})),
    with_until(family_operation(
        kLevelThree, kHashSetUntil, "hash set until", Effect::kGrows, kPlainAddition,
        edit<Kind::kHash, set_until>, "h hset", "number: new fields; -1: not set",
        {.words = 2,
         .parts = kPartsOfFieldTtl,
         .flags = kIfNoFieldExists | kIfAllFieldsExist | kIfHashIsAbsent | kIfHashExists})),
    family_operation(kLevelThree, kFillHashWithTtls, "fill hash with ttls", Effect::kGrows,
                     kPlainAddition, fill, kNoEvent, "nothing",
                     {.words = 3, .parts = kPartsOfFieldTtl, .flags = kFillReplaces}),
};

}  // namespace field_ttl_family
}  // namespace

void add_field(ArgumentWriter& arguments, const HashField& field) {
  arguments.add(field.name).add(field.value).add(field.end ? with_deadline(*field.end, {}) : "");
}

std::span<const OperationRow> field_ttl_operations() {
  return field_ttl_family::kRows;
}

}  // namespace ram::value
