// Validates the options of a node before it starts.
//
// Pure functions.
#pragma once

#include <string>
#include <vector>

#include "ram/options.h"
#include "ram/status.h"

namespace ram::node {

// If an option is invalid, these return kInvalid with one line that names it and says what to do.
Status check_options(const NodeOptions& options);
Status check_split_from(const std::vector<std::string>& addresses);

// Whether the options explicitly allow unauthenticated peers from other machines. Requires:
// check_options() accepts them.
bool allows_unauthenticated_peers(const NodeOptions& options);

}  // namespace ram::node
