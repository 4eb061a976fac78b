// SET SETEX PSETEX GETEX: a value and its TTL.
#include <optional>
#include <string>

#include "resp/data/common_replies.h"
#include "resp/data/expiry_args.h"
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

void answer_value_before(const BatchResult& result, Reply& reply) {
  if (!is_beyond(result, reply)) answer_old_value(result, reply);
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
};

// Returns false if it wrote an error.
bool parse_set(Words words, SetOptions& set, Reply& error) {
  Args args(words, error, 3);
  while (args.more()) {
    if (args.flag("NX")) {
      set.absent = true;
    } else if (args.flag("XX")) {
      set.present = true;
    } else if (args.flag("GET")) {
      set.get = true;
    } else if (args.flag("KEEPTTL")) {
      set.keep = true;
    } else {
      set.end.take(args);
    }
  }
  args.require(!(set.absent && set.present) && !(set.keep && set.end.unit));
  return args.ok();
}

void set(WriteCall& call, Reply& error) {
  const std::string_view key = call.words[1];
  SetOptions options;
  std::optional<Until> end;
  if (!parse_set(call.words, options, error) || !read_end(call, options.end, end, error)) return;
  // A failed NX would discard the value that GET has read, so the two are separate steps.
  call.has_steps = options.get && options.absent;
  if (call.has_steps) call.batch.get(call.table, key).step();
  if (options.absent) call.batch.if_absent(call.table, key);
  if (options.present) call.batch.if_present(call.table, key);
  // A failed XX means that there was no value.
  if (options.get && !options.absent) call.batch.get(call.table, key);
  put_until(call, call.words[2], end, options.keep);
  call.answer = options.get ? answer_value_before : answer_ok_or_null;
}

AccessNeeds needs_of_set(Words words) {
  return {.key_use = has_word(words.subspan(3), "GET") ? use::kModify : use::kOverwrite};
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
  call.answer = answer_value_before;
  if (persist) call.batch.persist(call.table, key);
  if (!words.unit) return;
  std::optional<Until> end;
  switch (parse_end(words, call.clock.wall(), end)) {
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
        "bulk; null if the key is absent", getex, "0.2.0"),
    row("psetex", "key milliseconds value", 4, kGrows, one_key(use::kOverwrite), "O(1)",
        "Sets a key with a TTL in milliseconds.", "OK", setex<false>, "0.2.0"),
    row("set",
        "key value [NX|XX] [GET] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
        "unix-time-milliseconds | KEEPTTL]",
        -3, kGrows, one_key(use::kModify | use::kVariable), "O(1)",
        "Sets a key: with NX only if it is absent, with XX only if it exists. EX and PX set a TTL, "
        "EXAT and PXAT an expiry time, and KEEPTTL keeps the current one. Without them the key "
        "does not expire.",
        "OK, or null if NX or XX prevented the write. With GET, a bulk: the old value, or null if "
        "the key was absent",
        set)
        .inspected_by(needs_of_set),
    row("setex", "key seconds value", 4, kGrows, one_key(use::kOverwrite), "O(1)",
        "Sets a key with a TTL in seconds.", "OK", setex<true>, "0.2.0"),
};

}  // namespace string_set_family
}  // namespace

std::span<const Command> string_set_commands() {
  return string_set_family::kRows;
}

}  // namespace ram::resp
