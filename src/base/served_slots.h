// The slots that a shard serves at one moment, in one word that any thread can load.
//
// Plain values.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/hash_slot.h"
#include "ram/status.h"

namespace ram {

enum class ShardState : uint8_t {
  kNone = 0,  // the cluster has no row `self`
  kServing = 1,
  kStopped = 2,  // a split is open, and writes wait
  kGranted = 3,  // the child of that split may start
  kWaiting = 4,  // a child that has not started
  kDoubt = 5,
};

struct alignas(8) ServedSlots {
  SlotRange range = kAllSlots;
  ShardState state = ShardState::kNone;

  bool is_shard() const { return state != ShardState::kNone; }
  bool operator==(const ServedSlots&) const = default;
};

// The error of a request that names a key outside the served range. Nothing was applied.
inline constexpr const char* kNotServedMessage = "Hash slot not served";
inline Status not_served() {
  return Status::unavailable(kNotServedMessage);
}
inline bool is_not_served(const Status& status) {
  return !status.ok() && status.message() == std::string_view(kNotServedMessage);
}

}  // namespace ram
