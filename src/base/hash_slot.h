// The hash slots of Redis Cluster.
//
// Source: redis.io, "Redis cluster specification".
// Pure functions.
#pragma once

#include <cstdint>
#include <string_view>

namespace ram {

inline constexpr uint16_t kSlotCount = 16'384;

// The slot that clients compute for `key`, with its hash tag.
uint16_t slot_of(std::string_view key);

// The slots from `first` up to, but not including, `end`.
struct SlotRange {
  uint16_t first = 0;
  uint16_t end = 0;

  bool empty() const { return first >= end; }
  uint16_t size() const { return empty() ? 0 : static_cast<uint16_t>(end - first); }
  bool contains(uint64_t slot) const { return first <= slot && slot < end; }
  bool has_key(std::string_view key) const {
    return size() == kSlotCount || contains(slot_of(key));
  }
  bool operator==(const SlotRange&) const = default;
};

inline constexpr SlotRange kAllSlots{0, kSlotCount};

}  // namespace ram
