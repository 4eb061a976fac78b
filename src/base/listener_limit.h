// The memory that subscriptions may take on one node. Watches may take as much again.
//
// Pure functions.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>

#include "ram/status.h"

namespace ram {

inline constexpr size_t kListenerBytesMin = size_t{64} << 20;

// `memory_limit` is that of the cluster's data.
inline size_t listener_bytes_max(size_t memory_limit) {
  return std::max(kListenerBytesMin, memory_limit / 4);
}

// `what` is "subscriptions" or "watches".
inline Status too_many_listeners(const std::string& what) {
  return Status::overloaded("this node has too many " + what +
                            " for the memory limit; end some, use another node, or raise "
                            "--max-memory on all nodes");
}

}  // namespace ram
