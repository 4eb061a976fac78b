// A run in which an operator makes mistakes among the usual faults, and then follows ram's advice.
#pragma once

#include "sim/run.h"

namespace ram::sim {

RunResult run_with_operator(const RunOptions& options);

}  // namespace ram::sim
