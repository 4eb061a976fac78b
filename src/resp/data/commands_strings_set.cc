// SET SETEX PSETEX MSETEX GETEX: a value and its TTL.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "resp/data/common_replies.h"
#include "resp/data/expiry_args.h"
#include "resp/data/value_condition_args.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace string_set_family {

// ---- replies ----

void answer_ok_or_null(const BatchResult& result, Reply& reply) {
  if (is_beyond(result, reply)) return;
  result.outcome == Outcome::kApplied ? reply.ok() : reply.null();
}

// GETEX with an invalid time, which is an error only if the key exists.
template <EndFault fault>
void answer_fault(const BatchResult& result, Reply& reply) {
  static constexpr std::string_view kName = "getex";
  result.answers.at(0).value ? refuse_end(fault, Words(&kName, 1), reply) : reply.null();
}

// ---- SET ----

struct SetOptions {
  bool absent = false;   // NX
  bool present = false;  // XX
  bool get = false;
  bool keep = false;  // KEEPTTL
  ExpiryArgs end;
  std::optional<ValueCondition> condition;
};

// Returns false if it wrote an error.
bool parse_set(Words words, size_t first, SetOptions& set, Reply& error) {
  Args args(words, error, first);
  while (args.more()) {
    if (args.flag("NX")) {
      set.absent = true;
    } else if (args.flag("XX")) {
      set.present = true;
    } else if (args.flag("GET")) {
      set.get = true;
    } else if (args.flag("KEEPTTL")) {
      set.keep = true;
    } else if (const auto named = ValueCondition::named(args.peek())) {
      args.next();
      args.require(!set.condition || set.condition->flags == named->flags);
      set.condition = {.flags = named->flags, .operand = args.next()};
    } else {
      set.end.take(args);
    }
  }
  args.require(!(set.absent && set.present) && !(set.keep && set.end.unit));
  args.require(!set.condition || !(set.absent || set.present));
  return args.ok() && (!set.condition || set.condition->check(error));
}

void set(WriteCall& call, Reply& error) {
  const std::string_view key = call.words[1];
  if (call.words.size() == 3) {
    call.batch.put(call.table, key, call.words[2]);
    call.answer = answer_ok_or_null;
    return;
  }
  SetOptions options;
  std::optional<Until> end;
  if (!parse_set(call.words, 3, options, error) || !read_end(call, options.end, end, error)) return;
  // A failed NX or IFEQ would discard the value that GET has read, so the two are separate steps.
  const bool gets_first = options.get && (options.absent || options.condition);
  if (gets_first) call.batch.get(call.table, key).step();
  if (options.absent) call.batch.if_absent(call.table, key);
  if (options.present) call.batch.if_present(call.table, key);
  if (options.condition) options.condition->add_to(call);
  // A failed XX means that there was no value.
  if (options.get && !gets_first) call.batch.get(call.table, key);
  put_until(call, key, call.words[2], end, options.keep);
  call.answer = options.get ? answer_old_value : answer_ok_or_null;
}

AccessNeeds needs_of_set(Words words) {
  const Words options = words.subspan(3);
  if (has_word(options, "GET")) return {.key_use = use::kModify};
  const bool compares = std::ranges::any_of(
      options, [](std::string_view word) { return ValueCondition::named(word).has_value(); });
  return {.key_use = compares ? use::kChange : use::kOverwrite};
}

// ---- MSETEX ----

void answer_all_or_none(const BatchResult& result, Reply& reply) {
  if (!is_beyond(result, reply)) reply.integer(int64_t{result.outcome == Outcome::kApplied});
}

void msetex(WriteCall& call, Reply& error) {
  const size_t pairs_end = 2 + 2 * parse_u64(call.words[1]).value_or(0);
  SetOptions options;
  if (!parse_set(call.words, pairs_end, options, error)) return;
  if (options.get || options.condition) return error.error(kSyntaxError);
  std::optional<Until> end;
  if (!read_end(call, options.end, end, error)) return;
  // The conditions come first, because a key may be named twice.
  for (size_t i = 2; i < pairs_end; i += 2) {
    if (options.absent) call.batch.if_absent(call.table, call.words[i]);
    if (options.present) call.batch.if_present(call.table, call.words[i]);
  }
  for (size_t i = 2; i < pairs_end; i += 2) {
    put_until(call, call.words[i], call.words[i + 1], end, options.keep);
  }
  call.answer = answer_all_or_none;
}

