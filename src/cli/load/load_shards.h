// The shards that `ram load` writes to, and the share of a command that each of them gets.
//
// Blocking; not thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/hash_slot.h"
#include "base/shard_rows.h"
#include "cli/client/resp_client.h"
#include "cli/client/shard_client.h"
#include "ram/status.h"
#include "resp/protocol/args.h"

namespace ram::cli {

struct LoadShard {
  // Connects to its leader, and allows transactions across slots there. kInvalid: the shard has
  // split since it was found.
  Result<RespClient> connect(const ShardClient& client) const;

  ShardSelf self;
  ShardRow row;
};

// True for each node of a shard, and with --redis-cluster. This needs no right.
Result<bool> is_in_cluster_mode(RespClient& node);
// Whether the node belongs to a shard. This needs no right beyond those of any load.
Result<bool> runs_as_shard(RespClient& node);

// All shards by slot, or the one named `only`.
Result<std::vector<LoadShard>> find_load_shards(const ShardClient& client, const std::string& only);

enum class Share : uint8_t { kOwn, kOther, kAcrossShards };
// Whose command `words` is. One without keys is every shard's. DEL, UNLINK and MSET are reduced to
// the keys in `range`, in `storage`. Requires: it is a known command, and fits its arity.
Share share_of(SlotRange range, resp::Words& words, std::vector<std::string_view>& storage);

}  // namespace ram::cli
