// The CPU time and resident memory of servers that run on this machine.
//
// Main thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ram::cli {

struct ServerUsage {
  std::chrono::nanoseconds cpu{};
  uint64_t resident_bytes = 0;
};

// The process id of the server at `address`, given its reply to INFO. Empty if the server is on
// another machine, or does not report its id.
std::optional<int> process_of(std::string_view address, std::string_view info);
// Empty if the process no longer exists.
std::optional<ServerUsage> usage_of(int process);

}  // namespace ram::cli
