// Connects to a node's client port within a deadline, even if DNS or the network hangs.
//
// Main thread only.
#pragma once

#include <chrono>
#include <string>

#include "ram/status.h"

namespace ram::cli {

// Returns a non-blocking socket connected to `address`, which the caller must close. It tries each
// IP address of the host in the system's order of preference, and gives each a share of the time.
// Errors, each with a line that says what to do: kInvalid for a malformed address, and
// kUnavailable.
Result<int> dial(const std::string& address, std::chrono::steady_clock::time_point until);

// Waits until `socket` is ready for the poll() `events`. Returns false at the deadline.
bool wait_for(int socket, short events, std::chrono::steady_clock::time_point until);

}  // namespace ram::cli
