// `ram shard slots`: how many keys each choice of `ram shard split --at` would move.
#pragma once

#include "cli/admin/shard_commands.h"
#include "cli/client/shard_client.h"

namespace ram::cli {

// Prints the result, and returns an ExitCode.
int run_shard_slots(const ShardClient& client, const ShardArguments& arguments);

}  // namespace ram::cli
