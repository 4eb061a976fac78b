// What the hypervisor of one machine offers to a lease::PauseWitness.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "lease/pause_witness.h"
#include "sim/sim_clock.h"
#include "sim/swarm.h"
#include "sim/world.h"

namespace ram::sim {

class SimClockDevice final : private lease::HostClock {
 public:
  SimClockDevice(const World& world, const SimClock& guest) : world_(world), guest_(guest) {}

  lease::PauseDevices devices(const MachineKind& kind) const {
    if (kind.device == ClockDevice::kMarker) {
      return {.marker = &marker_, .evidence = kind.evidence, .description = "marker"};
    }
    if (kind.device == ClockDevice::kHostClock) {
      return {.host_clock = this, .evidence = kind.evidence, .description = "host clock"};
    }
    return {.evidence = kind.evidence, .description = "none"};
  }
  void change_marker() { ++marker_; }

 private:
  std::optional<Reading> read() const override {
    const Duration raw = guest_.raw();
    return Reading{.before = raw, .host = world_.now().time_since_epoch(), .after = raw};
  }

  const World& world_;
  const SimClock& guest_;
  std::atomic<uint64_t> marker_{0};
};

}  // namespace ram::sim
