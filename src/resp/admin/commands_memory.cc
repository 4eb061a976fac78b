// MEMORY.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/server_port.h"
#include "resp/admin/server_info.h"
#include "resp/protocol/words.h"
#include "resp/push/completions.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/every_front.h"
#include "resp/session/front.h"
#include "resp/stats/process_memory.h"

namespace ram::resp {
namespace {
namespace memory_family {

// The approximate overhead of a key: the entry's header, its place in the index, and the rounding
// of allocations.
constexpr uint64_t kBytesPerKey = 64;

void usage(ReadCall& call, Reply& reply) {
  Args args(call.words, reply, 3);
  while (args.option("SAMPLES")) args.integer_in(0, INT64_MAX, kSyntaxError);
  if (!args.finish()) return;
  const std::string_view key = call.words[2];
  const View found = call.peek(key);
  call.count_lookup(found.exists());
  found.exists() ? reply.integer(kBytesPerKey + key.size() + found.memory_bytes()) : reply.null();
}

void stats(ControlCall& call, Reply&) {
  const Front* const front = &call.front();  // outlives the reply, which is made on its thread
  Node* const node = &call.node();
  const Finish finish = call.later();
  collect_reports(call, FrontReport::Detail::kTotals, [=](const ServerReport& report) {
    node->status([=](const Result<NodeStatus>& status) {
      if (!status.ok()) {
        return finish([why = status.status()](Reply& reply) { reply.error(why); });
      }
      node->tables(answer_with(finish, [front, report, used = status->memory_bytes](
                                           const std::vector<TableInfo>& tables, Reply& reply) {
        uint64_t keys = 0;
        for (const TableInfo& table : tables) keys += table.size;
        const std::pair<std::string_view, uint64_t> fields[] = {
            {"peak.allocated", std::max(front->server().memory()->peak(), used)},
            {"total.allocated", used},
            {"startup.allocated", 0},  // the data alone are counted
            {"clients.normal", report().unread_bytes},
            {"keys.count", keys},
            {"keys.bytes-per-key", keys == 0 ? 0 : used / keys},
            {"dataset.bytes", used},
        };
        reply.map(std::size(fields));
        for (const auto& [name, number] : fields) reply.field(name, number);
      }));
    });
  });
}

void doctor(ControlCall& call, Reply&) {
  call.node().status(answer_with(call.later(), [](const NodeStatus& status, Reply& reply) {
    reply.text("The data takes " + human_bytes(status.memory_bytes) + " of at most " +
               human_bytes(status.memory_bytes_max) + ", the whole process " +
               human_bytes(resident_bytes()) + " of memory.\n");
  }));
}

void purge(ControlCall& call, Reply& reply) {
  request_compaction(call.node());
  reply.ok();
}

void malloc_stats(ControlCall&, Reply& reply) {
  reply.bulk("Stats not supported for the current allocator");
}

const Command kRows[] = {
    row("memory", "subcommand ...", -2, kContainer, "", "Memory usage.", "", {}, "0.2.0"),
    row("memory|doctor", "", 2, kInScripts, "O(1)",
        "How much memory the data and the process use, and the limit.", "text", doctor, "0.2.0"),
    help_row("memory|help"),
    row("memory|malloc-stats", "", 2, kInScripts, "O(1)",
        "Replies that the allocator has no statistics.", "bulk", malloc_stats, "0.2.0"),
    row("memory|purge", "", 2, kInScripts, "O(1)",
        "Starts compacting this node's memory now, in the background. `active_defrag_running` in "
        "INFO memory is 1 until that ends. A node also compacts by itself when it is fragmented.",
        "OK", purge, "0.2.0"),
    row("memory|stats", "", 2, kInScripts, "O(n), n: tables",
        "The figures of Redis that apply to ram: peak.allocated total.allocated startup.allocated "
        "clients.normal keys.count keys.bytes-per-key dataset.bytes. INFO memory has more.",
        "map", stats, "0.2.0"),
    row("memory|usage", "key [SAMPLES count]", -3, kReadonly, {key_at(2, use::kMetadata)}, "O(1)",
        "The approximate number of bytes that a key and its value use.",
        "integer, or null if the key is absent", usage, "0.2.0")
        .capturing(Capture::kSmallValue),
};

}  // namespace memory_family
}  // namespace

std::span<const Command> memory_commands() {
  return memory_family::kRows;
}

}  // namespace ram::resp
