#include "value/strings/string.h"

#include <optional>
#include <string>

#include "base/limits.h"
#include "value/decimal.h"
#include "value/key_work.h"
#include "value/strings/paged_string.h"

namespace ram::value::string {
namespace {

[[gnu::noinline]] void answer_pages(const Cell& cell, AnswerWriter& answers) {
  std::string copy;
  answers.value(whole_string(cell, copy));
}

void answer_value(const Cell& cell, AnswerWriter& answers) {
  if (cell.is_tree()) {
    answer_pages(cell, answers);
  } else if (const SharedBytes* const whole = cell.whole()) {
    answers.shared_value(*whole);
  } else if (cell.exists()) {
    answers.value(cell.value());
  } else {
    answers.nothing();
  }
}

// Replaces the value, and removes the TTL, which belonged to the old value.
void set(Cell& cell, std::string_view value) {
  cell.change(value);
  cell.set_end(std::nullopt);
}

}  // namespace

Outcome put(Cell& cell, const Operation& operation, AnswerWriter& answers, Work&) {
  set(cell, operation.value);
  answers.nothing();
  return Outcome::kApplied;
}

Outcome put_until(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  const std::optional<End> end = end_of(operation.until, work.now());
  if (!end) return Outcome::kOverflow;
  if (erases_key(operation.until, *end, work.now())) {
    if (cell.exists()) cell.erase();
  } else {
    cell.change(operation.value);
    cell.set_end(end);
  }
  answers.nothing();
  return Outcome::kApplied;
}

Outcome put_keeping(Cell& cell, const Operation& operation, AnswerWriter& answers, Work&) {
  cell.change(operation.value);
  answers.nothing();
  return Outcome::kApplied;
}

Outcome exchange(Cell& cell, const Operation& operation, AnswerWriter& answers, Work&) {
  if (cell.is_collection()) return Outcome::kWrongKind;
  answer_value(cell, answers);
  set(cell, operation.value);
  return Outcome::kApplied;
}

Outcome append(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  if (cell.is_collection()) return Outcome::kWrongKind;
  const uint64_t before = string_size(cell);
  const uint64_t bytes = before + operation.value.size();
  if (bytes > kValueBytesMax) return Outcome::kOverflow;
  if (bytes > kContiguousBytesMax) {
    StringEditor(cell, work).overwrite(before, operation.value);
  } else {
    cell.append(operation.value, work);
  }
  answers.number(static_cast<int64_t>(bytes));
  return Outcome::kApplied;
}

Outcome add(Cell& cell, const Operation& operation, AnswerWriter& answers, Work&) {
  if (cell.is_collection()) return Outcome::kWrongKind;
  if (cell.is_tree()) return Outcome::kNotANumber;
  int64_t sum = 0;
  if (cell.exists()) {
    const std::optional<int64_t> number = parse_decimal(cell.value());
    if (!number) return Outcome::kNotANumber;
    sum = *number;
  }
  if (__builtin_add_overflow(sum, operation.delta, &sum)) return Outcome::kOverflow;
  cell.change(sum);
  answers.number(sum);
  return Outcome::kApplied;
}

Outcome get(Cell& cell, const Operation&, AnswerWriter& answers, Work&) {
  if (cell.is_collection()) return Outcome::kWrongKind;
  answer_value(cell, answers);
  return Outcome::kApplied;
}

Outcome take(Cell& cell, const Operation&, AnswerWriter& answers, Work&) {
  if (cell.is_collection()) return Outcome::kWrongKind;
  answer_value(cell, answers);
  if (cell.exists()) cell.erase();
  return Outcome::kApplied;
}

uint64_t read_work(KeyWork& key) {
  return answer_work(key.string_bytes());
}

uint64_t append_work(KeyWork& key) {
  return key.of_string_edit(key.string_bytes() + key.operation.value.size(), 1);
}

}  // namespace ram::value::string
