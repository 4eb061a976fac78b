// What servers of this machine spend: their processor time, and the memory they have in hand.
//
// For main's thread.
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

// The process of the server that answers `info` to INFO at `address`; nothing: it is elsewhere, or
// does not say.
std::optional<int> process_of(std::string_view address, std::string_view info);
// Nothing: there is no such process any more.
std::optional<ServerUsage> usage_of(int process);

}  // namespace ram::cli
