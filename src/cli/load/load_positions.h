// Keeps the resume positions of a load (load_target.h) right across splits.
//
// A shard stores its position under a hash tag of its first slot, with the end of its range. So
// after a split the parent has the position, and it also holds for the child's keys. A cluster with
// all slots uses no tag, and a split leaves its position in either shard.
//
// Blocking; not thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/client/shard_client.h"
#include "cli/load/load_shards.h"
#include "ram/status.h"

namespace ram::cli {

// Runs a command in the table of positions. Returns the text of the reply; empty for a null.
Result<std::string> run_on_positions(const ShardClient& client, const LoadShard& shard,
                                     const std::vector<std::string_view>& words);

// Gives each shard that has split off since a load of `source` stopped a position of its own.
// Returns the names of the shards in which that load is unfinished. It may be killed and repeated.
Result<std::vector<std::string>> inherit_positions(const ShardClient& client,
                                                   const std::string& source);

}  // namespace ram::cli
