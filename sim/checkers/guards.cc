#include "sim/checkers/guards.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/timeouts.h"

namespace ram::sim {
namespace {

constexpr Duration kSettledFor = std::chrono::seconds(3);
// To a voter without --avoid-leading and on to a guarded one; each again after a device has
// calmed down, or a predecessor is forgotten.
constexpr int kLeaderChangesMax = 4;

class Settling {
 public:
  Settling(const Swarm& swarm, std::vector<const Place*> nodes)
      : swarm_(swarm), nodes_(std::move(nodes)) {}

  // What has not settled yet, or an empty string.
  std::string look() {
    const auto leads = [](const Place* node) { return node->core().replica()->is_leader(); };
    if (std::ranges::count_if(nodes_, leads) != 1) return "there is no single leader";
    const Place* const leader = *std::ranges::find_if(nodes_, leads);
    if (const Place* const before = std::exchange(leader_, leader); before != leader) {
      leader_changes_ += before == nullptr ? 0 : 1;
      holders_.clear();
      is_healthy_ = false;
      return "the leader changes";
    }
    for (const Place* const node : nodes_) {
      if (std::string wrong = look_at_lease(*node); !wrong.empty()) return wrong;
      if (should_take_over(*node)) return leader->name() + " does not yield to " + node->name();
    }
    return look_at_health();
  }

  int leader_changes() const { return leader_changes_; }
  size_t holders() const { return holders_.size(); }

 private:
  // Empty: that depends on whether the node has ever met a clone of its machine.
  std::optional<bool> is_guarded(const Place& node) const {
    const SimMachine& machine = node.machine();
    const Evidence evidence = machine.kind().evidence;
    if (evidence == Evidence::kSteady || evidence == Evidence::kNamed) return true;
    const auto has_boot_id = [&](const Place* other) {
      return other->machine().boot_id() == machine.boot_id();
    };
    if (!std::ranges::all_of(nodes_, has_boot_id)) return evidence == Evidence::kFound;
    if (std::ranges::any_of(swarm_.machines, &MachineKind::is_clone)) return std::nullopt;
    return true;
  }

  bool asks_for_lease(const Place& node) const {
    return swarm_.parameters.leases && is_guarded(node) == true &&
           !swarm_.no_read_lease.contains(node.number());
  }

  // On a slow network leases have gaps, so one lease under this leader is enough.
  std::string look_at_lease(const Place& node) {
    if (node.gate().take_lease() > node.clock().now()) {
      if (is_guarded(node) == false) return node.name() + " is unguarded, and has a lease";
      if (is_guarded(*leader_) == false) return node.name() + " has a lease of an unguarded leader";
      holders_.insert(&node);
    }
    const bool is_due = asks_for_lease(node) && is_guarded(*leader_) == true;
    return is_due && !holders_.contains(&node) ? node.name() + " is guarded, and has no lease" : "";
  }

  bool should_take_over(const Place& node) const {
    if (is_guarded(*leader_) != false || !asks_for_lease(node)) return false;
    const consensus::Server* const server = leader_->core().replica()->latest().find(node.member());
    return server != nullptr && server->role == consensus::Role::kVoter &&
           !swarm_.avoid_leading.contains(node.number()) &&
           swarm_.far.contains(node.number()) == swarm_.far.contains(leader_->number());
  }

  std::string look_at_health() {
    if (is_healthy_) return {};
    for (const Place* const node : nodes_) {
      for (const HealthReason& reason : node->status().reasons) {
        // A run may have nodes without a disk, or a small memory limit.
        if (reason.code == HealthCode::kNotDurable || reason.code == HealthCode::kMemoryFull) {
          continue;
        }
        if (reason.severity != Health::kOk) return node->name() + " reports: " + reason.text;
      }
    }
    is_healthy_ = true;
    return {};
  }

  const Swarm& swarm_;
  const std::vector<const Place*> nodes_;  // of one cluster
  const Place* leader_ = nullptr;
  int leader_changes_ = 0;
  std::set<const Place*> holders_;  // under that leader
  bool is_healthy_ = false;         // the same
};

void expect_to_settle(World& world, Settling settling, RunCounters& counters) {
  // The guarded voter may have handed over to this leader.
  const WorldTime give_up = world.now() + Timeouts().handover_memory * 3 / 2;
  for (WorldTime since = world.now(); !world.failed() && world.now() < since + kSettledFor;) {
    if (const std::string wrong = settling.look(); !wrong.empty()) {
      since = world.now();
      if (since > give_up) world.fail("the guards do not settle: " + wrong);
    }
    if (settling.leader_changes() > kLeaderChangesMax) world.fail("the leadership flaps");
    world.run_until(world.now() + std::chrono::milliseconds(50));
  }
  counters.settled_holders += settling.holders();
}

}  // namespace

void expect_guards_to_settle(World& world, const Swarm& swarm, const Places& places,
                             RunCounters& counters) {
  if (swarm.machines.empty() || world.failed()) return;
  std::map<ClusterId, std::vector<const Place*>> clusters;
  for (const auto& place : places) {
    if (!place->lives() || place->core().replica() == nullptr) continue;
    clusters[place->core().cluster()].push_back(place.get());
  }
  for (const auto& [cluster, nodes] : clusters) {
    expect_to_settle(world, Settling(swarm, nodes), counters);
  }
}

}  // namespace ram::sim
