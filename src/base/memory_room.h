// How much memory this process can have, and how much of it may be data.
//
// The *room* is the lowest of the machine's memory, the limits of the process's cgroup and its
// ancestors, and the process's own limits (ulimit -v, ulimit -d). In cgroup v2, memory.high counts
// like memory.max, because a process that cannot swap is severely throttled above it.
//
// Pure functions, except that they read files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace ram {

struct MemoryRoom {
  uint64_t bytes = 0;
  // The limit's source, for messages: "this machine", "the control group", "ulimit -v".
  std::string whose;
};

// The inputs of the calculation: /proc and /sys below `root`, and the process's resource limits.
struct MemorySources {
  std::string root;
  uint64_t address_space = 0;
  uint64_t data_segment = 0;

  static MemorySources of_this_process();
};

MemoryRoom memory_room(const MemorySources& sources = MemorySources::of_this_process());

// Returns the part of `room` that is allowed for replies that clients have not read yet.
uint64_t unread_room(uint64_t room);
// The room in which a node with `data` bytes has all its usual bounds: for these replies, the log,
// what the log keeps during a snapshot transfer, and the data twice, because a lagging member
// receives a snapshot beside its own. With less, memory_shares.h lowers the bounds.
uint64_t process_bytes(uint64_t data);
// The inverse, for the default limit; but at least a quarter of `room`, as in earlier versions. A
// node with a lower default would not be admitted to its cluster after an upgrade.
uint64_t data_room(uint64_t room);

}  // namespace ram
