// What a transaction is made of, as values: conditions, then operations.
//
// Everything in the log is a transaction; the smallest has one operation. It is atomic: if a
// condition does not hold, or an operation fails, none of it has an effect. Operations run in
// order, each sees the ones before it. Conditions see the state before the transaction.
//
// From level 1 on, operations can be grouped into steps. A step can fail alone, while the steps
// before and after it still take effect. The conditions of a step are operations too (kIfAbsent and
// similar), so they see the effects of earlier operations.
//
// Condition and Operation are views into the bytes they were decoded from (transaction_codec.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/ids.h"
#include "base/limits.h"

namespace ram::value {

// The numbers below are stored in the log and in snapshots, so they are never reused. The rows in
// operation_table.h define their meaning.
enum class ConditionKind : uint8_t {
  kAbsent = 1,
  kPresent = 2,
  kRevisionIs = 3,
  kUnchanged = 4,
  kTableUnchanged = 5,
  kRangeIs = 6,
};

// A bound of a range may be a key and a zero byte: the first string above that key.
inline constexpr size_t kBoundBytesMax = kKeyBytesMax + 1;
// Every node looks up the rows of a range guard. An attempt that reads more rows than this guards
// the whole table instead.
inline constexpr uint64_t kGuardedRowsMax = 10'000;

struct Condition {
  ConditionKind kind = ConditionKind::kAbsent;
  std::string_view table;
  std::string_view key;
  Revision revision;  // the revision that last changed the key or table
  // kRangeIs: `count` keys are at or above `key` and below `upper`, and `revision` is the highest
  // of theirs. An empty `upper` is no bound.
  std::string_view upper = {};
  uint64_t count = 0;
};

enum class OperationKind : uint8_t {
  kPut = 1,
  kExchange = 2,
  kErase = 3,
  kTake = 4,
  kAppend = 5,
  kAdd = 6,
  kGet = 7,
  kClear = 8,
  kClearAll = 9,
  kPutUntil = 10,
  kPutKeeping = 11,
  kSetEnd = 12,
  kDropEnd = 13,
  kExpire = 14,
  kTimeLeft = 15,
  kEndTime = 16,
  kIfAbsent = 17,
  kIfPresent = 18,
  kIfRevision = 19,
  kPublish = 20,
  kPublishSharded = 21,
  kRemove = 22,
  kOwn = 23,
  // The higher numbers belong to families, which name them in their own headers, such as hash.h.
};
// The number of the first operation of a family.
inline constexpr size_t kBasicOperations = 24;
// Not an operation. In a head byte, it means that the operation's number follows.
inline constexpr size_t kLongHead = 31;

// Operation::flags. The first operation of a command that uses the hand (cell.h) has this one.
inline constexpr uint32_t kEmptiesHand = 1;
// From this bit on, each operation defines its own flags.
inline constexpr uint32_t kFirstOwnFlag = 2;

// Whether an operation begins a step. If an operation before the first step fails, the whole
// transaction fails.
enum class Step : uint8_t {
  kSame = 0,   // continues the current step
  kAlone = 1,  // begins a step whose failure undoes only that step
  kAll = 2,    // begins a step whose failure undoes the whole transaction
  // Like kAll, and also begins a *portion*: the following changes get a later revision, and are
  // reported separately. So one transaction can carry the writes of several callers, in order.
  kPortion = 3,
};

// When a key is to expire: after a number of milliseconds, at a wall-clock time, or together with
// another key. The last form has the cluster time, and the wall-clock time to show in replies.
struct Until {
  int64_t ms = 0;
  bool is_wall = false;
  bool expires_after_commit = false;  // if the time is past, expire right after the transaction
  bool is_same = false;
  int64_t same_wall_ms = 0;
};

// The condition of kSetEnd. A key without a TTL counts as expiring later than any other.
enum class EndRule : uint8_t {
  kAlways = 0,
  kIfNone = 1,
  kIfSome = 2,
  kIfLater = 3,
  kIfEarlier = 4,
  kIfSomeEarlier = 5,  // the key has a TTL, and the new expiry is earlier
};
inline constexpr uint8_t kEndRules = 6;

// Why a key was removed.
enum class Gone : uint8_t {
  kErased = 0,  // it was deleted explicitly
  kExpired = 1,
  kEvicted = 2,    // it was evicted to free memory
  kOwnerGone = 3,  // it was ephemeral, and its owner is gone
};
inline constexpr uint8_t kGoneKinds = 4;

// The limit on the combined length of an ephemeral key and its table's name, because together they
// form the key of a row (value/tables/owned_rows.h).
inline constexpr size_t kOwnedNamesBytesMax = kKeyBytesMax - 2;

// Fields that are not operands of the operation's kind are empty or 0.
struct Operation {
  OperationKind kind = OperationKind::kGet;
  Step step = Step::kSame;
  EndRule rule = EndRule::kAlways;
  Gone why = Gone::kErased;
  uint32_t flags = 0;
  std::string_view table;  // empty if it names everything
  std::string_view key;
  std::string_view value;  // or the encoded arguments (arguments.h)
  int64_t delta = 0;       // with arguments, a number that the operation interprets,
  int64_t second = 0;      // and another one
  uint32_t count = 0;      // of the strings in the arguments
  Until until;
  Revision revision;
  uint64_t owner = 0;
};

}  // namespace ram::value
