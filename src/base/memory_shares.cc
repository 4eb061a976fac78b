#include "base/memory_shares.h"

#include <algorithm>

#include "base/limits.h"
#include "base/memory_room.h"

namespace ram {
namespace {
namespace shares {

constexpr uint64_t kMiB = uint64_t{1} << 20U;
constexpr uint64_t kFixedRoomBytes = 64 * kMiB;
// The part of that for the program's code, its threads' stacks and its buffers.
constexpr uint64_t kProgramBytes = 32 * kMiB;
// Below the smallest room, a node still works with this much.
constexpr uint64_t kSpareBytesMin = 16 * kMiB;
constexpr size_t kHistoryBytesMin = 8 * kMiB;

// Beyond these, a consumer reaches its usual bound first.
constexpr size_t kHistoryBytesMax = 128 * kMiB;
constexpr size_t kLogBytesMax = 3 * kLogEntriesMax * kLogEntryOverheadBytes;
constexpr size_t kTransferLogBytesMax = 3 * kTransferLogEntriesMax * kLogEntryOverheadBytes;
constexpr size_t kDiskQueueBytesMax = 64 * kMiB;
constexpr size_t kAllocatorBytesMax = 256 * kMiB;

}  // namespace shares
}  // namespace

uint64_t least_room(uint64_t limit) {
  limit = std::min(limit, UINT64_MAX / 4);
  return limit + (2 * limit + 4) / 5 + shares::kFixedRoomBytes;
}

uint64_t largest_limit(uint64_t room) {
  const uint64_t rest = room - std::min(room, shares::kFixedRoomBytes);
  return rest / 7 * 5 + rest % 7 * 5 / 7;
}

MemoryShares MemoryShares::of_server(uint64_t room, uint64_t limit) {
  if (room >= process_bytes(limit)) return {};
  const uint64_t fitting = std::min(limit, largest_limit(room));
  const uint64_t data = fitting + fitting / 5;
  const uint64_t spare = room - std::min(room, shares::kProgramBytes + data);
  return divide(data, std::max(spare, shares::kSpareBytesMin));
}

MemoryShares MemoryShares::of_embedded_node(uint64_t limit) {
  MemoryShares all;
  all.history = std::min<size_t>(limit / 6, shares::kHistoryBytesMax);
  all.log = std::min<size_t>(limit / 6, shares::kLogBytesMax);
  all.transfer_log = limit / 2 - all.history - all.log;
  return all;
}

MemoryShares MemoryShares::divide(size_t data, size_t spare) {
  MemoryShares all;
  all.data = data;
  all.history = std::min(std::clamp(spare / 8, shares::kHistoryBytesMin, shares::kHistoryBytesMax),
                         spare / 4);
  size_t left = spare - all.history;
  const auto take = [&left, part = left / 28](size_t parts, size_t most) {
    const size_t share = std::min(parts * part, most);
    left -= share;
    return share;
  };
  all.log = take(4, shares::kLogBytesMax);
  all.transfer_log = take(4, shares::kTransferLogBytesMax);
  all.replies = take(6, kClientsUnreadBytesMax);
  all.writes = take(3, 3 * kBytesInFlightMax);
  all.peer_queue = take(1, kReplicationBytesMax);
  all.disk_queue = take(2, shares::kDiskQueueBytesMax);
  all.allocator = take(4, shares::kAllocatorBytesMax);
  all.old_versions = left;  // four parts, and what the others cannot use
  return all;
}

}  // namespace ram
