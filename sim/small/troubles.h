// The faults of a small cluster: kills, freezes, partitions and namesakes, and the stops and
// restarts that follow them at the worst time.
//
// Each method runs the world, and may leave cuts, freezes and unsupervised processes behind for
// end().
//
// One thread.
#pragma once

#include "sim/run.h"
#include "sim/small/site.h"
#include "sim/small/supervisor.h"

namespace ram::sim::small {

class Troubles {
 public:
  // All three outlive this object.
  Troubles(Site& site, Supervisor& supervisor, RunCounters& counters);

  void crash();
  // Before the others notice a crash, a node joins or another voter is stopped.
  void crash_then_change();
  void fault_then_stops();
  // A namesake of a frozen or partitioned voter, and then a restart of its partner.
  void namesake();
  // A voter misses what the others do next, and then one of those restarts.
  void leave_behind();
  // Faults in the middle of the membership changes that a start or a stop causes.
  void strike_during_change();
  // Repairs all faults, kills the unsupervised processes, and starts the stopped units.
  void end();

 private:
  // A running unit: a voter if there is one, in most draws. Null: none but `except` runs.
  Unit* draw_unit(const Unit* except = nullptr);
  void kill(Unit* unit);
  void isolate(const Process& process);
  void fault(Unit* unit);
  void wait_up_to(Duration most);
  // Until any node appends or commits a configuration, for at most 3 s.
  void wait_for_change();

  Site& site_;
  Supervisor& supervisor_;
  RunCounters& counters_;
  Random random_;
  Processes unsupervised_;
};

}  // namespace ram::sim::small
