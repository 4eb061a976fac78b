// When a key is to end, in the words of a request: EX 10, PXAT 1700000000000.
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
  bool in_seconds = false;  // else milliseconds
  bool is_wall = false;     // since 1970, else from now on

  bool operator==(const TimeUnit&) const = default;
};

// "EX" "PX" "EXAT" "PXAT", letters of either case.
std::optional<TimeUnit> unit_of(std::string_view word);

// Nothing: it is beyond 64 bits of milliseconds.
std::optional<Until> until(int64_t time, TimeUnit unit, WallMs now);

// What options of SET and GETEX say about the end.
struct ExpiryArgs {
  std::optional<TimeUnit> unit;  // none: no time was given
  std::string_view time;

  // Takes an option such as EX 10, or fails with a syntax error. A repeated option replaces the
  // earlier one, and a different one is an error.
  void take(Args& args);
};

enum class EndFault : uint8_t { kNone, kMalformed, kOutOfRange };
// Of a key that is set now: the end has to come. Requires: there is a unit.
EndFault parse_end(const ExpiryArgs& words, WallMs now, std::optional<Until>& end);

// The same of a write that is being made, where a time was given. False: `error` was written.
bool read_end(const WriteCall& call, const ExpiryArgs& words, std::optional<Until>& end,
              Reply& error);
// Puts `value` into the first key of the call, until `end`; without one for ever, or, if `keeps`,
// for as long as the one before would have stayed.
void put_until(WriteCall& call, std::string_view value, const std::optional<Until>& end,
               bool keeps);
// The leader's clock is ahead of ours, and the end was beyond 64 bits there: that was the reply.
bool is_beyond(const BatchResult& result, Reply& reply);

// Writes what Redis says to `fault`, which is one, of the command that `words` name.
void refuse_end(EndFault fault, Words words, Reply& error);
void refuse_time(Words words, Reply& error);

}  // namespace ram::resp