// ---- SETEX, PSETEX ----

template <bool in_seconds>
void setex(WriteCall& call, Reply& error) {
  const ExpiryArgs words{.unit = TimeUnit{.in_seconds = in_seconds}, .time = call.words[2]};
  std::optional<Until> end;
  if (!read_end(call, words, end, error)) return;
  call.batch.put(call.table, call.words[1], call.words[3], *end);
  call.answer = answer_ok_or_null;
}

// ---- GETEX ----

void getex(WriteCall& call, Reply& error) {
  Args args(call.words, error);
  const std::string_view key = args.next();
  bool persist = false;
  ExpiryArgs words;
  while (args.more()) {
    if (args.flag("PERSIST")) {
      persist = true;
    } else {
      words.take(args);
    }
  }
  args.require(!(persist && words.unit));
  if (!args.ok()) return;
  call.batch.get(call.table, key);
  call.answer = answer_old_value;
  if (persist) call.batch.persist(call.table, key);
  if (!words.unit) return;
  std::optional<Until> end;
  switch (parse_end(words, call.context.clock->wall(), end)) {
    case EndFault::kNone:
      call.batch.expire(call.table, key, *end);
      break;
    case EndFault::kMalformed:
      call.answer = answer_fault<EndFault::kMalformed>;
      break;
    case EndFault::kOutOfRange:
      call.answer = answer_fault<EndFault::kOutOfRange>;
      break;
  }
}

constexpr uint32_t kGrows = kWrite | kDenyOom;

const Command kRows[] = {
    row("getex",
        "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds "
        "| PERSIST]",
        -2, kWrite | kFast, one_key(use::kModify), "O(1)",
        "Returns a value and sets its TTL. PERSIST removes the TTL.",
        "bulk; null if the key is absent", getex, "0.2.0")
        .with_ttl(TtlForm::kOption),
    row("msetex",
        "numkeys key value [key value ...] [NX|XX] [EX seconds | PX milliseconds | EXAT "
        "unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
        -4, kGrows, {counted_keys(1, use::kOverwrite, NumkeysErrors::kAsMsetex)}, "O(n), n: keys",
        "Sets several keys atomically, with the same TTL: with NX only if all are absent, with XX "
        "only if all exist.",
        "integer: 1 if they were set, else 0", msetex, "0.3.0")
        .with_ttl(TtlForm::kOption),
    row("psetex", "key milliseconds value", 4, kGrows, one_key(use::kOverwrite), "O(1)",
        "Sets a key with a TTL in milliseconds.", "OK", setex<false>, "0.2.0")
        .with_ttl(TtlForm::kMilliseconds),
    row("set",
        "key value [NX | XX | IFEQ value | IFNE value | IFDEQ digest | IFDNE digest] [GET] [EX "
        "seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
        "unix-time-milliseconds | KEEPTTL]",
        -3, kGrows, one_key(use::kModify | use::kVariable), "O(1)",
        "Sets a key: with NX only if it is absent, with XX only if it exists. IFEQ and IFNE "
        "compare the current value, and IFDEQ and IFDNE its DIGEST; an absent key is equal to "
        "nothing. EX and PX set a TTL, "
        "EXAT and PXAT an expiry time, and KEEPTTL keeps the current one. Without them the key "
        "does not expire.",
        "OK, or null if a condition prevented the write. With GET, a bulk: the old value, or null "
        "if "
        "the key was absent",
        set)
        .inspected_by(needs_of_set)
        .with_ttl(TtlForm::kOption, 1),
    row("setex", "key seconds value", 4, kGrows, one_key(use::kOverwrite), "O(1)",
        "Sets a key with a TTL in seconds.", "OK", setex<true>, "0.2.0")
        .with_ttl(TtlForm::kSeconds),
};

}  // namespace string_set_family
}  // namespace

std::span<const Command> string_set_commands() {
  return string_set_family::kRows;
}

}  // namespace ram::resp
