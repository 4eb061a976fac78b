// Facts about the process that `ram serve` has, and an embedded node lacks.
//
// A value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "base/clock.h"

namespace ram {

struct ProcessMemory {
  uint64_t room = 0;  // as in memory_room.h; 0: the node is embedded
  bool is_history_given = false;
  // Called in each pass of the node's loop, with MemoryShares::allocator. May be null.
  std::function<void(Instant now, size_t allowance_bytes)> watch_allocator = nullptr;
};

}  // namespace ram
