// The levels that the members of a configuration support, and texts about them for operators.
//
// Pure functions.
#pragma once

#include <string>

#include "base/level.h"
#include "consensus/configuration.h"
#include "ram/status.h"

namespace ram::node {

// The level in `description`, or level 0 if it cannot be decoded.
Level level_of(const std::string& description);
// The highest level that all members support. Requires: at least one member.
Level common_level(const consensus::Configuration& members);
// Whether a majority of the voters supports `level`.
bool has_majority_at(Level level, const consensus::Configuration& members);

std::string number_of(Level level);
// The first version that has `level`: "ram 0.6".
std::string first_version_of(Level level);
// "n2 runs 0.9.0", or "n2 holds level 5".
std::string what_runs(const std::string& description);
// what_runs() for all members below `level`; empty if there are none.
std::string who_is_below(Level level, const consensus::Configuration& members);
// The failure of a node whose cluster needs an upgrade through ram 0.9.0, for the reason `cause`.
Status too_old_to_upgrade(const std::string& cause);

}  // namespace ram::node
