// Names the settings and users of a source, which a live migration does not carry over.
//
// Blocking; main thread only.
#pragma once

#include "cli/follow/follow.h"
#include "cli/follow/source_control.h"
#include "cli/load/load_target.h"

namespace ram::cli {

// Prints those that ram lacks. If the loader may not ask ram, it prints all that are not defaults.
void report_left_behind(const MigrationOptions& options, SourceControl& source, LoadTarget& target);

}  // namespace ram::cli
