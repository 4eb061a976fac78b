// Nodes of released versions among the others, and operators that upgrade them.
//
// A place that holds a lower level stands for one: what that version would drop does not reach it
// (stage.cc), and what would end it is a failure of the run. Who is refused for being old is
// upgraded after a while, as are others now and then.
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
  // From now on only those are upgraded who are refused.
  void stop() { stopped_ = true; }
  // After each pass of `place`.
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
