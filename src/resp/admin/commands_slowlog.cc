// SLOWLOG.
#include <algorithm>
#include <optional>

#include "resp/protocol/numbers.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/front.h"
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
  const auto& entries = call.front().slow_log().entries();
  size_t count = std::min<size_t>(entries.size(), 10);
  if (call.words.size() > 2) {
    const std::optional<int64_t> wanted = parse_i64(call.words[2]);
    if (!wanted || *wanted < -1 || call.words.size() > 3) {
      return reply.error("ERR count should be greater than or equal to -1");
    }
    count = *wanted == -1 ? entries.size() : std::min(entries.size(), static_cast<size_t>(*wanted));
  }
  reply.array(count);
  for (size_t i = 0; i < count; ++i) write(entries[i], reply);
}

void len(ControlCall& call, Reply& reply) {
  reply.integer(uint64_t{call.front().slow_log().entries().size()});
}

void reset(ControlCall& call, Reply& reply) {
  call.front().slow_log().clear();
  reply.ok();
}

constexpr uint32_t kAlways = kAdmin | kLoading | kStale;

const Command kRows[] = {
    row("slowlog", "subcommand ...", -2, kContainer, "",
        "The commands that took longest of late, at this node.", "", {}, "0.2.0"),
    row("slowlog|get", "[count]", -2, kAlways, "O(n), n: entries",
        "The last 10 that took `slowlog-log-slower-than` microseconds or more, or so many; -1: "
        "all, of which `slowlog-max-len` are kept. CONFIG SET changes both. A command takes from "
        "when it was read until it is answered, a write so as long as its majority; of those in a "
        "pipeline that waited together, the first is kept. Of its words "
        "only the name and the first key are kept, as the others may be secret.",
        "array of arrays: id, when (seconds since 1970), how long (microseconds), words, the "
        "client's address and name",
        get, "0.2.0"),
    help_row("slowlog|help"),
    row("slowlog|len", "", 2, kAlways, "O(1)", "How many entries there are.", "integer", len,
        "0.2.0"),
    row("slowlog|reset", "", 2, kAlways, "O(1)", "Forgets them.", "OK", reset, "0.2.0"),
};

}  // namespace slowlog_family
}  // namespace

std::span<const Command> slowlog_commands() {
  return slowlog_family::kRows;
}

}  // namespace ram::resp
