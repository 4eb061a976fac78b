// The table of all operations and conditions, with one row for each. The rows of levels 0 and 1 are
// here, and the others are in the source files of their families (operation_families.cc).
//
// The codec, the machine, the node's estimates, what readers wait for and the table in
// docs/formats/record.md follow these rows. Once a row is released, only its forecast may change.
//
// Immutable.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>

#include "base/level.h"
#include "value/answer.h"
#include "value/cell.h"
#include "value/forecast.h"
#include "value/keys/key.h"
#include "value/operation.h"
#include "value/strings/string.h"

namespace ram::value {

// The operands that follow the table name in an encoded condition or operation, in this order.
// transaction_codec.cc has their encoding.
enum class Operand : uint8_t {
  kNone,
  kKey,
  kValue,
  kDelta,
  kRevision,
  kUntil,
  kRule,
  kWhy,
  kOwner,
  kArguments,  // Operation::flags, delta, second, count and value
  kRange,      // Condition::key, upper and count
};
using Operands = std::array<Operand, 3>;

// The scope of an operation. Readers of that scope wait for it.
enum class Names : uint8_t {
  kOneKey,
  kTable,
  kEverything,
  kChannel,  // the channel's name is in the key field; channels are not stored
};

enum class Effect : uint8_t {
  kReads,    // changes nothing
  kChanges,  // may change something, and takes no memory for it
  kGrows,    // may need more memory than before
};

// How much an operation reveals to its caller about the key's previous value.
enum class Reveals : uint8_t {
  kPreviousValue,  // its answer, or whether it fails, depends on the previous value
  kNothing,        // it reveals nothing, and keeps nothing of that value
  kBlindUpdate,    // it reveals nothing, but keeps some of that value
};

// What the operand kArguments of an operation must look like.
struct ArgumentRules {
  uint8_t words = 0;        // strings in one argument, such as 2 for a field and its value; 0: none
  uint8_t parts = 0;        // what one argument counts towards kTransactionParts
  bool is_repeated = true;  // there may be any number of arguments; otherwise exactly one
  uint32_t flags = 0;       // that it may have, besides kEmptiesHand
  // Further checks, such as that a score is a number. An operation that fails them is malformed.
  bool (*is_valid)(const Operation& operation) = nullptr;
};

struct OperationRow {
  OperationKind kind{};
  std::string_view name;  // empty: there is no such operation
  Operands operands{};
  Names names = Names::kOneKey;
  Effect effect = Effect::kReads;
  Level since{};
  std::string_view answer;
  // If null, the operation erases everything in its scope or, for a channel, publishes its message.
  Outcome (*run)(Cell& cell, const Operation& operation, AnswerWriter& answers,
                 Work& work) = nullptr;
  Forecast forecast;
  Reveals reveals = Reveals::kPreviousValue;
  std::string_view event = {};  // the Redis keyspace event: class letter, space, name
  ArgumentRules arguments = {};
};
// An operation can replace its `event` with Work::name_event(). This one is never published.
inline constexpr std::string_view kNoEvent = "-";

// The row of an operation with the operands kKey and kArguments. `since` is the first cluster
// level whose nodes can decode it. An operation that only removes elements, or moves them between
// keys, has the effect kChanges: it runs when memory is full.
constexpr OperationRow family_operation(Level since, OperationKind kind, std::string_view name,
                                        Effect effect, Forecast forecast,
                                        decltype(OperationRow::run) run, std::string_view event,
                                        std::string_view answer, ArgumentRules arguments = {},
                                        Reveals reveals = Reveals::kPreviousValue) {
  return {.kind = kind,
          .name = name,
          .operands = {Operand::kKey, Operand::kArguments},
          .effect = effect,
          .since = since,
          .answer = answer,
          .run = run,
          .forecast = forecast,
          .reveals = reveals,
          .event = event,
          .arguments = arguments};
}

// Which revision a condition compares with.
enum class About : uint8_t {
  kEntry,       // the last change of the key; none if the key is absent
  kHistory,     // the same, but for an absent key its mark (store/change_stamps.h)
  kWholeTable,  // the last change of anything in the table
  kRangeRows,   // of a range of an ordered table; machine::KeyOrder checks such a condition
};

struct ConditionRow {
  ConditionKind kind{};
  std::string_view name;
  Operands operands{};
  Level since{};
  About about = About::kEntry;
  // `found` is the revision that About selects. Null for kRangeRows.
  bool (*holds)(Revision found, const Condition& condition) = nullptr;
};

namespace rows {

using enum Operand;
using enum Names;
using enum Effect;
using enum Reveals;
using enum About;
using Does = OperationKind;
using If = ConditionKind;
inline constexpr Level k0{0};
inline constexpr Level k1{1};
inline constexpr Level k2{2};

// The rows are in the order of their numbers, which start at 1.
// clang-format off
inline constexpr OperationRow kOperations[] = {
    {.forecast = kPlainRead},
    {Does::kPut, "put", {kKey, kValue}, kOneKey, kGrows, k0,
     "nothing", string::put, kPlainPut, kNothing, "$ set"},
    {Does::kExchange, "exchange", {kKey, kValue}, kOneKey, kGrows, k0,
     "value before, or nothing", string::exchange,
     {string::read_work, {Resize::kReplaces}, may_do_anything}, kPreviousValue, "$ set"},
    {Does::kErase, "erase", {kKey}, kOneKey, kChanges, k0,
     "number: 1 if there was one, else 0", key::erase,
     {fixed_work, {Resize::kErases}, only_removes}, kPreviousValue, "g del"},
    {Does::kTake, "take", {kKey}, kOneKey, kChanges, k0,
     "value before, or nothing", string::take,
     {string::read_work, {Resize::kErases}, only_removes}, kPreviousValue, "g del"},
    {Does::kAppend, "append", {kKey, kValue}, kOneKey, kGrows, k0,
     "number: new length", string::append,
     {string::append_work, kAddsArguments, may_do_anything}, kPreviousValue, "$ append"},
    {Does::kAdd, "add", {kKey, kDelta}, kOneKey, kGrows, k0,
     "number: the sum", string::add,
     {fixed_work, {Resize::kCounts}, may_do_anything}, kPreviousValue, "$ incrby"},
    {Does::kGet, "get", {kKey}, kOneKey, kReads, k0,
     "value, or nothing", string::get, {string::read_work, kNoGrowth, leaves_elements}},
    {Does::kClear, "clear", {}, kTable, kChanges, k0,
     "nothing", nullptr, {fixed_work, {Resize::kClears}, only_removes}, kNothing},
    {Does::kClearAll, "clear all", {}, kEverything, kChanges, k0,
     "nothing", nullptr, {fixed_work, {Resize::kClears}, only_removes}, kNothing},
    {Does::kPutUntil, "put until", {kKey, kValue, kUntil}, kOneKey, kGrows, k1,
     "nothing", string::put_until, kPlainPut, kNothing, "$ set"},
    {Does::kPutKeeping, "put keeping", {kKey, kValue}, kOneKey, kGrows, k1,
     "nothing", string::put_keeping, kPlainPut, kBlindUpdate, "$ set"},
    {Does::kSetEnd, "set end", {kKey, kUntil, kRule}, kOneKey, kChanges, k1,
     "number: 1 if it did, else 0", key::set_end,
     {key::set_end_work, kNoGrowth, key::set_end_effect}, kPreviousValue, "g expire"},
    {Does::kDropEnd, "drop end", {kKey}, kOneKey, kChanges, k1,
     "number: 1 if there was one, else 0", key::drop_end,
     {key::drop_end_work, kNoGrowth, leaves_elements}, kPreviousValue, "g persist"},
    {Does::kExpire, "expire", {kKey}, kOneKey, kChanges, k1,
     "number: 1 if it was due, else 0", key::expire, kPlainRemoval, kPreviousValue, "x expired"},
    {Does::kTimeLeft, "time left", {kKey}, kOneKey, kReads, k1,
     "number: milliseconds; -1: no end, -2: no key", key::time_left, kPlainRead},
    {Does::kEndTime, "end time", {kKey}, kOneKey, kReads, k1,
     "number: wall time; -1: no end, -2: no key", key::end_time, kPlainRead},
    {Does::kIfAbsent, "if absent", {kKey}, kOneKey, kReads, k1,
     "nothing", key::if_absent, {fixed_work, {Resize::kIfAbsent}, leaves_elements}},
    {Does::kIfPresent, "if present", {kKey}, kOneKey, kReads, k1,
     "nothing", key::if_present, {fixed_work, {Resize::kIfPresent}, leaves_elements}},
    {Does::kIfRevision, "if revision", {kKey, kRevision}, kOneKey, kReads, k1,
     "nothing", key::if_revision, {fixed_work, {Resize::kIfRevision}, leaves_elements}},
    {Does::kPublish, "publish", {kKey, kValue}, kChannel, kReads, k1,
     "nothing", nullptr, kPlainRead, kNothing},
    {Does::kPublishSharded, "publish sharded", {kKey, kValue}, kChannel, kReads, k1,
     "nothing", nullptr, kPlainRead, kNothing},
    {Does::kRemove, "remove", {kKey, kRevision, kWhy}, kOneKey, kChanges, k1,
     "number: 1 if it did, else 0", key::remove, kPlainRemoval, kPreviousValue, "g del"},
    {Does::kOwn, "own", {kKey, kOwner}, kOneKey, kGrows, k1,
     "number: 1 if there is one, else 0", key::own,
     {key::own_work, {Resize::kOwns}, may_do_anything}},
};

inline constexpr ConditionRow kConditions[] = {
    {},
    {If::kAbsent, "absent", {kKey}, k0, kEntry,
     [](Revision found, const Condition&) { return !found; }},
    {If::kPresent, "present", {kKey}, k0, kEntry,
     [](Revision found, const Condition&) { return static_cast<bool>(found); }},
    {If::kRevisionIs, "revision is", {kKey, kRevision}, k0, kEntry,
     [](Revision found, const Condition& its) { return found && found == its.revision; }},
    {If::kUnchanged, "unchanged", {kKey, kRevision}, k1, kHistory,
     [](Revision found, const Condition& its) { return found == its.revision; }},
    {If::kTableUnchanged, "table unchanged", {kRevision}, k1, kWholeTable,
     [](Revision found, const Condition& its) { return found == its.revision; }},
    {If::kRangeIs, "range is", {kRange, kRevision}, k2, kRangeRows},
};
// clang-format on

template <class Rows>
constexpr bool in_order(const Rows& rows) {
  for (size_t number = 0; number < std::size(rows); ++number) {
    if (!rows[number].name.empty() && static_cast<size_t>(rows[number].kind) != number)
      return false;
  }
  return true;
}
static_assert(in_order(kOperations) && in_order(kConditions));
static_assert(std::size(kOperations) == kBasicOperations);

}  // namespace rows

constexpr bool is_of_family(OperationKind kind) {
  return static_cast<size_t>(kind) >= kBasicOperations;
}
constexpr bool has_arguments(const OperationRow& row) {
  return row.operands[1] == Operand::kArguments || row.operands[2] == Operand::kArguments;
}

// The slow path of row_of().
[[gnu::const]] const OperationRow& family_row(OperationKind kind);

// The row of an unknown operation has no name.
constexpr const OperationRow& row_of(OperationKind kind) {
  if (is_of_family(kind)) [[unlikely]]
    return family_row(kind);
  return rows::kOperations[static_cast<size_t>(kind)];
}
// Requires: `kind` is one of the enumerators.
constexpr const ConditionRow& row_of(ConditionKind kind) {
  return rows::kConditions[static_cast<size_t>(kind)];
}
// Whether a number from untrusted input has a row.
constexpr bool is_known(OperationKind kind) {
  return !row_of(kind).name.empty();
}
constexpr bool is_known(ConditionKind kind) {
  return static_cast<size_t>(kind) < std::size(rows::kConditions) && !row_of(kind).name.empty();
}

// What an operation counts towards kTransactionParts for its arguments.
constexpr uint64_t argument_parts(const Operation& operation) {
  if (operation.count == 0) return 0;
  const ArgumentRules& rules = row_of(operation.kind).arguments;
  if (rules.words == 0) return 0;
  return uint64_t{operation.count} / rules.words * rules.parts;
}

// Requires: `row` is that of `operation`, and has a `run`.
inline Outcome run_operation(const OperationRow& row, Cell& cell, const Operation& operation,
                             AnswerWriter& answers, Work& work) {
  if (is_of_family(operation.kind)) [[unlikely]]
    return work.run(cell, operation, answers);
  return row.run(cell, operation, answers, work);
}

// Whether an operation of this kind can change something: readers of what it names wait for it.
constexpr bool may_change(OperationKind kind) {
  return row_of(kind).effect != Effect::kReads;
}
constexpr bool may_grow(OperationKind kind) {
  return row_of(kind).effect == Effect::kGrows;
}
// False if the operation's scope is a table, all tables or a channel.
constexpr bool names_key(OperationKind kind) {
  return row_of(kind).names == Names::kOneKey;
}
// Whether the operation has a table. If not, its table name is empty.
constexpr bool names_table(OperationKind kind) {
  return row_of(kind).names == Names::kOneKey || row_of(kind).names == Names::kTable;
}
constexpr bool is_message(OperationKind kind) {
  return row_of(kind).names == Names::kChannel;
}

}  // namespace ram::value
