// MEMORY.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "resp/admin/server_info.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/push/completions.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/front.h"
#include "resp/stats/process_memory.h"

namespace ram::resp {
namespace {
namespace memory_family {

// Beside the key and the value, about: the entry's own, its place in the index, and what rounding
// costs.
constexpr uint64_t kBytesPerKey = 64;

bool usage(ReadCall& call, Reply& reply) {
  const Words options = call.words.subspan(3);
  for (size_t i = 0; i < options.size(); i += 2) {
    const bool is_known = is_word(options[i], "SAMPLES") && i + 1 < options.size();
    const std::optional<int64_t> samples = is_known ? parse_i64(options[i + 1]) : std::nullopt;
    if (samples && *samples >= 0) continue;
    reply.error(is_known && !samples ? kNotAnInteger : kSyntaxError);
    return true;
  }
  const std::string_view key = call.words[2];
  const std::optional<Found> found = call.get(key);
  found ? reply.integer(kBytesPerKey + key.size() + found->value.size()) : reply.null();
  return true;
}

bool stats(NodeCall& call, Finish finish, Reply&) {
  const Front* const front = &call.front;  // outlives the reply, which is made on its thread
  Node* const node = &call.node;
  node->status([front, node, finish](const Result<NodeStatus>& status) {
    if (!status.ok()) {
      return finish([why = status.status()](Reply& reply) { reply.error(why); });
    }
    node->tables(answer_with(finish, [front, used = status->memory_bytes](
                                         const std::vector<TableInfo>& tables, Reply& reply) {
      uint64_t keys = 0;
      for (const TableInfo& table : tables) keys += table.size;
      const std::pair<std::string_view, uint64_t> fields[] = {
          {"peak.allocated", std::max(front->memory_peak_bytes(), used)},
          {"total.allocated", used},
          {"startup.allocated", 0},  // the data alone are counted
          {"clients.normal", front->unread_bytes()},
          {"keys.count", keys},
          {"keys.bytes-per-key", keys == 0 ? 0 : used / keys},
          {"dataset.bytes", used},
      };
      reply.map(std::size(fields));
      for (const auto& [name, number] : fields) reply.field(name, number);
    }));
  });
  return true;
}

bool doctor(NodeCall& call, Finish finish, Reply&) {
  call.node.status(answer_with(finish, [](const NodeStatus& status, Reply& reply) {
    reply.text("The data takes " + human_bytes(status.memory_bytes) + " of at most " +
               human_bytes(status.memory_bytes_max) + ", the whole process " +
               human_bytes(resident_bytes()) + " of memory.\n");
  }));
  return true;
}

void purge(LocalCall&, Reply& reply) {
  reply.ok();
}

void malloc_stats(LocalCall&, Reply& reply) {
  reply.bulk("Stats not supported for the current allocator");
}

const Command kRows[] = {
    row("memory", "subcommand ...", -2, kContainer, "", "What takes memory.", "", {}, "0.2.0"),
    row("memory|doctor", "", 2, 0, "O(1)", "What the data and the process take, and may take.",
        "text", doctor, "0.2.0"),
    help_row("memory|help"),
    row("memory|malloc-stats", "", 2, 0, "O(1)", "Says that there are none.", "bulk", malloc_stats,
        "0.2.0"),
    row("memory|purge", "", 2, 0, "O(1)",
        "Accepted: memory that was given up goes back to the system by itself.", "OK", purge,
        "0.2.0"),
    row("memory|stats", "", 2, 0, "O(n), n: tables",
        "Those of Redis' figures that ram has: peak.allocated total.allocated startup.allocated "
        "clients.normal keys.count keys.bytes-per-key dataset.bytes. INFO memory has more.",
        "map", stats, "0.2.0"),
    row("memory|usage", "key [SAMPLES count]", -3, kReadonly, {2, 2, 1}, "O(1)",
        "What a key takes with its value, in bytes, about.", "integer; null if there is none",
        usage, "0.2.0"),
};

}  // namespace memory_family
}  // namespace

std::span<const Command> memory_commands() {
  return memory_family::kRows;
}

}  // namespace ram::resp
