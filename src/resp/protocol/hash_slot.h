// The hash slots of Redis Cluster.
//
// Source: redis.io, "Redis cluster specification".
// Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace ram::resp {

inline constexpr uint64_t kSlotCount = 16'384;

// The slot that clients compute for `key`, with its hash tag.
inline uint64_t slot_of(std::string_view key) {
  const size_t open = key.find('{');
  const size_t close = key.find('}', open);
  if (close != std::string_view::npos && close > open + 1) {
    key = key.substr(open + 1, close - open - 1);
  }
  uint32_t crc = 0;  // CRC-16/XMODEM
  for (const char byte : key) {
    crc ^= uint32_t{static_cast<unsigned char>(byte)} << 8U;
    for (int bit = 0; bit < 8; ++bit) crc = (crc << 1U) ^ ((crc & 0x8000U) != 0 ? 0x1021U : 0U);
  }
  return crc % kSlotCount;
}

}  // namespace ram::resp
