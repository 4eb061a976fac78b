// Checks the logs of a cluster whose stored data is below level 5:
// - No client's record precedes the raise.
// - A leader appends the raise only if a majority of the voters' descriptions say level 5.
#pragma once

#include <string>
#include <string_view>

#include "sim/place.h"

namespace ram::sim {

// Whether the node has applied the raise, or has it in its log.
bool has_raise(const Place& place);

// Call after each pass of the process at `place`. Clients write to `clients_table`, and the stored
// log does not. Returns what is wrong, or an empty string.
std::string check_log_below_level_five(const Place& place, std::string_view clients_table);

}  // namespace ram::sim
