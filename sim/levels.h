// Simulates a rolling upgrade to this build's format level, and the operator who performs it.
//
// A Place with a lower level in Swarm::levels stands for a node of the previous release. The run
// fails if that node applies an entry of a higher level. A node that is refused as too old is
// upgraded after a while. Other nodes are upgraded now and then.
//
// All peers speak level 5, so draw_swarm() has no lower level to draw until there is a level 6.
#pragma once

#include <cstdint>

#include "base/random.h"
#include "sim/faults.h"
#include "sim/place.h"
#include "sim/stage.h"
#include "sim/swarm.h"
#include "sim/world.h"

namespace ram::sim {

class Levels {
 public:
  Levels(World& world, const Swarm& swarm, Faults& faults, Places& places)
      : world_(world),
        swarm_(swarm),
        faults_(faults),
        places_(places),
        random_(world.stream("upgrades")) {}

  void start();
  // After this call, only nodes that are refused get upgraded.
  void stop() { stopped_ = true; }
  // Call after each pass of `place`.
  void look(const Place& place);
  uint64_t upgrades() const { return upgrades_; }

 private:
  void operate();
  void upgrade_the_refused();

  World& world_;
  const Swarm& swarm_;
  Faults& faults_;
  Places& places_;
  Random random_;
  bool stopped_ = false;
  uint64_t upgrades_ = 0;
};

}  // namespace ram::sim
