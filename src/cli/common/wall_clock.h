// This machine's wall clock.
#pragma once

#include <chrono>
#include <cstdint>

namespace ram::cli {

// Milliseconds since 1970.
inline int64_t wall_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

}  // namespace ram::cli
