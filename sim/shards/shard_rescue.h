// An operator loses whole shards, or moves them to new addresses, and then does only what the codes
// of ram's advice say, among the usual faults. It checks:
// - The advice leads to a deployment that serves every slot.
// - A surviving shard keeps its writes, and a restored one has the dump's.
// - A late write of a restore changes nothing.
// - A user that a survivor has deleted does not return.
// - The survivors report a lost shard as silent.
//
// The scenario runs the world by itself.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "sim/faults.h"
#include "sim/shards/cluster_clients.h"
#include "sim/shards/shard_tools.h"

namespace ram::sim {

class ShardRescue {
 public:
  ShardRescue(const Scene& scene, Faults& faults, Deployment& deployment, ShardOperator& admin,
              ClusterClients& clients, std::function<void()> calm);

  // Requires: the deployment is settled, and the faults are paused. They are paused again
  // afterwards.
  void play();
  void count(RunCounters& counters) const { counters.add(counters_); }

 private:
  using Shards = std::vector<size_t>;

  void move_shards();
  void lose_shards();

  Shards draw_shards();
  Shards all_shards() const;
  void give_new_addresses(const Shards& shards, bool updates_split_from);
  void start_soon(size_t shard);
  void wipe(size_t shard);
  bool is_lost(size_t shard) const;
  bool is_reported_silent(size_t shard, const Place& at) const;
  void expect_reports_of_silence(const Shards& lost);
  // Repeats `step` until it returns OK.
  void pursue(const std::function<Status()>& step);
  Status follow_advice(bool restores, bool has_moved, ShardTools::Flags& flags);

  size_t shard_of(const KeyName& key) const;
  void put(const KeyName& key, const std::string& value);
  void set_user(const Shards& shards, bool exists);
  void expect_key(const KeyName& key, const std::string& value, const std::string& otherwise);
  void expect_user(const Shards& shards, bool exists);

  const Scene& scene_;
  World& world_;
  const Swarm& swarm_;
  Faults& faults_;
  Deployment& deployment_;
  ShardOperator& admin_;
  ClusterClients& clients_;
  const std::function<void()> calm_;  // pauses the faults, and ends their effects
  ShardTools tools_;
  Random random_;
  std::vector<KeyName> keys_;  // two of each shard
  RunCounters counters_;
  bool has_met_late_call_ = false;
};

}  // namespace ram::sim
