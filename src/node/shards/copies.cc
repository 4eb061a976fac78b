#include "node/shards/copies.h"

#include <optional>

#include "consensus/configuration_codec.h"

namespace ram::node {

bool is_copy_in(const ShardTable& table, const CoreOptions& options) {
  return !options.split_from.empty() && table.self && table.self->name != options.shard;
}

std::string why_wrong_shard(const ShardTable& table, const std::string& shard) {
  if (!table.self || table.self->name == shard) return {};
  if (shard.empty() && table.map.empty() && !table.self->split) return {};
  return "the cluster is shard " + table.self->name + "; start this node with --shard " +
         table.self->name + (shard.empty() ? "" : ", or name that shard only in --split-from");
}

std::string why_shard_refuses(const machine::Machine& machine, const MemberDescription& joiner,
                              size_t memory_limit) {
  const ShardTable& table = machine.shards();
  if (!joiner.is_copy) return why_wrong_shard(table, joiner.shard);
  if (!table.self) {
    return "the cluster of --split-from is no shard yet; run `ram shard init` there if it is new, "
           "or repair or restore it first if it has lost its data";
  }
  const ShardSelf& self = *table.self;
  const ShardState state = machine.served().state;
  if (state == ShardState::kDoubt) {
    return "shard " + self.name + " is in doubt; run `ram shard repair` there";
  }
  if (state == ShardState::kWaiting) return "shard " + self.name + " has not started yet";
  if (joiner.shard == self.name || find_shard(table.map, joiner.shard) != nullptr ||
      (self.split && self.split->name == joiner.shard)) {
    return "shard " + joiner.shard + " has split off already; --join must lead to its nodes";
  }
  if (joiner.memory_bytes_max != 0 && joiner.memory_bytes_max < memory_limit) {
    return "this copy would lower the memory limit of shard " + self.name +
           "; start it with a --max-memory of at least " + std::to_string(memory_limit) + " bytes";
  }
  return {};
}

bool belongs_elsewhere(const ShardTable& table, const consensus::Server& server) {
  if (table.map.empty() || server.role == consensus::Role::kVoter) return false;
  const std::optional<MemberDescription> member = decode_description(server.description);
  if (!member) return false;
  return member->is_copy ? find_shard(table.map, member->shard) != nullptr
                         : !why_wrong_shard(table, member->shard).empty();
}

consensus::Configuration founders_of(const machine::Machine& machine) {
  const std::optional<ShardSelf>& self = machine.shards().self;
  if (!self || self->cluster != machine.parameters().cluster) return {};
  const std::optional<ShardSplit>& split = self->split;
  if (!split || self->state == ShardState::kDoubt) return {};
  consensus::Configuration members;
  for (const ShardFounder& founder : split->founders) {
    const bool votes =
        may_vote(founder.description) && members.voters() < machine.parameters().voters_max;
    members.servers.push_back({founder.id, founder.description,
                               votes ? consensus::Role::kVoter : consensus::Role::kStandby});
  }
  return consensus::is_valid(members) ? members : consensus::Configuration();
}

}  // namespace ram::node
