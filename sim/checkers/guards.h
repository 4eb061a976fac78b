// Checks that a cluster on machines of mixed kinds settles once the faults have ended.
//
// Under a guarded leader, each guarded node gets a lease. No other node has one. The health is ok.
// An unguarded leader has yielded to a guarded voter that is near and willing. All that takes few
// changes of the leader, and then the leader stays.
//
// The machines decide which nodes count as guarded; the nodes' own reports are not trusted.
#pragma once

#include "sim/run.h"
#include "sim/stage.h"
#include "sim/swarm.h"
#include "sim/world.h"

namespace ram::sim {

// Requires: all nodes serve. Does nothing in a run without shared machines.
void expect_guards_to_settle(World& world, const Swarm& swarm, const Places& places,
                             RunCounters& counters);

}  // namespace ram::sim
