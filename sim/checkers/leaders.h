// Checks that a node with --avoid-leading does not go on leading a healed cluster.
#pragma once

#include "sim/stage.h"
#include "sim/world.h"

namespace ram::sim {

// Lets time pass until no such node leads beside a running voter without that option.
void expect_willing_leader(World& world, const Places& places);

}  // namespace ram::sim
