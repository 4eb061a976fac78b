// DUMP RESTORE: a value in Redis' own format.
#include <optional>
#include <string>

#include "resp/data/edits.h"
#include "resp/data/expiry_args.h"
#include "resp/rdb/payload.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace restore_family {

void dump(ReadCall& call, Reply& reply) {
  const std::optional<Found> found = call.get(call.words[1]);
  found ? reply.bulk(rdb::string_payload(found->value)) : reply.null();
}

struct RestoreOptions {
  bool replaces = false;
  bool is_wall = false;  // ABSTTL
};

// IDLETIME and FREQ serve Redis' eviction. They are only validated.
RestoreOptions take_options(Args& args) {
  RestoreOptions options;
  bool idle = false;
  bool frequency = false;
  while (args.more()) {
    if (args.flag("REPLACE")) {
      options.replaces = true;
    } else if (args.flag("ABSTTL")) {
      options.is_wall = true;
    } else if (!frequency && args.option("IDLETIME")) {
      args.integer_in(0, INT64_MAX, "ERR Invalid IDLETIME value, must be >= 0");
      idle = true;
    } else if (!idle && args.option("FREQ")) {
      args.integer_in(0, 255, "ERR Invalid FREQ value, must be >= 0 and <= 255");
      frequency = true;
    } else {
      args.fail();
    }
  }
  return options;
}

Result<std::string> string_in(std::string_view payload) {
  struct Sink final : rdb::CommandSink {
    void command(Words words) override {
      if (words[0] == "SET") value = std::string(words[2]);
    }
    void left_out(std::string_view what) override {
      value = Status::invalid("ram cannot restore this payload: " + std::string(what));
    }
    Result<std::string> value = Status::invalid("this is not a string; values of ram are strings");
  } sink;
  if (Status read = rdb::read_payload(payload, "", sink); !read.ok()) return read;
  return std::move(sink.value);
}

void answer_restored(const BatchResult& result, Reply& reply) {
  if (is_beyond(result, reply)) return;
  result.outcome == Outcome::kApplied ? reply.ok()
                                      : reply.error("BUSYKEY Target key name already exists.");
}

void restore(WriteCall& call, Reply& error) {
  Args args(call.words, error, 4);
  const RestoreOptions options = take_options(args);
  const int64_t time = args.to_integer(call.words[2]);
  args.require(time >= 0, "ERR Invalid TTL value, must be >= 0");
  if (!args.finish()) return;
  const Result<std::string> value = string_in(call.words[3]);
  if (!value.ok()) return error.error(value.status());
  std::optional<Until> end;
  if (time > 0) {
    end = until(time, {.in_seconds = false, .is_wall = options.is_wall}, call.clock.wall());
    if (!end) return refuse_time(call.words, error);
  }
  if (!options.replaces) call.batch.if_absent(call.table, call.words[1]);
  call_it(call, "g restore");
  put_until(call, *value, end, /*keeps=*/false);
  call.answer = answer_restored;
}

const Command kRows[] = {
    row("dump", "key", 2, kReadonly, one_key(use::kRead), "O(n), n: the length of the value",
        "Serializes a value in the format of Redis 6.2, for RESTORE on ram or Redis. Values above "
        "1 MiB are not compressed.",
        "bulk; null if the key is absent", dump, "0.2.0"),
    row("restore",
        "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]", -4,
        kWrite | kDenyOom, one_key(use::kOverwrite), "O(n), n: the length of the value",
        "Sets a key to a string that any version of Redis has dumped. `ttl` is in milliseconds, or "
        "with ABSTTL a Unix time in milliseconds; 0 means no TTL. Unlike Redis, ram reports "
        "invalid arguments before `BUSYKEY`.",
        "OK; `BUSYKEY` if the key exists and REPLACE is not given", restore, "0.2.0")
        .also_in("dangerous"),
};

}  // namespace restore_family
}  // namespace

std::span<const Command> restore_commands() {
  return restore_family::kRows;
}

}  // namespace ram::resp
