// How `ram load` reports that it has finished or stopped.
#pragma once

#include <cstdint>
#include <string>

#include "cli/load/load_flags.h"
#include "cli/load/load_losses.h"
#include "cli/load/load_target.h"
#include "ram/status.h"

namespace ram::cli {

// Both return the exit code. `users` is the number of users that were skipped.
int report_load(const LoadFlags& flags, const LoadTarget& target, LoadTarget::Counts left_out,
                const KeyLosses& losses, uint64_t users = 0, const std::string& shard = "");
int report_stop(const LoadFlags& flags, const LoadTarget& target, const Status& why,
                const std::string& stream = "");

// Fails once the user has interrupted the load.
Status asked_to_stop();

}  // namespace ram::cli
