// SET SETEX PSETEX GETEX: a value, and when it ends.
#include <optional>
#include <string>

#include "base/ascii.h"
#include "resp/data/common_replies.h"
#include "resp/data/expiry_args.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace set_family {

// ---- answers ----

bool answer_ok_or_null(const WriteAnswer& answer, Reply& reply) {
  if (is_beyond(answer, reply)) return true;
  answer.result.outcome == Outcome::kApplied ? reply.ok() : reply.null();
  return true;
}

bool answer_value_before(const WriteAnswer& answer, Reply& reply) {
  return is_beyond(answer, reply) || answer_old_value(answer, reply);
}

// SET key value NX GET: the value that was in the way, or null and the write took effect.
//
// A failed condition brings no value with it. But when the answer is here, this node has applied
// the transaction, so what it holds now is a state between the call and its reply: the command
// takes its place in it, sees the key, writes nothing. If the key has gone again meanwhile the
// condition would now hold: the transaction runs once more. Nothing else of this connection is
// under way (exclusive), so none of its later writes is seen.
bool answer_blocking_value(const WriteAnswer& answer, Reply& reply) {
  if (is_beyond(answer, reply)) return true;
  if (answer.result.outcome == Outcome::kApplied) {
    reply.null();
    return true;
  }
  const Moment now = answer.node->moment();
  const std::optional<Found> found = now.get(answer.table, answer.words[1]);
  if (!found) return false;
  reply.bulk(found->value);
  return true;
}

// GETEX with a time that is wrong: that matters only where there is a key.
template <EndFault fault>
bool answer_fault(const WriteAnswer& answer, Reply& reply) {
  static constexpr std::string_view kName = "getex";
  if (answer.result.answers.at(0).value) {
    refuse_end(fault, Words(&kName, 1), reply);
  } else {
    reply.null();
  }
  return true;
}

// ---- SET ----

struct SetOptions {
  bool absent = false;   // NX
  bool present = false;  // XX
  bool get = false;
  bool keep = false;  // KEEPTTL
  EndWords end;
};

// False: a word is unknown, or two of them exclude each other.
bool parse_set(Words options, SetOptions& set) {
  for (size_t i = 0; i < options.size(); ++i) {
    if (is_word(options[i], "NX")) {
      set.absent = true;
    } else if (is_word(options[i], "XX")) {
      set.present = true;
    } else if (is_word(options[i], "GET")) {
      set.get = true;
    } else if (is_word(options[i], "KEEPTTL")) {
      set.keep = true;
    } else if (!set.end.take(options, i)) {
      return false;
    }
  }
  return !(set.absent && set.present) && !(set.keep && set.end.unit);
}

bool set(WriteCall& call, Reply& error) {
  const std::string_view key = call.words[1];
  SetOptions options;
  if (!parse_set(call.words.subspan(3), options)) {
    error.error(kSyntaxError);
    return false;
  }
  std::optional<Until> end;
  if (!read_end(call, options.end, end, error)) return false;
  // What is in the way is read first, by a step of its own.
  const bool reads_first = options.get && options.absent && call.in_transaction;
  if (reads_first) call.batch.get(call.table, key).step();
  if (options.absent) call.batch.if_absent(call.table, key);
  if (options.present) call.batch.if_present(call.table, key);
  // With XX a failed condition says as much: there was no value.
  const bool reads = options.get && !options.absent;
  if (reads) call.batch.get(call.table, key);
  put_until(call, call.words[2], end, options.keep);
  call.exclusive |= options.get && options.absent;
  call.answer = reads || reads_first ? answer_value_before
                : options.get        ? answer_blocking_value
                                     : answer_ok_or_null;
  return true;
}

// ---- SETEX, PSETEX ----

bool set_for(WriteCall& call, TimeUnit unit, Reply& error) {
  std::optional<Until> end;
  if (!read_end(call, {.unit = unit, .time = call.words[2]}, end, error)) return false;
  call.batch.put(call.table, call.words[1], call.words[3], *end);
  call.answer = answer_ok_or_null;
  return true;
}

bool setex(WriteCall& call, Reply& error) {
  return set_for(call, {.in_seconds = true}, error);
}
bool psetex(WriteCall& call, Reply& error) {
  return set_for(call, {}, error);
}

// ---- GETEX ----

bool getex(WriteCall& call, Reply& error) {
  const std::string_view key = call.words[1];
  const Words options = call.words.subspan(2);
  bool persist = false;
  EndWords words;
  bool good = true;
  for (size_t i = 0; i < options.size() && good; ++i) {
    if (is_word(options[i], "PERSIST")) {
      persist = true;
    } else {
      good = words.take(options, i);
    }
  }
  if (!good || (persist && words.unit)) {
    error.error(kSyntaxError);
    return false;
  }
  call.batch.get(call.table, key);
  call.answer = answer_value_before;
  if (persist) call.batch.persist(call.table, key);
  if (!words.unit) return true;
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
  return true;
}

constexpr uint32_t kGrows = kWrite | kDenyOom;

const Command kRows[] = {
    row("getex",
        "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds "
        "| PERSIST]",
        -2, kWrite | kFast, kOneKey, "O(1)",
        "The value of a key, which is given an end, or with PERSIST loses it.",
        "bulk; null if there is none", getex, "0.2.0"),
    row("psetex", "key milliseconds value", 4, kGrows, kOneKey, "O(1)",
        "Sets a key, which ends after that time.", "OK", psetex, "0.2.0"),
    row("set",
        "key value [NX|XX] [GET] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
        "unix-time-milliseconds | KEEPTTL]",
        -3, kGrows, kOneKey, "O(1)",
        "Sets a key; with NX only if it is absent, with XX only if it exists. It ends after that "
        "time or at that time; with KEEPTTL when it would have before; else it stays.",
        "OK, or null if NX or XX forbade it; with GET a bulk: the value before, null if there was "
        "none",
        set),
    row("setex", "key seconds value", 4, kGrows, kOneKey, "O(1)",
        "Sets a key, which ends after that time.", "OK", setex, "0.2.0"),
};

}  // namespace set_family
}  // namespace

std::span<const Command> set_commands() {
  return set_family::kRows;
}

}  // namespace ram::resp
