// Parsing and applying the expiry arguments of a command, such as EX 10 or PXAT 1700000000000.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/clock.h"
#include "ram/until.h"
#include "resp/protocol/reply.h"
#include "resp/registry/command.h"

namespace ram::resp {

struct TimeUnit {
  bool in_seconds = false;  // true: seconds; false: milliseconds
  bool is_wall = false;     // true: a Unix timestamp; false: relative to now

  bool operator==(const TimeUnit&) const = default;
};

// Parses "EX", "PX", "EXAT" or "PXAT", ignoring case. Returns nullopt for any other word.
std::optional<TimeUnit> unit_of(std::string_view word);

struct TtlArgument {
  size_t index = 0;
  int64_t unit_ms = 1;
};
// Which of `words` is a TTL or a deadline, by the row's TtlSpec. Requires: they fit its arity.
std::optional<TtlArgument> find_ttl(const Command& command, Words words);

// Converts `time` to an Until. Returns nullopt if the expiry time in milliseconds overflows
// int64_t.
std::optional<Until> until(int64_t time, TimeUnit unit, WallMs now);

// The expiry option of a command such as SET or GETEX.
struct ExpiryArgs {
  std::optional<TimeUnit> unit;  // nullopt if no expiry was given
  std::string_view time;

  // Consumes an option such as EX 10, or fails with a syntax error. Repeating the same option
  // replaces the earlier value; combining different options is an error.
  void take(Args& args);
};

// The conditions of EXPIRE and HEXPIRE.
struct ExpiryRules {
  bool none = false;     // NX
  bool some = false;     // XX
  bool later = false;    // GT
  bool earlier = false;  // LT

  // Consumes one of them, or fails.
  void take(Args& args);
  // Fails if they contradict each other.
  EndRule finish(Args& args) const;
};

// Rounds a TTL or a deadline to the nearest second. Keeps the negative codes.
inline int64_t to_seconds(int64_t ms) {
  return ms < 0 ? ms : ms / 1000 + (ms % 1000 >= 500 ? 1 : 0);
}

enum class EndFault : uint8_t { kNone, kMalformed, kOutOfRange };
// Parses the expiry for a key that is being set, and stores it in `end`. The time must be positive.
// Requires: `words.unit` is set.
EndFault parse_end(const ExpiryArgs& words, WallMs now, std::optional<Until>& end);

// Like parse_end(), for a write handler. Leaves `end` unchanged if no expiry was given. On failure,
// writes the error reply to `error` and returns false.
bool read_end(const WriteCall& call, const ExpiryArgs& words, std::optional<Until>& end,
              Reply& error);
// Sets `key` to `value`, expiring at `end`. Without `end`, the key keeps its current
// TTL if `keeps` is true, and otherwise never expires.
void put_until(WriteCall& call, std::string_view key, std::string_view value,
               const std::optional<Until>& end, bool keeps);
// If the expiry time overflowed int64_t on the leader, whose clock may be ahead of this node's,
// writes the error reply and returns true.
bool is_beyond(const BatchResult& result, Reply& reply);

// Write the error that Redis gives for the command in `words`: refuse_end() the one for `fault`,
// which must not be kNone, and refuse_time() "invalid expire time".
void refuse_end(EndFault fault, Words words, Reply& error);
void refuse_time(Words words, Reply& error);

}  // namespace ram::resp
