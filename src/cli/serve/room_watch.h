// Follows the room (base/memory_room.h), which changes when a container is resized.
//
// One thread calls on_reading(). Any thread may read bytes().
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <utility>

namespace ram::cli {

inline constexpr std::chrono::seconds kRoomReadInterval{1};

class RoomWatch {
 public:
  explicit RoomWatch(uint64_t bytes) : bytes_(bytes), last_read_(bytes) {}

  const std::atomic<uint64_t>& bytes() const { return bytes_; }

  // Returns whether the room has changed. A file that cannot be read looks like no limit, so a
  // larger room counts only when it is read for the second time in a row.
  bool on_reading(uint64_t bytes) {
    const uint64_t confirmed = std::min(bytes, std::exchange(last_read_, bytes));
    return bytes_.exchange(confirmed, std::memory_order_relaxed) != confirmed;
  }

 private:
  std::atomic<uint64_t> bytes_;  // relaxed: it publishes nothing else
  uint64_t last_read_;
};

}  // namespace ram::cli
