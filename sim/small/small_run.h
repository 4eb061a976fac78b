// `ram-sim --small`: supervisors run one to five memory-only nodes with the default options, and no
// operator helps (docs/internals/simulator.md).
#pragma once

#include <string>

#include "sim/run.h"

namespace ram::sim::small {

// Returns why `options` do not go with --small, or an empty string.
std::string check_options(const RunOptions& options);

RunResult run_small(const RunOptions& options);

// What a batch with these counters should have seen, and has not. Empty: nothing.
std::string missing_from(const RunCounters& sum);

}  // namespace ram::sim::small
