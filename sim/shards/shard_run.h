// One run with shards: a cluster is split twice, under load and faults.
#pragma once

#include "sim/run.h"

namespace ram::sim {

RunResult run_shards(const RunOptions& options);

}  // namespace ram::sim
