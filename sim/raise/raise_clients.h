// Clients that keep calling all nodes, before and after the raise to level 5.
//
// Each write puts a key of its own. No call may succeed at a node below level 5, and a read must
// see the stored writes and the latest acknowledged one.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "sim/raise/stored_cluster.h"
#include "sim/workloads/calls.h"
#include "sim/world.h"

namespace ram::sim {

class RaiseClients {
 public:
  static constexpr std::string_view kTable = "clients";

  RaiseClients(World& world, Calls& calls, const StoredCluster& stored)
      : world_(world), calls_(calls), stored_(stored), random_(world.stream("raise clients")) {}

  // Adds a client of that place.
  void start(Place& place);
  void stop() { is_stopped_ = true; }
  size_t acknowledged() const { return acknowledged_.size(); }

  // Fails the run unless the node has all stored and acknowledged writes, and no refused one.
  // Requires: it has applied all that is committed.
  void check_data(const Place& place);

 private:
  void act(Place& place);
  void read(Place& place);
  Calls::Write next_write();
  void on_written(const Place& place, const StoreOperation& operation);
  // Returns whether the call has succeeded.
  bool check_success(const Place& place, const StoreOperation& operation);
  void check_stored(const Place& place);

  World& world_;
  Calls& calls_;
  const StoredCluster& stored_;
  Random random_;
  std::vector<KeyName> acknowledged_;
  std::vector<KeyName> refused_;
  bool is_stopped_ = false;
};

}  // namespace ram::sim
