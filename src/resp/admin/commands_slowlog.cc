// MONITOR and SLOWLOG.
#include <cstdint>
#include <optional>
#include <vector>

#include "resp/protocol/numbers.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/front.h"
#include "resp/session/server_state.h"
#include "resp/stats/slow_log.h"

namespace ram::resp {
namespace {
namespace slowlog_family {

void write(const SlowLog::Entry& entry, Reply& reply) {
  reply.array(6);
  reply.integer(entry.id);
  reply.integer(entry.at);
  reply.integer(entry.microseconds);
  reply.array(entry.words.size());
  for (const std::string& word : entry.words) reply.bulk(word);
  reply.bulk(entry.address);
  reply.bulk(entry.name);
}

void get(ControlCall& call, Reply& reply) {
  size_t count = 10;
  if (call.words.size() > 2) {
    const std::optional<int64_t> wanted = parse_i64(call.words[2]);
    if (!wanted || *wanted < -1 || call.words.size() > 3) {
      return reply.error("ERR count should be greater than or equal to -1");
    }
    count = *wanted == -1 ? SIZE_MAX : static_cast<size_t>(*wanted);
  }
  const std::vector<SlowLog::Entry> entries = call.server().slow_log().latest(count);
  reply.array(entries.size());
  for (const SlowLog::Entry& entry : entries) write(entry, reply);
}

void len(ControlCall& call, Reply& reply) {
  reply.integer(uint64_t{call.server().slow_log().size()});
}

void reset(ControlCall& call, Reply& reply) {
  call.server().slow_log().clear();
  reply.ok();
}

void monitor(ControlCall& call, Reply& reply) {
  if (!call.may_wait()) return reply.error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  call.front().monitors().add(call.connection());
  reply.ok();
}

constexpr uint32_t kAlways = kAdmin | kLoading | kStale;

const Command kRows[] = {
    row("monitor", "", 1, kAlways, "O(1)",
        "Streams the commands that clients send to this node, until RESET. Administrative commands "
        "are left out, and credentials are redacted. A monitor that falls behind is closed by the "
        "`pubsub` class of `client-output-buffer-limit`.",
        "OK, then a simple string for each command", monitor, "0.4.0"),
    row("slowlog", "subcommand ...", -2, kContainer, "", "The recent slow commands on this node.",
        "", {}, "0.2.0"),
    row("slowlog|get", "[count]", -2, kAlways, "O(n), n: entries",
        "The latest commands that took at least `slowlog-log-slower-than` microseconds: 10 by "
        "default, or all for -1. The log keeps `slowlog-max-len` entries. CONFIG SET changes both "
        "settings. A command is timed from when it was read until it was answered, so a write "
        "includes its commit. Of pipelined commands that waited together, only the first is "
        "logged. An entry has only the command's name and first key, because other arguments may "
        "be secret.",
        "array of arrays: ID, Unix time in seconds, duration in microseconds, arguments, client "
        "address, client name",
        get, "0.2.0"),
    help_row("slowlog|help"),
    row("slowlog|len", "", 2, kAlways, "O(1)", "The number of entries.", "integer", len, "0.2.0"),
    row("slowlog|reset", "", 2, kAlways, "O(1)", "Deletes all entries.", "OK", reset, "0.2.0"),
};

}  // namespace slowlog_family
}  // namespace

std::span<const Command> slowlog_commands() {
  return slowlog_family::kRows;
}

}  // namespace ram::resp
