// How a run ends: faults stop, everything gets well within a time, each node writes and is read,
// and what all nodes have in the end is held against all that was ever seen.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "sim/faults.h"
#include "sim/place.h"
#include "sim/run.h"
#include "sim/stage.h"
#include "sim/swarm.h"
#include "sim/workloads/calls.h"
#include "sim/workloads/workload.h"
#include "sim/world.h"

namespace ram::sim {

// These fail the run if its history breaks the order of the revisions, or is not serializable and
// linearizable.
void check_order_by_revision(World& world, History& history, const FinalState& final_state);
void check_key_histories(World& world, const History& history, RunCounters& counters);

class Finale {
 public:
  using Workloads = std::vector<std::unique_ptr<Workload>>;

  Finale(World& world, const Swarm& swarm, Random& random, Places& places, SimNetwork& network,
         Faults& faults, Calls& calls, History& history, const Workloads& workloads,
         const Workloads& dedicated)
      : world_(world),
        swarm_(swarm),
        random_(random),
        places_(places),
        network_(network),
        faults_(faults),
        calls_(calls),
        history_(history),
        workloads_(workloads),
        dedicated_(dedicated) {}

  // Requires: no client begins another call after heal(). In this order; each does nothing once the
  // run has failed.
  void check_acknowledged();
  void heal();
  void end_calls();
  void last_election();
  void last_detour();
  void last_acts();
  void last_upgrades();
  void last_takeover();
  void last_demotions();
  void last_outage();
  void last_owner();
  void last_ends();
  void last_looks();
  void last_verdict();
  void check_histories(RunCounters& counters);

  Duration heal_time() const { return heal_time_; }
  bool has_lost_power() const { return has_lost_power_; }

 private:
  void advance(Duration span);
  Duration draw(Duration low, Duration high);
  // Nothing if all nodes are members and well; else what is amiss.
  std::string amiss();
  std::string describe_nodes() const;
  bool is_mixed() const;
  bool has_enough_voters(const consensus::Configuration& members, size_t wanted) const;
  void get_well();
  void wait_for_calls();
  void wait_for_expiry_backlog();
  void come_to_rest();
  void submit_and_wait(Place& place, const std::string& transaction);

  World& world_;
  const Swarm& swarm_;
  Random& random_;
  Places& places_;
  SimNetwork& network_;
  Faults& faults_;
  Calls& calls_;
  History& history_;
  const Workloads& workloads_;
  const Workloads& dedicated_;  // with clients of their own
  Duration heal_time_{};
  bool has_lost_power_ = false;
  FinalState final_;
};

}  // namespace ram::sim
