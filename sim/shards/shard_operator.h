// Simulates `ram shard init`, `split` and `repair`, each until its goal is met.
//
// Two repairs of a shard run at once, and old requests arrive again much later. The operator names
// every shard that may serve, and declares the others dead.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/shard_admin.h"
#include "node/shards/repair_plan.h"
#include "sim/shards/deployment.h"

namespace ram::sim {

class ShardOperator {
 public:
  // Called for a split request that will probably be logged.
  using OnSplit = std::function<void(Place& leader, size_t child)>;

  ShardOperator(World& world, const Swarm& swarm, const Deployment& deployment, OnSplit on_split);

  void start();
  void repeat_old_requests();
  // No repair begins while a shard waits for `ram recover`, or for another operator.
  void hold_repairs(bool holds) { holds_repairs_ = holds; }
  // Repairs go on without this shard, even if it runs.
  void declare_dead(std::optional<size_t> shard) { declared_dead_ = shard; }
  // Called when a repair says to restart the shard's nodes without data.
  void on_superseded(std::function<void(size_t shard)> restart) { restart_ = std::move(restart); }
  const std::string& last_refusal() const { return last_refusal_; }

  // Each is called exactly once. Null and false stand for any failure.
  using OnReport = std::function<void(const ShardReport* report)>;
  using OnDone = std::function<void(bool ok)>;
  void report(size_t shard, const OnReport& then);
  void send(size_t shard, const ShardRequest& request, const OnDone& done);

 private:
  using Call = std::function<void(node::NodeCore&, Instant now, node::FenceDone)>;
  using Repair = std::shared_ptr<node::RepairInput>;

  void call(Place* place, const Call& begin, const OnDone& done);

  bool is_due(size_t shard) const;
  void create_later(size_t shard);
  void create(size_t shard, const ShardReport& parent);

  bool may_serve(size_t shard) const;
  bool needs_repair(size_t shard) const;
  void repair_later(size_t shard);
  void gather(size_t shard, const Repair& repair, size_t other);
  void plan(size_t shard, const Repair& repair);

  World& world_;
  const Swarm& swarm_;
  const Deployment& deployment_;
  const OnSplit on_split_;
  Random random_;
  std::vector<std::pair<size_t, ShardRequest>> applied_;
  std::optional<size_t> declared_dead_;
  std::function<void(size_t shard)> restart_;
  bool holds_repairs_ = false;
  std::string last_refusal_;
};

}  // namespace ram::sim
