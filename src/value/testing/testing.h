// For tests of whatever has transactions: one in a line, and bytes as hexadecimal digits.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/level.h"
#include "value/answer.h"
#include "value/cell.h"
#include "value/operation.h"
#include "value/transaction_codec.h"

namespace ram::value::testing {

inline std::string from_hex(std::string_view hex) {
  std::string bytes;
  int nibbles = 0;
  uint8_t byte = 0;
  for (const char c : hex) {
    if (c == ' ') continue;
    const int digit = c <= '9' ? c - '0' : c - 'a' + 10;
    byte = static_cast<uint8_t>(byte << 4 | digit);
    if (++nibbles % 2 == 0) bytes.push_back(static_cast<char>(byte));
  }
  return bytes;
}

inline std::string to_hex(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string hex;
  for (const char c : bytes) {
    hex += kDigits[static_cast<uint8_t>(c) >> 4];
    hex += kDigits[static_cast<uint8_t>(c) & 15];
  }
  return hex;
}

// Runs one operation on a cell; its answer as text: "-" nothing, "#5" a number, "=v" a value.
struct Place {
  using Run = Outcome(Cell&, const Operation&, AnswerWriter&, Work&);

  Place() = default;
  explicit Place(const Now& now) { work.reset(now); }

  std::string run(Run* function, const Operation& operation = {}) {
    std::string bytes;
    AnswerWriter answers(bytes);
    const Outcome outcome = function(cell, operation, answers, work);
    if (outcome != Outcome::kApplied)
      return outcome == Outcome::kConditionFailed ? "condition" : "failed";
    AnswerReader reader(1, bytes);
    Answer answer;
    RAM_CHECK(reader.next(answer));
    if (answer.value) return "=" + std::string(*answer.value);
    return bytes.empty() ? "-" : "#" + std::to_string(answer.number);
  }

  Cell cell;
  Work work;
};

// Builds a transaction. Table "t" unless told otherwise by in().
class Transaction {
 public:
  Transaction& in(std::string table) {
    table_ = std::move(table);
    return *this;
  }
  Transaction& if_absent(std::string_view key) {
    return condition({.kind = ConditionKind::kAbsent, .table = table_, .key = key});
  }
  Transaction& if_present(std::string_view key) {
    return condition({.kind = ConditionKind::kPresent, .table = table_, .key = key});
  }
  Transaction& if_revision(std::string_view key, uint64_t revision) {
    return condition({.kind = ConditionKind::kRevisionIs,
                      .table = table_,
                      .key = key,
                      .revision = Revision(revision)});
  }
  Transaction& condition(const Condition& part) {
    level_ = std::max(level_, encode(condition_section_, part));
    ++conditions_;
    return *this;
  }
  Transaction& put(std::string_view key, std::string_view value) {
    return with_value(OperationKind::kPut, key, value);
  }
  Transaction& exchange(std::string_view key, std::string_view value) {
    return with_value(OperationKind::kExchange, key, value);
  }
  Transaction& append(std::string_view key, std::string_view value) {
    return with_value(OperationKind::kAppend, key, value);
  }
  Transaction& erase(std::string_view key) { return with_value(OperationKind::kErase, key, {}); }
  Transaction& take(std::string_view key) { return with_value(OperationKind::kTake, key, {}); }
  Transaction& get(std::string_view key) { return with_value(OperationKind::kGet, key, {}); }
  Transaction& clear() { return with_value(OperationKind::kClear, {}, {}); }
  Transaction& clear_all() { return operation({.kind = OperationKind::kClearAll}); }
  Transaction& add(std::string_view key, int64_t delta) {
    return operation({.kind = OperationKind::kAdd, .table = table_, .key = key, .delta = delta});
  }
  // The next operation begins a step.
  Transaction& step(Step step = Step::kAlone) {
    step_ = step;
    return *this;
  }
  Transaction& put_for(std::string_view key, std::string_view value, int64_t ms) {
    return operation({.kind = OperationKind::kPutUntil,
                      .table = table_,
                      .key = key,
                      .value = value,
                      .until = {.ms = ms}});
  }
  Transaction& end_in(std::string_view key, int64_t ms, EndRule rule = EndRule::kAlways) {
    return operation({.kind = OperationKind::kSetEnd,
                      .rule = rule,
                      .table = table_,
                      .key = key,
                      .until = {.ms = ms}});
  }
  // Any that has a key alone.
  Transaction& with(OperationKind kind, std::string_view key) { return with_value(kind, key, {}); }
  Transaction& operation(const Operation& part) {
    Operation placed = part;
    if (step_ != Step::kSame) placed.step = std::exchange(step_, Step::kSame);
    level_ = std::max(level_, encode(operation_section_, placed));
    ++operations_;
    return *this;
  }

  std::string bytes() const {
    return encode_transaction(conditions_, condition_section_, operations_, operation_section_,
                              level_);
  }

 private:
  Transaction& with_value(OperationKind kind, std::string_view key, std::string_view value) {
    return operation({.kind = kind, .table = table_, .key = key, .value = value});
  }

  Step step_ = Step::kSame;
  Level level_{};
  std::string table_ = "t";
  std::string condition_section_;
  std::string operation_section_;
  size_t conditions_ = 0;
  size_t operations_ = 0;
};

}  // namespace ram::value::testing
