// Injected bugs of the parts around a shard's core, which the simulator's clients and operator
// play.
#pragma once

#include "node/shards/repair_plan.h"

namespace ram::sim {

struct ShardBugs {
  node::RepairFaults repair;
  bool laterepair = false;  // REPAIR is not conditional on the row that it was planned for
  bool checkfirst = false;  // a read checks the served range only before it takes its snapshot
  bool dumprange = false;   // a read checks the shard's range instead of the served range
  bool noslot = false;      // an attempt does not check the slot of its request
};

}  // namespace ram::sim
