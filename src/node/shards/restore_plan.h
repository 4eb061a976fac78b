// The decisions of `ram shard restore`: which shard it fills next, and how a deployment starts
// again after a total loss. plan_repair() has the steps for each shard.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/shard_admin.h"
#include "ram/status.h"

namespace ram::node {

// One run of the command.
struct Restore {
  bool all_lost = false;
  ShardMap dumped;      // the name, first slot and end of each shard; empty for an unsharded dump
  uint64_t file = 0;    // the same for each run with this dump
  uint64_t random = 0;  // drawn once, and not 0
  Revision floor;       // base/revision_floor.h
  ShardMap survivors;   // the shards that have data, as next_to_restore() has last found them
  // The last load that has ended.
  ClusterId loaded_into;
  SlotRange loaded;

  // The id that --all-lost gives the deployment. A later run recognizes its file in it.
  ClusterId new_deployment() const { return {random, random ^ file}; }
  bool has_founded(ClusterId deployment) const {
    return (deployment.high ^ deployment.low) == file;
  }
};

// `leaders` has the report of each leader that answers. The first is from the shard of the node
// that the operator named. `filled` names the shards without `self` that have keys, other than from
// a restore of this file.
//
// Returns the index of the shard to fill, or nothing once every slot is served, and sets
// `restore.survivors`. kUnavailable: wait, and ask again. Other errors tell the operator what to
// do.
Result<std::optional<size_t>> next_to_restore(Restore& restore,
                                              const std::vector<ShardReport>& leaders,
                                              const std::vector<std::string>& filled);

// The map with which `first` starts a new deployment: a row without members for each shard of the
// dump, and for `first` itself. Fails unless the dump begins with `first`, and has all slots.
Result<ShardMap> rows_after_total_loss(const Restore& restore, const std::string& first);

// The error for --all-lost, if shard `name` has its data.
Status not_all_lost(const std::string& name);

}  // namespace ram::node
