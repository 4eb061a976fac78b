#include "resp/data/expiry_args.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <string>

#include "base/ascii.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"

namespace ram::resp {

std::optional<TimeUnit> unit_of(std::string_view word) {
  if (is_word(word, "EX")) return TimeUnit{.in_seconds = true};
  if (is_word(word, "PX")) return TimeUnit{};
  if (is_word(word, "EXAT")) return TimeUnit{.in_seconds = true, .is_wall = true};
  if (is_word(word, "PXAT")) return TimeUnit{.is_wall = true};
  return std::nullopt;
}

std::optional<TtlArgument> find_ttl(const Command& command, Words words) {
  if (command.ttl.form == TtlForm::kNone) return std::nullopt;
  const KeySpec::Positions keys = command.keys.begin()->find(words);
  if (keys.begin == keys.end) return std::nullopt;
  size_t at = keys.end + command.ttl.skipped;
  if (command.ttl.form < TtlForm::kOption) {
    return TtlArgument{at, command.ttl.form == TtlForm::kSeconds ? 1'000 : 1};
  }
  std::optional<TtlArgument> last;  // an option may be repeated
  for (; at + 1 < words.size(); ++at) {
    if (const std::optional<TimeUnit> unit = unit_of(words[at])) {
      last = TtlArgument{++at, unit->in_seconds ? 1'000 : 1};
    } else if (is_word(words[at], "IFEQ") || is_word(words[at], "IFNE")) {
      ++at;  // a value, which may look like an option
    } else if (command.ttl.form != TtlForm::kOption && is_word(words[at], "FIELDS")) {
      const uint64_t count = std::min<uint64_t>(parse_u64(words[at + 1]).value_or(0), words.size());
      at += 1 + count * (command.ttl.form == TtlForm::kOptionOfPairs ? 2 : 1);
    }
  }
  return last;
}

std::optional<Until> until(int64_t time, TimeUnit unit, WallMs now) {
  int64_t ms = time;
  if (unit.in_seconds && __builtin_mul_overflow(time, 1000, &ms)) return std::nullopt;
  const std::chrono::milliseconds whole(ms);
  if (unit.is_wall) return Until(std::chrono::sys_time<std::chrono::milliseconds>(whole));
  // Redis checks for overflow against the wall clock.
  if (ms > std::numeric_limits<int64_t>::max() - static_cast<int64_t>(now)) return std::nullopt;
  return Until(whole);
}

void ExpiryArgs::take(Args& args) {
  const std::optional<TimeUnit> named = unit_of(args.next());
  args.require(named && (!unit || unit == named));
  unit = named;
  time = args.next();
}

void ExpiryRules::take(Args& args) {
  if (args.flag("NX")) {
    none = true;
  } else if (args.flag("XX")) {
    some = true;
  } else if (args.flag("GT")) {
    later = true;
  } else if (args.flag("LT")) {
    earlier = true;
  } else {
    args.fail("ERR Unsupported option " + std::string(args.peek()));
  }
}

EndRule ExpiryRules::finish(Args& args) const {
  args.require(!none || !(some || later || earlier),
               "ERR NX and XX, GT or LT options at the same time are not compatible");
  args.require(!later || !earlier, "ERR GT and LT options at the same time are not compatible");
  if (none) return EndRule::kIfNone;
  if (later) return EndRule::kIfLater;  // never true without a TTL
  if (earlier) return some ? EndRule::kIfSomeEarlier : EndRule::kIfEarlier;
  return some ? EndRule::kIfSome : EndRule::kAlways;
}

EndFault parse_end(const ExpiryArgs& words, WallMs now, std::optional<Until>& end) {
  const std::optional<int64_t> time = parse_i64(words.time);
  if (!time) return EndFault::kMalformed;
  if (*time > 0) end = until(*time, *words.unit, now);
  return end ? EndFault::kNone : EndFault::kOutOfRange;
}

bool read_end(const WriteCall& call, const ExpiryArgs& words, std::optional<Until>& end,
              Reply& error) {
  if (!words.unit) return true;
  const EndFault fault = parse_end(words, call.context.clock->wall(), end);
  if (fault != EndFault::kNone) refuse_end(fault, call.words, error);
  return fault == EndFault::kNone;
}

void put_until(WriteCall& call, std::string_view key, std::string_view value,
               const std::optional<Until>& end, bool keeps) {
  if (end) {
    call.batch.put(call.table, key, value, *end);
  } else if (keeps) {
    call.batch.put_keeping_end(call.table, key, value);
  } else {
    call.batch.put(call.table, key, value);
  }
}

bool is_beyond(const BatchResult& result, Reply& reply) {
  if (result.outcome != Outcome::kOverflow) return false;
  reply.error("ERR invalid expire time");
  return true;
}

void refuse_end(EndFault fault, Words words, Reply& error) {
  fault == EndFault::kMalformed ? error.error(kNotAnInteger) : refuse_time(words, error);
}

void refuse_time(Words words, Reply& error) {
  error.error("ERR invalid expire time in '" + to_lower(words[0]) + "' command");
}

}  // namespace ram::resp
