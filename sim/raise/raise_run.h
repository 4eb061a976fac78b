// A run in which a durable cluster starts from directories of level 3 or 4, and must rise to
// level 5 despite faults (docs/internals/simulator.md, "Stored data of levels 3 and 4").
#pragma once

#include <string>

#include "sim/run.h"

namespace ram::sim {

// Why the options do not go with --raise, or an empty string.
std::string check_raise_options(const RunOptions& options);

RunResult run_raise(const RunOptions& options);

}  // namespace ram::sim
