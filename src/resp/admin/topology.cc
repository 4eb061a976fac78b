#include "resp/admin/topology.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/hex.h"
#include "resp/admin/health.h"
#include "resp/session/connection.h"
#include "resp/session/redirect.h"
#include "resp/session/server_state.h"

namespace ram::resp {
namespace {

void list_other_shard(const ShardRow& row, SlotRange slots, Topology& topology) {
  ListedShard shard{slots, shard_of(row), row.version.applied.value};
  for (const OtherShard& heard : topology.status.other_shards) {
    if (heard.name != row.name) continue;
    shard.epoch = heard.term;
    shard.is_silent = heard.silent;
  }
  if (shard.is_silent) topology.silent_slots += slots.size();
  if (!shard.nodes.empty()) topology.shards.push_back(std::move(shard));
}

void list_shards(const ShardView& view, Topology& topology) {
  // Unlike the cluster id, the split id outlasts a recovery.
  const std::optional<ShardSelf>& self = view.table().self;
  topology.shard_id =
      self ? hex_of(self->split_id.high) + hex_of(self->split_id.low) : topology.status.cluster;
  if (is_up(topology.status) || self) {
    topology.why_unlisted = view.why_unserved();
  }
  if (!topology.why_unlisted.ok() || topology.nodes.empty()) return;
  std::vector<ShardView::Listed> all = view.list();
  if (all.empty()) all.push_back({"", kAllSlots, nullptr});
  for (const ShardView::Listed& one : all) {
    if (one.row == nullptr) {
      topology.shards.push_back(
          {one.slots, topology.nodes, topology.status.applied, topology.status.term});
    } else {
      list_other_shard(*one.row, one.slots, topology);
    }
  }
}

}  // namespace

std::vector<ShardNode> Topology::own_replicas() const {
  if (other_master() != nullptr) return {};
  std::vector<ShardNode> replicas = nodes;
  std::erase_if(replicas, [this](const ShardNode& node) {
    return node.id == status.id || !node.takes_clients();
  });
  return replicas;
}

TopologyQuery TopologyQuery::for_roles(const ControlCall& call) {
  return {call, call.server().options()->roles_follow_leader};
}

TopologyQuery::TopologyQuery(const ControlCall& call, bool lists_nodes)
    : node_(&call.node()), server_(&call.server()), lists_nodes_(lists_nodes) {
  if (call.in_script()) return;
  const Client& client = call.connection().client();
  reached_ = {client.local_address, client.unadvertised_address};
}

void TopologyQuery::reply(Finish finish, const Write& write) const {
  node_->status([query = *this, finish, write](const Result<NodeStatus>& status) {
    if (!status.ok()) return finish([why = status.status()](Reply& to) { to.error(why); });
    const auto with_members = [query, write, own = *status](const std::vector<Member>& members,
                                                            Reply& to) {
      write(query.topology_of(own, members), to);
    };
    if (query.lists_nodes_) return query.node_->members(answer_with(finish, with_members));
    finish([with_members](Reply& to) { with_members({}, to); });
  });
}

Topology TopologyQuery::topology_of(const NodeStatus& status,
                                    const std::vector<Member>& members) const {
  Topology topology{.status = server_->as_served(status), .nodes = {}};
  if (is_up(topology.status)) {
    topology.nodes = shard_of(status.id, members, reached_);
  }
  // After MOVED, clients ask this node first, perhaps before it has handed over. If it was the
  // master, the target of the redirect takes that place.
  if (server_->redirect()->has_begun()) {
    std::erase_if(topology.nodes, [&status](const ShardNode& one) { return one.id == status.id; });
  }
  if (lists_nodes_) list_shards(server_->shard_view(), topology);
  return topology;
}

}  // namespace ram::resp
