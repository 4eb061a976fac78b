// `ram load` from a running Redis: copies its keys once.
#pragma once

#include "cli/common/progress.h"
#include "cli/load/load_flags.h"
#include "cli/load/load_target.h"

namespace ram::cli {

// Returns the exit code.
int load_redis(const LoadFlags& flags, LoadTarget& target, Progress& progress);

}  // namespace ram::cli
