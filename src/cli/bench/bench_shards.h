// Finds the shards that a benchmark sends its requests to, in ram or in a Redis Cluster.
//
// Blocking; main thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "cli/client/credentials.h"
#include "ram/status.h"

namespace ram::cli {

struct BenchShards {
  // For each shard, those of the typed addresses that belong to it, or else that of its master.
  std::vector<std::vector<std::string>> addresses;
  std::vector<uint16_t> shard_of_slot = {};  // empty with one shard
};

// Servers that do not list several shards count as one. Fails if a shard cannot be reached.
Result<BenchShards> find_bench_shards(const std::vector<std::string>& typed,
                                      const Credentials& credentials,
                                      std::chrono::milliseconds timeout);

}  // namespace ram::cli
