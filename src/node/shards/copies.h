// Which nodes a shard admits, and which of them bootstrap its child (docs/internals/shards.md).
//
// Pure functions.
#pragma once

#include <cstddef>
#include <string>

#include "base/shard_rows.h"
#include "consensus/configuration.h"
#include "machine/machine.h"
#include "node/core_options.h"
#include "node/peer/member_description.h"

namespace ram::node {

// Whether a node with `options` is a copy in the shard of `table`.
bool is_copy_in(const ShardTable& table, const CoreOptions& options);

// Why a node with this --shard, which may be empty, cannot be an ordinary member. Returns an empty
// string if it can.
std::string why_wrong_shard(const ShardTable& table, const std::string& shard);
// Why `joiner` is refused. Returns an empty string if it is admitted.
std::string why_shard_refuses(const machine::Machine& machine, const MemberDescription& joiner,
                              size_t memory_limit);
// Whether the leader must remove `server`, although it may be running.
bool belongs_elsewhere(const ShardTable& table, const consensus::Server& server);

// The first members of the child of the open split. None if there is no such split, or if the shard
// is in doubt.
consensus::Configuration founders_of(const machine::Machine& machine);

}  // namespace ram::node
