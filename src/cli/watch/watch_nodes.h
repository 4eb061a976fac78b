// The nodes that `ram watch` can ask: those of the cluster, or of each shard.
//
// Blocking; thread-safe.
#pragma once

#include <string>
#include <vector>

#include "base/hash_slot.h"
#include "cli/client/resp_client.h"
#include "ram/status.h"

namespace ram::cli {

// A cluster without shards is one shard with all slots.
struct WatchedShard {
  SlotRange slots = kAllSlots;
  std::vector<std::string> addresses;  // for clients
  bool has_asked_node = false;
};

// The shards, as `node` knows them. It lists none of its own while it leaves.
Result<std::vector<WatchedShard>> list_watched_shards(RespClient& node);

}  // namespace ram::cli
