// One machine: the clock, the clock device and the boot id that its processes share.
//
// A pause stops all its processes together. Its clock stands still meanwhile, unless its kind says
// that the clock counts pauses. So the evidence that a node gets from its machine is always true.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "base/random.h"
#include "lease/pause_witness.h"
#include "sim/sim_clock.h"
#include "sim/sim_clock_device.h"
#include "sim/swarm.h"
#include "sim/world.h"

namespace ram::sim {

// From a second to years.
Duration draw_uptime(Random& random);

class SimMachine {
 public:
  // An empty `boot_id` is one that its nodes cannot read.
  SimMachine(World& world, std::string name, MachineKind kind, Duration uptime,
             std::string boot_id = {});
  SimMachine(const SimMachine&) = delete;

  // The process at `place` runs here until remove_process(). `on_resume` follows each pause.
  void add_process(size_t place, std::function<void()> on_resume);
  // A pause ends with the last process.
  void remove_process(size_t place);
  bool has_processes() const { return !processes_.empty(); }

  // Does nothing during a pause.
  void pause(Duration span);
  void resume();
  // Requires: !has_processes().
  void reboot();

  const std::string& name() const { return name_; }
  const MachineKind& kind() const { return kind_; }
  const std::string& boot_id() const { return boot_id_; }
  bool is_paused() const { return is_paused_; }
  // Counts the pauses that have ended, and that its clock has missed.
  uint64_t missed_pauses() const { return missed_pauses_; }
  SimClock& clock() { return clock_; }
  const SimClock& clock() const { return clock_; }
  SimClockDevice& clock_device() { return clock_device_; }
  lease::PauseDevices devices() const { return clock_device_.devices(kind_); }

 private:
  World& world_;
  const std::string name_;
  const MachineKind kind_;
  std::string boot_id_;
  SimClock clock_;
  SimClockDevice clock_device_{world_, clock_};
  std::map<size_t, std::function<void()>> processes_;  // by place
  bool is_paused_ = false;
  uint64_t pauses_ = 0;
  uint64_t missed_pauses_ = 0;
};

}  // namespace ram::sim
