// The shard (shard.h) as it is reported to one client. CLUSTER, INFO, ROLE and HELLO all answer
// from it, so with `--redis-roles leader` they agree on which node is the master.
//
// Values; call the functions on the thread of the call.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "ram/node.h"
#include "resp/admin/shard.h"
#include "resp/registry/calls.h"

namespace ram::resp {

// A shard in the replies of CLUSTER.
struct ListedShard {
  SlotRange slots;
  std::vector<ShardNode> nodes;  // the master first; not empty
  uint64_t applied = 0;
  uint64_t epoch = 0;  // its Raft term; 0: unknown
  bool is_silent = false;
};

struct Topology {
  NodeStatus status;
  std::vector<ShardNode> nodes;  // the master first; empty if this node does not serve
  // By slot. Empty if this node does not serve; if its shard is the reason, `why_unlisted` has it.
  std::vector<ListedShard> shards = {};
  Status why_unlisted = {};
  uint64_t silent_slots = 0;  // also of shards that have no node to list
  std::string shard_id = {};  // at most 32 hexadecimal digits

  // The master, if that is another node.
  const ShardNode* other_master() const {
    return nodes.empty() || nodes.front().id == status.id ? nullptr : &nodes.front();
  }
  // The replicas that take clients, if this node is the master.
  std::vector<ShardNode> own_replicas() const;
  // The replication offset of a node: the last log entry that it is known to have.
  uint64_t offset_of(const ShardNode& node) const {
    return status.applied - std::min(status.applied, node.lag);
  }
};

class TopologyQuery {
 public:
  using Write = std::function<void(const Topology&, Reply&)>;

  static TopologyQuery for_cluster(const ControlCall& call) { return {call, true}; }
  // Finds no nodes unless roles follow the leader, so a node that serves is a master by default.
  static TopologyQuery for_roles(const ControlCall& call);

  // Asks the node, and then finishes the call with `write` or the node's error. Thread-safe.
  void reply(Finish finish, const Write& write) const;

 private:
  TopologyQuery(const ControlCall& call, bool lists_nodes);
  Topology topology_of(const NodeStatus& status, const std::vector<Member>& members) const;

  // Both outlive the reply.
  Node* node_;
  const ServerState* server_;
  bool lists_nodes_;
  ReachedAt reached_;
};

}  // namespace ram::resp
