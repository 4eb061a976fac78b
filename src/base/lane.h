// Two nodes have one link for each lane, so small urgent messages never wait behind bulk data.
// Heartbeats and votes never wait behind log entries, and log entries never wait behind a snapshot.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace ram {

// kLog has entries and records, of any size, in order.
enum class Lane : uint8_t { kControl = 0, kBulk = 1, kLog = 2 };
inline constexpr std::array kLanes = {Lane::kControl, Lane::kBulk, Lane::kLog};
inline constexpr size_t kLaneCount = kLanes.size();

}  // namespace ram
