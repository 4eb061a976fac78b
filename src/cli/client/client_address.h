// Where a node serves clients, as people type it for any verb.
//
// Pure functions.
#pragma once

#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram::cli {

// kInvalid, with one line that says what to write, unless `typed` is a HOST:PORT. All verbs agree
// on what is one: port 0 is, as for a listener it means any.
Status check_client_address(const std::string& typed);

// Whether HOST:PORT is of this machine alone, by its look (base/host.h).
bool is_here(std::string_view address);

}  // namespace ram::cli
