// Follows all clusters of a run with shards, and checks after each pass of a node:
// - Each cluster by itself keeps the rules of checkers/agreement.h, so all founders fork alike.
// - No two clusters serve a slot.
// - No node can read, under its lease, a slot that its cluster has given away.
// - No shard is in doubt without a disaster.
// - No repair takes slots from the cluster that has served them until its doubt.
//
// A *shard* is an index into Swarm::shards. It gets a new cluster with each split that tries to
// start it, each recovery, and each restart without data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "base/shard_rows.h"
#include "sim/checkers/agreement.h"
#include "sim/run.h"
#include "sim/stage.h"

namespace ram::sim {

// What has changed the row `self`.
enum class ShardStep : uint8_t {
  kInit,
  kStop,
  kFork,
  kGrant,
  kStart,
  kFinish,
  kCancel,
  kDoubt,
  kRepair,
  kRewrite,
};

class Deployment {
 public:
  // The newest state that any of its nodes has applied.
  struct Cluster {
    ClusterId id;
    size_t shard = 0;
    size_t age = 0;  // a later cluster has a higher one
    LogIndex applied;
    std::optional<ShardSelf> self;
    Revision self_revision;
    ServedSlots served;
    SlotRange before_doubt;
    bool is_granted = false;  // a waiting child that may start at any time
    bool is_lost = false;     // it has lost its quorum permanently

    SlotRange serves() const { return self && !is_lost ? served.range : SlotRange(); }
  };
  // Called for the first node that applies the step.
  using OnStep = std::function<void(Place& place, const Cluster& cluster, ShardStep step)>;

  Deployment(World& world, const Swarm& swarm, Places& places, OnStep on_step);

  void look(Place& place);
  void forget(const Place& place);

  size_t size() const { return swarm_.shards.size(); }
  std::span<const std::unique_ptr<Place>> places_of(size_t shard) const;
  size_t shard_of(const Place& place) const;
  size_t shard_named(const std::string& name) const;
  // Null: it has no data. A copy is in the cluster of its parent.
  const Cluster* cluster_at(const Place& place) const;
  // Null: it has no row, or is a copy. The server refuses all keys then.
  const ShardSelf* self_at(const Place& place) const;
  // Null: it has had none, or that one is lost.
  const Cluster* newest(size_t shard) const;
  Place* leader(size_t shard) const;
  // Null: no cluster serves it.
  const Cluster* serving(uint16_t slot) const;
  uint64_t count(size_t shard, ShardStep step) const;

  // Marks all clusters that the shard has had so far as lost.
  void lose(size_t shard);
  // The operator declares a running shard dead, so a slot may be served twice for a while.
  void allow_overlap() { allows_doubt_ = allows_overlap_ = true; }

  // Empty if all splits and sweeps are done, all nodes are in their shards, and all maps are right.
  std::string unsettled() const;
  std::string describe() const;
  void count(RunCounters& counters) const;

 private:
  void follow(Place& place, Cluster& cluster);
  void check_overlap(const Cluster& cluster);
  void check_lease(const Place& place);
  std::string unsettled(const Place& place) const;

  World& world_;
  const Swarm& swarm_;
  Places& places_;
  const OnStep on_step_;
  std::map<ClusterId, Cluster> clusters_;
  std::map<ClusterId, Agreement> agreements_;
  std::map<std::pair<size_t, ShardStep>, uint64_t> counts_;
  bool allows_doubt_ = false;
  bool allows_overlap_ = false;
};

}  // namespace ram::sim
