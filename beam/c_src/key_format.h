// The bytes of an encoded key: docs/formats/beam-key.md.
#pragma once

#include <cstdint>

namespace ram::beam {

inline constexpr uint8_t kEscape = 0;
inline constexpr uint8_t kKeyVersion = 1;
inline constexpr uint8_t kOrderedKeyVersion = 2;
inline constexpr uint8_t kEscapedBinary = 255;

enum Tag : uint8_t {
  kNegative = 0x02,
  kZero = 0x03,
  kFraction = 0x04,  // followed by the tags of the exponents 1 to 64
  kHuge = 0x45,
  kFloatInMapKey = 0x46,
  kAtom = 0x50,
  kReference = 0x51,
  kFun = 0x52,
  kPort = 0x53,
  kPid = 0x54,
  kTuple = 0x55,
  kMap = 0x56,
  kNil = 0x57,
  kCons = 0x58,
  kBits = 0x59,
};

}  // namespace ram::beam
