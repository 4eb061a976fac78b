// Facts about the process that `ram serve` has, and an embedded node lacks.
//
// A value.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "base/clock.h"

namespace ram {

struct ProcessMemory {
  uint64_t room = 0;  // as in memory_room.h; 0: the node is embedded
  // The room from then on, as the container is resized. It outlives the node. May be null.
  const std::atomic<uint64_t>* current_room = nullptr;
  bool is_history_given = false;
  // Called in each pass of the node's loop, with MemoryShares::allocator. May be null.
  std::function<void(Instant now, size_t allowance_bytes)> watch_allocator = nullptr;
};

}  // namespace ram
