#include "node/shards/restore_plan.h"

#include <algorithm>

#include "base/reason.h"

namespace ram::node {
namespace {

// Requires that no shard is left to fill.
Status why_slot_is_unserved(uint16_t slot, const ShardMap& map,
                            const std::vector<ShardReport>& leaders) {
  const ShardRow* const row = shard_at(map, slot);
  const std::string& name = row != nullptr ? row->name : leaders.front().own.name;
  for (const ShardReport& leader : leaders) {
    if (leader.own.name != name) continue;
    if (!leader.table.self) {
      return Status::invalid("shard " + name +
                             " has keys that are not from this dump, and was left alone; restart "
                             "its nodes without data, or keep them with ram shard repair "
                             "--accept-loss");
    }
    if (leader.in_doubt) {
      return Status::invalid("shard " + name +
                             " is in doubt, and keeps its data; run ram shard repair at one of its "
                             "nodes, and then repeat this command");
    }
    return Status::unavailable("shard " + name + " has an open split; see ram shard status");
  }
  return with_reason(Reason::kShardSilent,
                     Status::unavailable("shard " + name +
                                         " has no leader; start its nodes, without --no-bootstrap "
                                         "if they have lost their data, and with a --split-from "
                                         "that leads to a running shard. If it has moved, name one "
                                         "of its nodes with --also"));
}

// Whether the leader that made `call` has ended, because a node of `empty` has its address.
bool is_replaced_by(const ShardCall& call, const ShardRow& empty) {
  const auto leader = std::ranges::find(call.row.members, call.row.leader, &ShardMember::id);
  return leader != call.row.members.end() &&
         std::ranges::count(empty.members, leader->address, &ShardMember::address) > 0;
}

// Fails if a leader still hears the shard that `empty` would replace. Only its client ports may be
// unreachable.
Status check_is_lost(const ShardReport& empty, ClusterId deployment,
                     const std::vector<ShardReport>& leaders) {
  for (const ShardReport& leader : leaders) {
    for (const ShardCall& call : leader.calls) {
      if (call.row.name != empty.own.name || call.deployment != deployment ||
          call.row.cluster == empty.cluster || call.state == ShardState::kDoubt ||
          call.state == ShardState::kWaiting || is_replaced_by(call, empty.own)) {
        continue;
      }
      // The call may be the last one before the loss, so this is no reason to give up.
      return Status::unavailable("shard " + leader.own.name +
                                 " still hears another cluster that serves as shard " +
                                 empty.own.name +
                                 "; if that one has the data, stop the empty nodes. To replace it, "
                                 "stop it, and wait 10 seconds");
    }
  }
  return {};
}

}  // namespace

Status not_all_lost(const std::string& name) {
  return with_reason(Reason::kNotAllLost,
                     Status::invalid("shard " + name +
                                     " has its data, so not all is lost; run ram shard restore at "
                                     "one of its nodes, without --all-lost"));
}

Result<std::optional<size_t>> next_to_restore(Restore& restore,
                                              const std::vector<ShardReport>& leaders,
                                              const std::vector<std::string>& filled) {
  if (leaders.empty()) return Status::unavailable("no leader answers");
  ClusterId deployment;
  ShardMap map;
  std::vector<SlotRange> served;
  restore.survivors.clear();
  for (const ShardReport& leader : leaders) {
    const std::optional<ShardSelf>& self = leader.table.self;
    if (!self || (deployment && self->deployment != deployment)) continue;
    deployment = self->deployment;
    if (restore.all_lost && !restore.has_founded(deployment)) return not_all_lost(self->name);
    restore.survivors.push_back(leader.own);
    served.push_back(self->served(leader.cluster).range);
    if (self->state != ShardState::kWaiting) merge_row(map, leader.own);
    for (const ShardRow& row : leader.table.map) merge_row(map, row);
  }
  const auto may_fill = [&filled](const ShardReport& leader) {
    return !leader.table.self && std::ranges::count(filled, leader.own.name) == 0;
  };
  if (!deployment && !restore.all_lost) {
    return with_reason(
        Reason::kNoShardHasData,
        Status::invalid("no shard that has its data answers, but one may be slow to start; run "
                        "this at one of its nodes. If all shards have lost their data, run it "
                        "with --all-lost at the first shard"));
  }
  if (!deployment && may_fill(leaders.front())) return std::optional<size_t>(0);
  for (const ShardRow& row : map) {
    for (size_t i = 0; i < leaders.size(); ++i) {
      if (leaders[i].own.name != row.name || !may_fill(leaders[i])) continue;
      if (Status runs = check_is_lost(leaders[i], deployment, leaders); !runs.ok()) return runs;
      return std::optional(i);
    }
  }
  std::ranges::sort(served, {}, &SlotRange::first);
  uint16_t slot = 0;
  for (const SlotRange range : served) {
    if (range.contains(slot)) slot = range.end;
  }
  if (slot < kSlotCount) return why_slot_is_unserved(slot, map, leaders);
  return std::optional<size_t>();
}

Result<ShardMap> rows_after_total_loss(const Restore& restore, const std::string& first) {
  ShardMap rows = restore.dumped;
  if (rows.empty()) rows = {{.name = first, .end = kSlotCount}};
  std::ranges::sort(rows, {}, &ShardRow::first);
  const ClusterId deployment = restore.new_deployment();
  uint16_t slot = 0;
  for (ShardRow& row : rows) {
    if (row.first != slot) break;
    slot = row.end;
    // Epoch 0, so the first hint of the restored shard replaces this row.
    row = {.name = row.name,
           .first = row.first,
           .split_id = {deployment.high, deployment.low + row.end},
           .end = row.end};
  }
  if (slot != kSlotCount) {
    return Status::invalid("no shard of the dump begins at slot " + std::to_string(slot) +
                           "; --all-lost needs a dump of all shards");
  }
  if (rows.front().name != first) {
    return Status::invalid("this is a node of shard " + first +
                           "; run --all-lost at the first shard of the dump, which is " +
                           rows.front().name);
  }
  return rows;
}

}  // namespace ram::node
