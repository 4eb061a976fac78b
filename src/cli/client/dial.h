// A connection to where a node serves clients, made in bounded time, whatever name servers and
// networks do.
//
// For main's thread.
#pragma once

#include <chrono>
#include <string>

#include "ram/status.h"

namespace ram::cli {

// A socket, connected to `address`, that does not block; for the caller to close. Each address that
// the host stands for is tried, in the order of the system's preference, for its share of the time.
// Errors, each a line that says what to do: kInvalid, `address` is none; kUnavailable.
Result<int> dial(const std::string& address, std::chrono::steady_clock::time_point until);

// Waits until `socket` is ready for `events` of poll(); false when the time is over.
bool wait_for(int socket, short events, std::chrono::steady_clock::time_point until);

}  // namespace ram::cli
