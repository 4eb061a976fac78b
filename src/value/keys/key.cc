#include "value/keys/key.h"
#include "value/key_work.h"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace ram::value::key {
namespace {

// Redis' replies for a key that has no TTL or does not exist.
constexpr int64_t kNoEnd = -1;
constexpr int64_t kNoKey = -2;

Outcome answer(AnswerWriter& answers, int64_t number) {
  answers.number(number);
  return Outcome::kApplied;
}

Outcome hold(AnswerWriter& answers, bool holds) {
  if (!holds) return Outcome::kConditionFailed;
  answers.nothing();
  return Outcome::kApplied;
}

bool is_as_seen(const Cell& cell, const Operation& operation) {
  return cell.revision() && cell.revision() == operation.revision;
}

}  // namespace

bool allows(const Operation& operation, const std::optional<End>& old, const End& next) {
  // The offset between wall time and cluster time changes, so a wall time is compared with one.
  const bool by_wall = operation.until.is_wall;
  const auto is_before = [by_wall](const End& one, const End& other) {
    // Two requests for the same wall time give the same expiry, even if the clocks have drifted
    // apart.
    return by_wall ? one.wall < other.wall : one.wall != other.wall && one.at < other.at;
  };
  switch (operation.rule) {
    case EndRule::kAlways:
      return true;
    case EndRule::kIfNone:
      return !old;
    case EndRule::kIfSome:
      return old.has_value();
    case EndRule::kIfLater:
      return old && is_before(*old, next);
    case EndRule::kIfEarlier:
      return !old || is_before(next, *old);
    case EndRule::kIfSomeEarlier:
      return old && is_before(next, *old);
  }
  return false;
}

Outcome erase(Cell& cell, const Operation&, AnswerWriter& answers, Work&) {
  answers.number(cell.exists() ? 1 : 0);
  if (cell.exists()) cell.erase();
  return Outcome::kApplied;
}

Outcome remove(Cell& cell, const Operation& operation, AnswerWriter& answers, Work&) {
  if (!is_as_seen(cell, operation)) return answer(answers, 0);
  cell.erase(operation.why);
  return answer(answers, 1);
}

Outcome own(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  if (!cell.exists()) return answer(answers, 0);
  cell.own(operation.owner);
  work.spend_on_key(cell.value_bytes());
  return answer(answers, 1);
}

Outcome set_end(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  const std::optional<End> end = end_of(operation.until, work.now());
  if (!end) return Outcome::kOverflow;
  if (!cell.exists() || !allows(operation, cell.end(), *end)) {
    return answer(answers, 0);
  }
  if (erases_key(operation.until, *end, work.now())) {
    cell.erase();
  } else {
    cell.set_end(end);
    work.spend_on_key(cell.value_bytes());
  }
  return answer(answers, 1);
}

Outcome drop_end(Cell& cell, const Operation&, AnswerWriter& answers, Work& work) {
  if (!cell.end()) return answer(answers, 0);
  cell.set_end(std::nullopt);
  work.spend_on_copy(cell.value_bytes());  // which is hashed anew
  return answer(answers, 1);
}

Outcome expire(Cell& cell, const Operation&, AnswerWriter& answers, Work& work) {
  // Stamps are rounded down, so a TTL lasts through the millisecond of its deadline.
  if (!cell.end() || cell.end()->at >= work.now().stamp) return answer(answers, 0);
  cell.erase(Gone::kExpired);
  return answer(answers, 1);
}

Outcome time_left(Cell& cell, const Operation&, AnswerWriter& answers, Work& work) {
  if (!cell.exists()) return answer(answers, kNoKey);
  if (!cell.end()) return answer(answers, kNoEnd);
  const auto left = static_cast<int64_t>(cell.end()->at) - static_cast<int64_t>(work.now().elapsed);
  return answer(answers, std::max<int64_t>(left, 1));  // the key exists until it is removed
}

Outcome end_time(Cell& cell, const Operation&, AnswerWriter& answers, Work&) {
  if (!cell.exists()) return answer(answers, kNoKey);
  return answer(answers, cell.end() ? static_cast<int64_t>(cell.end()->wall) : kNoEnd);
}

Outcome if_absent(Cell& cell, const Operation&, AnswerWriter& answers, Work&) {
  return hold(answers, !cell.exists());
}

Outcome if_present(Cell& cell, const Operation&, AnswerWriter& answers, Work&) {
  return hold(answers, cell.exists());
}

Outcome if_revision(Cell& cell, const Operation& operation, AnswerWriter& answers, Work&) {
  return hold(answers, is_as_seen(cell, operation));
}

// It follows a put, and writes a row.
uint64_t own_work(KeyWork&) {
  return cost::kFamilyOperation;
}

// A large value is shared once it has a TTL.
uint64_t set_end_work(KeyWork& key) {
  return key.view().has_ttl() ? 0 : drop_end_work(key);
}

uint64_t drop_end_work(KeyWork& key) {
  return key.contiguous_bytes() * cost::kStoredByte;
}

// A short TTL may remove the elements before a blocked client gets them.
ElementEffect set_end_effect(const Operation& operation, const Operation&) {
  constexpr int64_t kLongMs = 1'000;
  const Until& until = operation.until;
  const bool is_long = !until.is_wall && !until.is_same && until.ms >= kLongMs;
  return {.keeps = is_long ? ElementEffect::kAll : 0};
}

}  // namespace ram::value::key
