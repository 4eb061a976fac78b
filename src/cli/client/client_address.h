// The client address of a node, as typed for any subcommand or set in the environment.
//
// Thread-safe.
#pragma once

#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram::cli {

inline constexpr const char* kAddressVariable = "RAM_ADDRESS";

// The value of RAM_ADDRESS. Empty if it is not set.
std::string address_in_environment();
// That, or else the address at which a node listens by default.
std::string default_address();

// Returns kInvalid, with one line that says what to write, unless `typed` is a HOST:PORT. All
// subcommands use this rule. Port 0 is valid, because to a listener it means any port.
Status check_client_address(const std::string& typed);

// Whether HOST:PORT is local to this machine, judged by its text alone (base/host.h).
bool is_here(std::string_view address);

}  // namespace ram::cli
