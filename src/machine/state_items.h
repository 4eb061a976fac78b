// The item tags of a snapshot (snapshot_codec.h), shared by its encoder and its decoder.
#pragma once

#include <cstdint>

namespace ram::machine {

enum class StateItem : uint8_t {
  kBegin = 1,
  kTable = 2,
  kSession = 3,
  kReply = 4,
  kEntry = 5,
  kEnd = 6,
  kClock = 7,
  kEnding = 8,
  kMarks = 9,
  kTree = 10,
  kElements = 11,
  kLastStamp = 12,
};

inline constexpr uint8_t kStateVersion = 3;

}  // namespace ram::machine
