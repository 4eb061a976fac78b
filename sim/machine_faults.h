// The faults that a run with shared machines adds: a whole machine is paused, a clock device
// reports pauses that did not happen, and nodes move to other machines.
//
// Moves alternate between gathering all nodes on one machine and spreading them, so that the guard
// of one kernel begins and ends. Some pauses are aimed at the moment when it does.
//
// That guard assumes that no majority of the voters resumes elsewhere at once. So a node with a
// disk moves only if the voters that have moved, and are not described yet, stay a minority.
#pragma once

#include <cstddef>
#include <map>
#include <set>

#include "sim/faults.h"
#include "sim/place.h"
#include "sim/run.h"
#include "sim/sim_machine.h"
#include "sim/stage.h"
#include "sim/swarm.h"
#include "sim/world.h"

namespace ram::sim {

class MachineFaults {
 public:
  MachineFaults(World& world, const Swarm& swarm, Faults& faults, Stage& stage);

  void start();
  // Call after each pass of the process at `place`.
  void look(Place& place);
  void count(RunCounters& counters) const { counters.add(counters_); }

 private:
  void strike();
  void pause(SimMachine& machine);
  void aim_pause(SimMachine& machine, Duration within);
  void cut_off(const Place& place, Duration span);
  void flap(SimMachine& machine, int times);
  void migrate();
  bool stays_in_minority(const Place& mover) const;
  void move(Place& place, SimMachine& to);
  SimMachine& any_machine() { return *machines_[random_.below(machines_.size())]; }

  World& world_;
  const Swarm& swarm_;
  Faults& faults_;
  SimNetwork& network_;
  Places& places_;
  Machines& machines_;
  Random random_;
  SimMachine* gather_on_ = nullptr;         // null: the nodes spread
  std::set<size_t> undescribed_;            // the places that have moved with their disks
  std::map<size_t, LogIndex> seen_change_;  // by place: the index of its committed configuration
  RunCounters counters_;
};

}  // namespace ram::sim
