// The faults that a run with disks adds: crashes in the middle of a disk job, power losses of one
// machine or of all, graceful stops, and slow, full, failing, damaged, wiped and moved disks.
//
// They stay within the promise of docs/operating/plan.md. A node that can resume may crash
// at any time. Any other crash, and any damage, loses a member, so Faults::may_lose() must agree.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/faults.h"
#include "sim/place.h"
#include "sim/run.h"
#include "sim/stage.h"
#include "sim/swarm.h"
#include "sim/world.h"

namespace ram::sim {

class DiskFaults {
 public:
  DiskFaults(World& world, const Swarm& swarm, Faults& faults, Places& places);

  void start();
  void count(RunCounters& counters) const;

 private:
  void strike();
  void before_job(Place& place);
  void crash_one(Place& place);
  void crash_all();
  void stop_gracefully(Place& place);
  void stall(Place& place);
  void fill(Place& place);
  void replace_or_damage(Place& place);
  // Requires: its process is dead.
  void damage(Place& place);
  void swap_disks(Place& one, Place& other);
  Place& any_place() { return *places_[random_.below(places_.size())]; }
  Duration up_to(Duration most);

  // What happens during the chosen disk job.
  enum class Trap : uint8_t { kCrash, kCrashAll, kFailedSync };

  World& world_;
  const Swarm& swarm_;
  Faults& faults_;
  Places& places_;
  Random random_;
  Trap trap_ = Trap::kCrash;
  uint64_t jobs_until_trap_ = 0;  // 0: none is set
  RunCounters counters_;
};

}  // namespace ram::sim
