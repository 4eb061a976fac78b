// Checks that, unless the operator made a mistake, no health code reports one once the faults have
// healed.
#pragma once

#include "sim/stage.h"
#include "sim/world.h"

namespace ram::sim {

// Runs the world while a node has such a code, and fails the run if that lasts.
void expect_no_false_alarm(World& world, const Places& places);

}  // namespace ram::sim
