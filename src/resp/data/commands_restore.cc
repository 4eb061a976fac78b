// DUMP RESTORE: a value in Redis' own format.
#include <optional>
#include <string>

#include "base/ascii.h"
#include "resp/data/edits.h"
#include "resp/data/expiry_args.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/redis_string.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace restore_family {

bool dump(ReadCall& call, Reply& reply) {
  const std::optional<Found> found = call.get(call.words[1]);
  found ? reply.bulk(to_redis(found->value)) : reply.null();
  return true;
}

struct RestoreOptions {
  bool replaces = false;
  bool is_wall = false;  // ABSTTL
};

// Returns the error; empty: there is none. What Redis keeps to choose whom to evict is only looked
// at.
std::string_view parse_options(Words options, RestoreOptions& restore) {
  bool idle = false;
  bool frequency = false;
  for (size_t i = 0; i < options.size(); ++i) {
    const bool has_more = i + 1 < options.size();
    if (is_word(options[i], "REPLACE")) {
      restore.replaces = true;
    } else if (is_word(options[i], "ABSTTL")) {
      restore.is_wall = true;
    } else if (is_word(options[i], "IDLETIME") && has_more && !frequency) {
      const std::optional<int64_t> seconds = parse_i64(options[++i]);
      if (!seconds) return kNotAnInteger;
      if (*seconds < 0) return "ERR Invalid IDLETIME value, must be >= 0";
      idle = true;
    } else if (is_word(options[i], "FREQ") && has_more && !idle) {
      const std::optional<int64_t> often = parse_i64(options[++i]);
      if (!often) return kNotAnInteger;
      if (*often < 0 || *often > 255) return "ERR Invalid FREQ value, must be >= 0 and <= 255";
      frequency = true;
    } else {
      return kSyntaxError;
    }
  }
  return {};
}

struct Restored {
  std::string value;
  std::optional<Until> end;
};

// What is to be put; nothing: `error` was written.
std::optional<Restored> read(Words words, bool is_wall, WallMs now, Reply& error) {
  const std::optional<int64_t> time = parse_i64(words[2]);
  if (!time || *time < 0) {
    error.error(time ? "ERR Invalid TTL value, must be >= 0" : kNotAnInteger);
    return std::nullopt;
  }
  Result<std::string> value = from_redis(words[3]);
  if (!value.ok()) {
    error.error(value.status());
    return std::nullopt;
  }
  Restored restored{.value = *std::move(value), .end = std::nullopt};
  if (*time == 0) return restored;
  restored.end = until(*time, {.in_seconds = false, .is_wall = is_wall}, now);
  if (restored.end) return restored;
  refuse_time(words, error);
  return std::nullopt;
}

constexpr std::string_view kBusy = "BUSYKEY Target key name already exists.";

bool answer_restored(const WriteAnswer& answer, Reply& reply) {
  if (is_beyond(answer, reply)) return true;
  answer.result.outcome == Outcome::kApplied ? reply.ok() : reply.error(kBusy);
  return true;
}

bool restore(WriteCall& call, Reply& error) {
  RestoreOptions options;
  if (const std::string_view wrong = parse_options(call.words.subspan(4), options);
      !wrong.empty()) {
    error.error(wrong);
    return false;
  }
  const std::optional<Restored> restored =
      read(call.words, options.is_wall, call.clock.wall(), error);
  if (!restored) return false;
  const std::string_view key = call.words[1];
  if (!options.replaces) call.batch.if_absent(call.table, key);
  call_it(call, "g restore");
  restored->end ? call.batch.put(call.table, key, restored->value, *restored->end)
                : call.batch.put(call.table, key, restored->value);
  call.answer = answer_restored;
  return true;
}

const Command kRows[] = {
    row("dump", "key", 2, kReadonly, kOneKey, "O(n), n: the length of the value",
        "A value as Redis 7.0 dumps it, for RESTORE here or there; but none of more than 1 MiB is "
        "compressed.",
        "bulk; null if there is none", dump, "0.2.0"),
    row("restore",
        "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]", -4,
        kWrite | kDenyOom, kOneKey, "O(n), n: the length of the value",
        "Sets a key to a string that a Redis of any version has dumped. It ends after `ttl` "
        "milliseconds, with ABSTTL at that time since 1970; 0: it stays. What is wrong about the "
        "words is said first, `BUSYKEY` last, as other nodes may know of the key.",
        "OK; `BUSYKEY` if there is such a key, and no REPLACE", restore, "0.2.0"),
};

}  // namespace restore_family
}  // namespace

std::span<const Command> restore_commands() {
  return restore_family::kRows;
}

}  // namespace ram::resp
