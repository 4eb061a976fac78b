// Finds all shards of a deployment, by their maps and their calls, and asks the leader of each.
//
// Blocking; thread-safe.
#pragma once

#include <string>
#include <vector>

#include "base/shard_admin.h"
#include "cli/client/shard_client.h"
#include "ram/status.h"

namespace ram::cli {

struct FoundShard {
  std::string name;
  SlotRange range;             // by the maps, unless its leader has `self`
  Result<ShardReport> report;  // of its leader

  ServedSlots served() const;
};

// The report of the typed node, which must be a member of a shard's cluster.
Result<ShardReport> ask_typed_shard(const ShardClient& client);

// Returns the shards in the order of their slots. `known` has the report of the typed node, and
// then any others that may lead to a shard. With `only`, no other shard is asked or returned.
std::vector<FoundShard> walk_shards(const ShardClient& client,
                                    const std::vector<ShardReport>& known,
                                    const std::string& only = "");

// Empty if exactly one shard serves each slot.
std::string slot_coverage_fault(const std::vector<FoundShard>& shards);

}  // namespace ram::cli
