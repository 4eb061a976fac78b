// `ram-sim --copies`: the directories of a durable cluster are copied, rolled back and moved
// (docs/internals/simulator.md).
#pragma once

#include <string>

#include "sim/run.h"

namespace ram::sim::copies {

// Returns why `options` do not go with --copies, or an empty string.
std::string check_options(const RunOptions& options);

RunResult run_copies(const RunOptions& options);

// What a batch with these counters should have seen, and has not. Empty: nothing.
std::string missing_from(const Counters& sum);

std::string describe(const Counters& sum);

}  // namespace ram::sim::copies
