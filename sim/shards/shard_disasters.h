// Shards that lose their quorum or all their nodes, around a split.
//
// A scenario runs the simulation itself, and pauses the other faults meanwhile. It ends early if
// the run takes another course. It simulates `ram recover`, and leaves the repairs to the operator.
#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "sim/shards/cluster_clients.h"
#include "sim/shards/shard_operator.h"
#include "sim/shards/split_strikes.h"

namespace ram::sim {

class ShardDisasters {
 public:
  ShardDisasters(const Scene& scene, Faults& faults, Deployment& deployment, SplitStrikes& strikes,
                 ShardOperator& admin, ClusterClients& clients);

  // Plays one scenario.
  void play();
  void count(RunCounters& counters) const { counters.add(counters_); }

 private:
  void lose_any_quorums();
  void lose_all_nodes();
  void lose_granted_child();
  void declare_running_child_dead();
  void lose_parent_during_grant();
  void lose_both_during_grant();
  void recover_uncommitted_start();

  bool wait_until(const std::function<bool()>& holds, Duration at_most);
  bool wait_for(size_t shard, ShardStep step);
  void wait(Duration span) { world_.run_until(world_.now() + span); }
  // Long enough for a few commits.
  Duration moment() const {
    return 8 * swarm_.calm.delay_max + 4 * swarm_.disk.job_max + 8 * swarm_.pass_max;
  }
  bool withhold_grant();
  Place& any_node(size_t shard);
  // Null: no node survives. False: nothing was done, because the quorum might last.
  bool lose(size_t shard, Place* survivor);
  void restart_empty(size_t shard);
  void recover();

  const Scene& scene_;
  World& world_;
  const Swarm& swarm_;
  Faults& faults_;
  Deployment& deployment_;
  SplitStrikes& strikes_;
  ShardOperator& admin_;
  ClusterClients& clients_;
  Random random_;
  const size_t child_;
  const size_t parent_;
  std::vector<Place*> survivors_;  // that wait for their recovery
  RunCounters counters_;
};

}  // namespace ram::sim
