// CLUSTER: with --redis-cluster, clients of Redis Cluster discover the nodes here (shard.h). A node
// accepts a command or redirects it (redirect.h, shard_router.h), so an old list does no harm.
#include <algorithm>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/hash_slot.h"
#include "resp/admin/health.h"
#include "resp/admin/shard.h"
#include "resp/admin/topology.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/server_state.h"

namespace ram::resp {
namespace {
namespace redis_cluster_family {

// Replies with `write`, once the node has reported its status and members.
template <void (*write)(const Topology&, Reply&)>
void with_topology(ControlCall& call, Reply&) {
  TopologyQuery::for_cluster(call).reply(call.later(), write);
}

// After an error clients ask the next node. They would believe an empty list.
void refuse_topology(const Topology& topology, Reply& reply) {
  const Status why =
      topology.why_unlisted.ok() ? why_unwell(topology.status) : topology.why_unlisted;
  if (why.code() == Code::kJoining) return reply.error(why);
  // redis-py 4 strips the first word, and then looks for it in the rest.
  reply.error(Status::unavailable(
      (why.ok() ? "no node advertises an address for clients" : std::string(why.message())) +
      "; after CLUSTERDOWN, ask another node"));
}

template <void (*write)(const Topology&, Reply&)>
void if_serving(const Topology& topology, Reply& reply) {
  topology.shards.empty() ? refuse_topology(topology, reply) : write(topology, reply);
}

template <void (*write)(const ListedShard&, Reply&)>
void each_shard(const Topology& topology, Reply& reply) {
  reply.array(topology.shards.size());
  for (const ListedShard& shard : topology.shards) write(shard, reply);
}

void write_range(SlotRange slots, Reply& reply) {
  reply.integer(uint64_t{slots.first});
  reply.integer(uint64_t{slots.end} - 1);
}

void write_slots(const ListedShard& shard, Reply& reply) {
  std::vector<const ShardNode*> listed;
  for (const ShardNode& node : shard.nodes) {
    if (listed.empty() || node.takes_clients()) listed.push_back(&node);
  }
  reply.array(2 + listed.size());
  write_range(shard.slots, reply);
  for (const ShardNode* node : listed) {
    reply.array(3);  // without the metadata of Redis 7, which older clients reject
    reply.bulk(node->host);
    reply.integer(node->port);
    reply.bulk(redis_node_id(node->id));
  }
}

void write_shard(const ListedShard& shard, Reply& reply) {
  reply.map(2);
  reply.bulk("slots");
  reply.array(2);
  write_range(shard.slots, reply);
  reply.bulk("nodes");
  reply.array(shard.nodes.size());
  for (const ShardNode& node : shard.nodes) {
    const bool is_master = &node == &shard.nodes.front();
    const std::string_view trouble = node.state == MemberState::kCatchingUp ? "loading" : "fail";
    reply.map(7);
    reply.field("id", redis_node_id(node.id));
    reply.field("port", node.port);
    reply.field("ip", node.host);
    reply.field("endpoint", node.host);
    reply.field("role", is_master ? "master" : "replica");
    reply.field("replication-offset", shard.applied - std::min(shard.applied, node.lag));
    reply.field("health", is_master || node.takes_clients() ? "online" : trouble);
  }
}

// id host:port@peer-port flags master ping-sent pong-received epoch link [slots]
std::string node_line(const Topology& topology, const ListedShard& shard, const ShardNode& node) {
  const ShardNode& master = shard.nodes.front();
  const bool is_master = &node == &master;
  std::string text = redis_node_id(node.id) + " " + node.host + ":" + std::to_string(node.port) +
                     "@" + std::to_string(node.peer_port) + " ";
  if (node.id == topology.status.id) text += "myself,";
  text += is_master ? "master" : "slave";
  if (!is_master && !node.takes_clients()) {
    text += ",fail";
  } else if (shard.is_silent) {
    text += ",fail?";
  }
  text += " " + (is_master ? "-" : redis_node_id(master.id));
  text += " 0 0 " + std::to_string(shard.epoch);
  text += node.state == MemberState::kSilent ? " disconnected" : " connected";
  if (is_master) text += " " + std::to_string(shard.slots.first);
  if (is_master && shard.slots.size() > 1) text += "-" + std::to_string(shard.slots.end - 1);
  return text;
}

void write_nodes(const Topology& topology, Reply& reply) {
  std::string text;
  for (const ListedShard& shard : topology.shards) {
    for (const ShardNode& node : shard.nodes) text += node_line(topology, shard, node) + "\n";
  }
  reply.text(text);
}

void write_replicas(const std::string& id, const Topology& topology, Reply& reply) {
  if (topology.shards.empty()) return refuse_topology(topology, reply);
  for (const ListedShard& shard : topology.shards) {
    const std::vector<ShardNode>& nodes = shard.nodes;
    const auto named = std::ranges::find_if(
        nodes, [&id](const ShardNode& node) { return redis_node_id(node.id) == id; });
    if (named == nodes.end()) continue;
    if (named != nodes.begin()) return reply.error("ERR The specified node is not a master");
    reply.array(nodes.size() - 1);
    for (size_t i = 1; i < nodes.size(); ++i) reply.bulk(node_line(topology, shard, nodes[i]));
    return;
  }
  reply.error("ERR Unknown node " + id);
}

void replicas(ControlCall& call, Reply&) {
  TopologyQuery::for_cluster(call).reply(
      call.later(), std::bind_front(write_replicas, one_word(call.words[2].substr(0, 64))));
}

void write_links(int64_t now_ms, const Topology& topology, Reply& reply) {
  if (topology.shards.empty()) return refuse_topology(topology, reply);
  std::vector<ShardNode> peers = topology.nodes;
  std::erase_if(peers, [&topology](const ShardNode& node) {
    return node.id == topology.status.id || node.state == MemberState::kSilent;
  });
  reply.array(2 * peers.size());
  for (const ShardNode& peer : peers) {
    for (const std::string_view direction : {"to", "from"}) {
      reply.map(6);
      reply.field("direction", direction);
      reply.field("node", redis_node_id(peer.id));
      reply.field("create-time", static_cast<uint64_t>(now_ms) - peer.since_ms);
      reply.field("events", "r");
      reply.field("send-buffer-allocated", uint64_t{0});
      reply.field("send-buffer-used", uint64_t{0});
    }
  }
}

void links(ControlCall& call, Reply&) {
  TopologyQuery::for_cluster(call).reply(call.later(),
                                         std::bind_front(write_links, call.wall_us() / 1000));
}

void write_state(const Topology& topology, Reply& reply) {
  if (topology.why_unlisted.code() == Code::kJoining) return refuse_topology(topology, reply);
  // A stopping node lists no shard if it has no other node to send its clients to.
  const bool is_ok = serves_keys(topology.status) && !topology.shards.empty();
  size_t nodes = 0;
  for (const ListedShard& shard : topology.shards) nodes += shard.nodes.size();
  std::string text = is_ok ? "cluster_state:ok\r\n" : "cluster_state:fail\r\n";
  const auto add = [&text](std::string_view name, uint64_t value) {
    text.append("cluster_").append(name).append(":" + std::to_string(value) + "\r\n");
  };
  add("slots_assigned", kSlotCount);
  add("slots_ok", is_ok ? kSlotCount - topology.silent_slots : 0);
  add("slots_pfail", is_ok ? topology.silent_slots : 0);
  add("slots_fail", is_ok ? 0 : kSlotCount);
  add("known_nodes", std::max<size_t>(nodes, 1));
  add("size", std::max<size_t>(topology.shards.size(), 1));
  add("current_epoch", topology.status.term);
  add("my_epoch", topology.status.term);
  reply.text(text);
}

void write_own_id(const Topology& topology, Reply& reply) {
  reply.bulk(redis_node_id(topology.status.id));
}

void write_shard_id(const Topology& topology, Reply& reply) {
  constexpr size_t kDigits = 40;
  reply.bulk(std::string(kDigits - topology.shard_id.size(), '0') + topology.shard_id);
}

void asking(ControlCall&, Reply& reply) {
  reply.ok();
}

void key_slot(ControlCall& call, Reply& reply) {
  reply.integer(uint64_t{slot_of(call.words[2])});
}

void other_subcommand(ControlCall& call, Reply& reply) {
  reply.error(unknown_command(call.words));
}

template <ControlHandler handler>
void if_enabled(ControlCall& call, Reply& reply) {
  if (call.server().options()->redis_cluster) return handler(call, reply);
  reply.error(kClusterDisabled);
}

constexpr uint32_t kAlways = kLoading | kStale | kInScripts;

const Command kRows[] = {
    row("asking", "", 1, kAlways | kFast, "O(1)",
        "Accepted with `--redis-cluster`, but has no effect. ram never replies ASK.", "OK",
        if_enabled<asking>, "0.5.0")
        .also_in("connection"),
    row("cluster", "subcommand ...", -2, kLoading | kStale | kContainer, "O(1)",
        "With `--redis-cluster`, describes the nodes to clients of Redis Cluster as one shard that "
        "has all slots (docs/programming/clients.md). With `--shard`, it lists all shards. "
        "Otherwise "
        "every subcommand fails.",
        "an error, for subcommands that are not listed here", if_enabled<other_subcommand>),
    row("cluster|help", "", 2, kAlways, "O(n), n: subcommands", "Prints this help.",
        "array of lines", if_enabled<command_help>, "0.3.0"),
    row("cluster|info", "", 2, kAlways, "O(n), n: members",
        "The state of the cluster. `cluster_state` is `ok` if this node can serve clients, and "
        "`fail` otherwise. `cluster_slots_pfail` counts the slots of silent shards.",
        "text", if_enabled<with_topology<write_state>>, "0.3.0"),
    row("cluster|keyslot", "name", 3, kAlways, "O(n), n: the length of the name",
        "The hash slot that clients compute for a key.", "integer", if_enabled<key_slot>, "0.3.0"),
    row("cluster|links", "", 2, kAlways, "O(n), n: members",
        "A link to and from each other node that CLUSTER NODES shows as connected. `create-time` "
        "is when that node last changed its state. Buffer sizes are not measured, and are 0.",
        "array of maps; an error if this node cannot serve clients", if_enabled<links>, "0.4.0"),
    row("cluster|myid", "", 2, kAlways, "O(n), n: members",
        "The ID of this node, in 40 digits. It changes at a restart, unless the node resumes from "
        "its data directory.",
        "bulk", if_enabled<with_topology<write_own_id>>, "0.3.0"),
    row("cluster|myshardid", "", 2, kAlways, "O(n), n: members",
        "The ID of this node's shard, in 40 digits.", "bulk",
        if_enabled<with_topology<write_shard_id>>, "0.5.0"),
    row("cluster|nodes", "", 2, kAlways, "O(n), n: members",
        "One line for each node that has a client port. A node that is unreachable, catching up or "
        "leaving has the flag `fail`, and the nodes of a silent shard have `fail?`. The epoch is "
        "the Raft term of the node's shard.",
        "text; an error if this node cannot serve clients",
        if_enabled<with_topology<if_serving<write_nodes>>>, "0.3.0"),
    row("cluster|replicas", "node-id", 3, kAlways | kAdmin, "O(n), n: members",
        "The lines of CLUSTER NODES for the replicas of the master.",
        "array of bulks; an error if the ID is not the master's", if_enabled<replicas>, "0.4.0"),
    row("cluster|shards", "", 2, kAlways, "O(n), n: members",
        "Each shard, with the address, role and health of each node that has a client port.",
        "array of maps; an error if this node cannot serve clients",
        if_enabled<with_topology<if_serving<each_shard<write_shard>>>>, "0.3.0"),
    row("cluster|slaves", "node-id", 3, kAlways | kAdmin, "O(n), n: members",
        "The same as CLUSTER REPLICAS.", "array of bulks", if_enabled<replicas>, "0.4.0"),
    row("cluster|slots", "", 2, kAlways, "O(n), n: members",
        "The slots of each shard. Its master is the leader, or this node while there is no "
        "leader. Its replicas are the other nodes that are up.",
        "array of ranges: the first and last slot, and each node's host, port and ID; an error if "
        "this node "
        "cannot serve clients",
        if_enabled<with_topology<if_serving<each_shard<write_slots>>>>, "0.3.0"),
};

}  // namespace redis_cluster_family
}  // namespace

std::span<const Command> redis_cluster_commands() {
  return redis_cluster_family::kRows;
}

}  // namespace ram::resp
