#include "cli/admin/slot_keys.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iomanip>
#include <sstream>
#include <string>
#include <vector>

#include "cli/common/output.h"
#include "cli/load/load_shards.h"

namespace ram::cli {
namespace {
namespace slot_keys {

constexpr int64_t kParts = 8;
constexpr size_t kLargestListed = 5;

struct Slot {
  int64_t number = 0;
  int64_t keys = 0;
  int64_t keys_from_here = 0;  // in this slot and all higher ones
};

// By number; not empty.
Result<std::vector<Slot>> count(const ShardClient& client) {
  Result<RespClient> node = client.connect(client.typed());
  if (!node.ok()) return node.status();
  const Result<RespValue> reply = node->call({"CLUSTER", "SLOT-STATS", "SLOTSRANGE", "0", "16383"});
  if (!reply.ok()) {
    if (!is_plain_error(reason_of(reply.status()))) return reply.status();
    const Result<bool> is_on = is_in_cluster_mode(*node);
    if (!is_on.ok()) return is_on.status();
    if (*is_on) return reply.status();
    return Status::unavailable(client.typed() +
                               " cannot count keys by slot; restart it with --redis-cluster");
  }
  std::vector<Slot> slots;
  for (const RespValue& row : reply->items) {
    if (row.items.size() < 2 || row.items[1].items.size() < 2) continue;
    slots.push_back({.number = row.items[0].integer, .keys = row.items[1].items[1].integer});
  }
  if (slots.empty()) return Status::unavailable("the node serves no slots; see ram shard status");
  int64_t sum = 0;
  for (size_t i = slots.size(); i-- > 0;) slots[i].keys_from_here = sum += slots[i].keys;
  return slots;
}

std::string describe(std::vector<Slot> slots) {
  const int64_t total = slots.front().keys_from_here;
  std::ostringstream out;
  out << total << " keys in slots " << slots.front().number << "-" << slots.back().number << "\n";
  if (total == 0 || slots.size() == 1) return out.str();
  const auto add_row = [&](int64_t slot, int64_t keys) {
    out << std::setw(12) << slot << std::setw(14) << keys << std::setw(7)
        << (200 * keys + total) / (2 * total) << " %\n";
  };

  out << "\n        --at    moves keys    share\n";
  const Slot* listed = nullptr;
  for (int64_t part = kParts - 1; part > 0; --part) {
    // The first slot stays with the parent.
    const auto best = std::ranges::min_element(
        slots.begin() + 1, slots.end(), {},
        [&](const Slot& slot) { return std::abs(slot.keys_from_here * kParts - total * part); });
    const bool divides = best->keys_from_here > 0 && best->keys_from_here < total;
    if (divides && &*best != listed) add_row(best->number, best->keys_from_here);
    listed = &*best;
  }

  out << "\nlargest slot          keys    share\n";
  std::ranges::stable_sort(slots, std::greater<>(), &Slot::keys);
  slots.resize(std::min(slots.size(), kLargestListed));
  for (const Slot& slot : slots) {
    if (slot.keys > 0) add_row(slot.number, slot.keys);
  }
  return out.str();
}

}  // namespace slot_keys
}  // namespace

int run_shard_slots(const ShardClient& client, const ShardArguments&) {
  const Result<std::vector<slot_keys::Slot>> slots = slot_keys::count(client);
  if (!slots.ok()) return fail(kFailed, "shard slots", slots.status().message());
  return finish("shard slots", slot_keys::describe(*slots));
}

}  // namespace ram::cli
