// `ram load` from a file or a pipe, into a cluster or into each of its shards.
#pragma once

#include <vector>

#include "cli/client/shard_client.h"
#include "cli/common/progress.h"
#include "cli/load/load_flags.h"
#include "cli/load/load_shards.h"
#include "cli/load/load_target.h"

namespace ram::cli {

// Returns the exit code. Without `shards`, it loads into the cluster that `connect` reaches.
int load_file(const LoadFlags& flags, const ShardClient& client,
              const std::vector<LoadShard>& shards, const LoadTarget::Connect& connect,
              const LoadTarget::Tell& tell, Progress& progress);

}  // namespace ram::cli
