// Restores the settings that CONFIG SET stores for the whole cluster, for
// `ram serve --bootstrap-from`.
//
// Pure functions.
#pragma once

#include <string_view>

#include "ram/node.h"

namespace ram::resp {

// Returns false, and adds nothing to `batch`, if this version does not know the name or the value.
bool add_cluster_setting(std::string_view name, std::string_view text, Batch& batch);

}  // namespace ram::resp
