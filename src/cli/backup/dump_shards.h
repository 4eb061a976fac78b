// Reads the dumps of all shards in the order of their slots, and joins them into one
// (docs/formats/dump.md).
//
// Each part must begin at the slot where the one before has ended, by the ranges of their own
// snapshots. So a split during the dump neither loses a key nor repeats one.
//
// Blocking; not thread-safe.
#pragma once

#include <string>
#include <vector>

#include "base/function_ref.h"
#include "base/shard_rows.h"
#include "cli/client/resp_client.h"
#include "cli/client/shard_client.h"
#include "ram/status.h"

namespace ram::cli {

// Gets whole commands, or an empty string while none is ready.
using DumpOutput = FunctionRef<Status(std::string commands)>;

// Passes a whole dump to its argument.
using DumpSource = FunctionRef<Status(const DumpOutput& output)>;

// Reads the rest of the dump that `node` has started.
Status read_dump(RespClient& node, const DumpOutput& output);

// With `stale` it reads only the typed node's shard, in whatever state that is. The output has its
// tail only if the result is OK. `rivals` gets a sentence for each other deployment that has called
// a shard.
Status dump_shards(const ShardClient& client, bool stale, const DumpOutput& output,
                   std::vector<std::string>& rivals);

// Marks the dump of `source` as that of one shard, and tells the user so.
Status dump_one_shard(const ShardSelf& shard, const DumpSource& source, const DumpOutput& output);

}  // namespace ram::cli
