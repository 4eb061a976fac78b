// Tracks whether this shard hears from the other shards, and what they report
// (docs/internals/shards.md). It sends the periodic status messages ("calls"), and detects the
// health codes shard-silent, shard-differs and shard-rival. It never changes a map or stops a
// shard.
//
// All methods but on_message() require a replica. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/shard_admin.h"
#include "node/local_node.h"
#include "node/memory/memory_budget.h"
#include "node/report/reporter.h"
#include "node/shards/definitions_digest.h"
#include "node/shards/hints.h"
#include "node/shards/shard_log.h"

namespace ram::node {

class ShardContacts {
 public:
  // The references outlive this object.
  ShardContacts(LocalNode& node, const ShardLog& log, const ShardHints& hints,
                const Reporter& reporter, const MemoryBudget& memory)
      : node_(node), log_(log), hints_(hints), reporter_(reporter), memory_(memory) {}

  // Call it with each heartbeat of a node that has --shard, or a `self` row.
  void beat(Instant now);
  void on_hint(Instant now, const ShardHint& hint);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const ShardCallMessage& message);

  // The recent calls of other clusters.
  std::vector<ShardCall> calls(Instant now) const;
  // Adds the other shards and their health reasons to `status`.
  void report(Instant now, NodeStatus& status) const;

 private:
  struct Heard {
    ShardCallMessage message;
    Instant at;
    Instant rival_until = Instant::min();
  };
  struct Watched {
    Instant hinted;  // the last hint, or when this node began to expect hints
    Instant differs_since = kNever;
  };

  void send(Instant now);
  ShardCallMessage own_call(Instant now);
  void watch_map(Instant now);
  bool is_recent(Instant now, const Heard& heard) const;
  const Heard* call_of(ClusterId cluster) const;
  const Heard* newest_call_as(const std::string& name) const;
  void report_shard(Instant now, const ShardRow& row, NodeStatus& status) const;

  LocalNode& node_;
  const ShardLog& log_;
  const ShardHints& hints_;
  const Reporter& reporter_;
  const MemoryBudget& memory_;
  DefinitionsDigest digest_;
  // By cluster, including this one. The last call of a cluster in the map is kept, because it has
  // the names of that cluster's nodes.
  std::map<ClusterId, Heard> heard_;
  std::map<std::string, Watched> watched_;  // the shards that must send this node hints
  Instant next_call_{};
};

}  // namespace ram::node
