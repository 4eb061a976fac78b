// CLUSTER COUNTKEYSINSLOT and CLUSTER SLOT-STATS.
//
// Keys are not indexed by slot, because every write would pay for that. So these commands scan one
// snapshot, a slice in each turn of the loop, as KEYS does.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/server_port.h"
#include "base/hash_slot.h"
#include "resp/admin/shard.h"
#include "resp/registry/bootstrap.h"
#include "resp/registry/command_table.h"
#include "resp/registry/stream.h"

namespace ram::resp {
namespace {
namespace slot_stats_family {

void count_keys_in_slot(ReadCall& call, Reply& reply) {
  if (!call.context.is_redis_cluster) return reply.error(kClusterDisabled);
  Args args(call.words, reply, 2);
  const int64_t slot = args.integer_in(0, kSlotCount - 1, "ERR Invalid slot");
  if (!args.finish()) return;
  stream(
      call, reply, each_key_in_table(call),
      [slot](Reply&, std::string_view key) { return slot_of(key) == slot; }, count_alone);
}

// The slots that SLOT-STATS lists.
struct Selection {
  int64_t first = 0;
  int64_t last = kSlotCount - 1;
  int64_t limit = kSlotCount;
  int64_t order = 0;  // 1: fewest keys first; -1: most keys first; 0: by slot
};

int64_t parse_between(Args& args, int64_t min, int64_t max, std::string_view error) {
  const int64_t number = args.integer(error);
  args.require(number >= min && number <= max, error);
  return number;
}

Selection parse_order(Args& args) {
  constexpr std::string_view kRepeated = "ERR Multiple filters of the same type are disallowed.";
  args.require(args.flag("KEY-COUNT"), "ERR Unrecognized sort metric for ORDERBY.");
  std::optional<int64_t> limit;
  std::optional<int64_t> order;
  while (args.more()) {
    if (args.option("LIMIT")) {
      args.require(!limit, kRepeated);
      limit =
          parse_between(args, 1, kSlotCount,
                        "ERR Limit has to lie in between 1 and 16384 (maximum number of slots).");
    } else {
      const auto chosen = args.choice<int64_t>({{"ASC", 1}, {"DESC", -1}});
      args.require(!order, kRepeated);
      order = chosen;
    }
  }
  return {.limit = limit.value_or(kSlotCount), .order = order.value_or(-1)};
}

Selection parse_selection(Args& args) {
  if (args.flag("ORDERBY")) return parse_order(args);
  args.require(args.left() == 3 && args.flag("SLOTSRANGE"),
               "ERR unknown subcommand or wrong number of arguments for 'SLOT-STATS'. Try CLUSTER "
               "HELP.");
  constexpr std::string_view kNoSlot = "ERR Invalid or out of range slot";
  Selection range;
  range.first = parse_between(args, 0, kSlotCount - 1, kNoSlot);
  range.last = parse_between(args, 0, kSlotCount - 1, kNoSlot);
  args.require(range.first <= range.last, "ERR Start slot number " + std::to_string(range.first) +
                                              " is greater than end slot number " +
                                              std::to_string(range.last));
  return range;
}

struct Census {
  std::vector<std::string> tables;  // that are left; the last one is being scanned
  std::vector<int64_t> keys = std::vector<int64_t>(kSlotCount);
};

// Scans one more slice. Returns null until all tables are scanned.
const Census* take_census(const ReadCall& call) {
  Progress& progress = *call.progress;
  if (progress.state == nullptr) {
    const auto begun = std::make_shared<Census>();
    call.moment->tables([&begun](std::string_view name) {
      if (is_clients_table(name)) begun->tables.emplace_back(name);
    });
    progress.state = begun;
  }
  Census& census = *static_cast<Census*>(progress.state.get());
  if (census.tables.empty()) return &census;
  progress.position = call.moment->scan_all(
      census.tables.back(), progress.position, call.context.keys_per_turn,
      [&](std::string_view key, const View&) { ++census.keys[slot_of(key)]; });
  if (progress.position == 0) census.tables.pop_back();
  return nullptr;
}

void slot_stats(ReadCall& call, Reply& reply) {
  if (!call.context.is_redis_cluster) return reply.error(kClusterDisabled);
  Args args(call.words, reply, 2);
  const Selection selection = parse_selection(args);
  if (!args.finish()) return;
  const Census* const census = call.progress == nullptr ? nullptr : take_census(call);
  call.is_paused = census == nullptr;
  if (census == nullptr) return;

  const SlotRange served = served_slots(*call.moment).range;
  std::vector<uint16_t> slots;
  for (uint16_t slot = served.first; slot < served.end; ++slot) {
    if (slot >= selection.first && slot <= selection.last) slots.push_back(slot);
  }
  std::ranges::stable_sort(slots, {},
                           [&](uint16_t slot) { return selection.order * census->keys[slot]; });
  slots.resize(std::min(slots.size(), static_cast<size_t>(selection.limit)));
  reply.array(slots.size());
  for (const uint16_t slot : slots) {
    reply.array(2);
    reply.integer(uint64_t{slot});
    reply.map(1);
    reply.field("key-count", static_cast<uint64_t>(census->keys[slot]));
  }
}

const Command kRows[] = {
    row("cluster|countkeysinslot", "slot", 3, kReadonly | kSolo, "O(n), n: keys of the table",
        "The number of keys of the table in one slot. Each call scans the table, so use CLUSTER "
        "SLOT-STATS for many slots.",
        "integer; 0 for a slot of another shard", count_keys_in_slot, "0.5.0"),
    row("cluster|slot-stats", "[SLOTSRANGE first last] [ORDERBY metric] [LIMIT count] [ASC|DESC]",
        -4, kReadonly | kSolo | kAllTables, "O(n), n: keys of all tables",
        "The number of keys in each slot of this shard, in all tables together. It takes either "
        "SLOTSRANGE or `ORDERBY key-count`. Other clients are served during the scan. `ram shard "
        "slots` summarizes it.",
        "array of pairs: a slot, and a map with `key-count`", slot_stats, "0.5.0"),
};

}  // namespace slot_stats_family
}  // namespace

std::span<const Command> slot_stats_commands() {
  return slot_stats_family::kRows;
}

}  // namespace ram::resp
