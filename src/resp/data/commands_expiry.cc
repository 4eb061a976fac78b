// EXPIRE PEXPIRE EXPIREAT PEXPIREAT TTL PTTL EXPIRETIME PEXPIRETIME PERSIST.
#include <chrono>
#include <optional>
#include <string>

#include "base/ascii.h"
#include "resp/data/common_replies.h"
#include "resp/data/expiry_args.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace expiry_family {

// ---- writes ----

struct Rules {
  bool none = false;     // NX
  bool some = false;     // XX
  bool later = false;    // GT
  bool earlier = false;  // LT

  // Nothing: it is no rule.
  bool* named(std::string_view word) {
    if (is_word(word, "NX")) return &none;
    if (is_word(word, "XX")) return &some;
    if (is_word(word, "GT")) return &later;
    if (is_word(word, "LT")) return &earlier;
    return nullptr;
  }
  EndRule rule() const {
    if (none) return EndRule::kIfNone;
    if (later) return EndRule::kIfLater;  // which a key without an end never is
    if (earlier) return some ? EndRule::kIfSomeEarlier : EndRule::kIfEarlier;
    return some ? EndRule::kIfSome : EndRule::kAlways;
  }
};

// Nothing: the words are good; else the error.
std::optional<std::string> parse_rules(Words words, Rules& rules) {
  for (const std::string_view word : words) {
    bool* const named = rules.named(word);
    if (named == nullptr) return "ERR Unsupported option " + std::string(word);
    *named = true;
  }
  if (rules.none && (rules.some || rules.later || rules.earlier)) {
    return "ERR NX and XX, GT or LT options at the same time are not compatible";
  }
  if (rules.later && rules.earlier) {
    return "ERR GT and LT options at the same time are not compatible";
  }
  return std::nullopt;
}

bool answer_number(const WriteAnswer& answer, Reply& reply) {
  if (answer.result.outcome != Outcome::kApplied) {
    // The leader's clock is ahead of ours: it is beyond 64 bits there.
    reply.error("ERR invalid expire time");
  } else {
    reply.integer(answer.result.answers[0].number);
  }
  return true;
}

bool expire_as(WriteCall& call, TimeUnit unit, Reply& error) {
  Rules rules;
  if (const auto wrong = parse_rules(call.words.subspan(3), rules)) {
    error.error(*wrong);
    return false;
  }
  const std::optional<int64_t> time = parse_i64(call.words[2]);
  if (!time) {
    error.error(kNotAnInteger);
    return false;
  }
  const std::optional<Until> end = until(*time, unit, call.clock.wall());
  if (!end) {
    refuse_time(call.words, error);
    return false;
  }
  call.batch.expire(call.table, call.words[1], *end, rules.rule());
  call.answer = answer_number;
  return true;
}

bool expire(WriteCall& call, Reply& error) {
  return expire_as(call, {.in_seconds = true}, error);
}
bool pexpire(WriteCall& call, Reply& error) {
  return expire_as(call, {}, error);
}
bool expireat(WriteCall& call, Reply& error) {
  return expire_as(call, {.in_seconds = true, .is_wall = true}, error);
}
bool pexpireat(WriteCall& call, Reply& error) {
  return expire_as(call, {.is_wall = true}, error);
}

bool persist(WriteCall& call, Reply&) {
  call.batch.persist(call.table, call.words[1]);
  call.answer = answer_number;
  return true;
}

// ---- reads ----

// In milliseconds; -1: the key has no end, -2: there is no such key.
template <class Part>
int64_t ask(const ReadCall& call, Part part) {
  const std::string_view key = call.words[1];
  if (const std::optional<Ending> ending = call.moment.ending(call.table, key)) {
    return part(*ending);
  }
  return call.moment.get(call.table, key) ? -1 : -2;
}

int64_t left(const ReadCall& call) {
  return ask(call, [](const Ending& ending) { return ending.left.count(); });
}
int64_t end_time(const ReadCall& call) {
  return ask(call, [](const Ending& ending) { return ending.at.time_since_epoch().count(); });
}

template <int64_t (*asked)(const ReadCall&)>
bool say_ms(ReadCall& call, Reply& reply) {
  reply.integer(asked(call));
  return true;
}
template <int64_t (*asked)(const ReadCall&)>
bool say_seconds(ReadCall& call, Reply& reply) {
  reply.integer(in_seconds(asked(call)));
  return true;
}

constexpr std::string_view kDone = "integer: 1 if it did, 0 if not, or if there is no such key";
constexpr std::string_view kAsked = "integer; -1 if the key has no end, -2 if there is no such key";

const Command kRows[] = {
    row("expire", "key seconds [NX|XX|GT|LT]", -3, kWrite | kFast, kOneKey, "O(1)",
        "Has a key end after that time: with NX only if it has no end, with XX only if it has one, "
        "with GT only if that is later than its end, with LT only if it is earlier. No end counts "
        "as the latest. A time that is past erases the key.",
        kDone, expire, "0.2.0"),
    row("expireat", "key unix-time-seconds [NX|XX|GT|LT]", -3, kWrite | kFast, kOneKey, "O(1)",
        "The same, at that time of the wall clock.", kDone, expireat, "0.2.0"),
    row("expiretime", "key", 2, kReadonly | kFast, kOneKey, "O(1)",
        "When a key ends, by the wall clock: seconds since 1970.", kAsked, say_seconds<end_time>,
        "0.2.0"),
    row("persist", "key", 2, kWrite | kFast, kOneKey,
        "O(n), n: bytes of the value, which is hashed",
        "Takes its end from a key, which then stays until it is erased.",
        "integer: 1 if it had one, else 0", persist, "0.2.0"),
    row("pexpire", "key milliseconds [NX|XX|GT|LT]", -3, kWrite | kFast, kOneKey, "O(1)",
        "As EXPIRE, in milliseconds.", kDone, pexpire, "0.2.0"),
    row("pexpireat", "key unix-time-milliseconds [NX|XX|GT|LT]", -3, kWrite | kFast, kOneKey,
        "O(1)", "As EXPIREAT, in milliseconds.", kDone, pexpireat, "0.2.0"),
    row("pexpiretime", "key", 2, kReadonly | kFast, kOneKey, "O(1)",
        "As EXPIRETIME, in milliseconds.", kAsked, say_ms<end_time>, "0.2.0"),
    row("pttl", "key", 2, kReadonly | kFast, kOneKey, "O(1)", "As TTL, in milliseconds.", kAsked,
        say_ms<left>, "0.2.0"),
    row("ttl", "key", 2, kReadonly | kFast, kOneKey, "O(1)",
        "How many seconds a key stays yet, by what this node last heard of the time.", kAsked,
        say_seconds<left>, "0.2.0"),
};

}  // namespace expiry_family
}  // namespace

std::span<const Command> expiry_commands() {
  return expiry_family::kRows;
}

}  // namespace ram::resp
