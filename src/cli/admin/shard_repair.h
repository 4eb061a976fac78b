// Carries out the steps of node::plan_repair(), for `ram shard repair` and `restore`.
//
// Blocking; main thread only.
#pragma once

#include <string>
#include <vector>

#include "cli/admin/shard_attempts.h"
#include "cli/client/definitions.h"
#include "cli/client/shard_client.h"
#include "node/shards/repair_plan.h"
#include "ram/status.h"

namespace ram::cli {

// The reports of the leaders of the nodes that --also names.
Result<std::vector<ShardReport>> ask_also(const ShardClient& client,
                                          const std::vector<std::string>& addresses);

// Runs steps until one is kDone or kLoad, and returns that one. An error is kInvalid to give up,
// and otherwise asks for a new report. `dumped` are the shard's definitions after a total loss.
Result<node::RepairStep> attempt_repair(const ShardClient& client, node::RepairInput input,
                                        const std::vector<std::string>& also, ShardNotes& notes,
                                        const Definitions& dumped = {});

}  // namespace ram::cli
