#include "base/hash_slot.h"

#include <array>
#include <cstddef>

namespace ram {
namespace {

// CRC-16/XMODEM of each byte.
constexpr std::array<uint16_t, 256> kCrc16Table = [] {
  std::array<uint16_t, 256> table{};
  for (uint32_t byte = 0; byte < table.size(); ++byte) {
    uint32_t crc = byte << 8U;
    for (int bit = 0; bit < 8; ++bit) crc = (crc << 1U) ^ ((crc & 0x8000U) != 0 ? 0x1021U : 0U);
    table[byte] = static_cast<uint16_t>(crc);
  }
  return table;
}();

}  // namespace

uint16_t slot_of(std::string_view key) {
  const size_t open = key.find('{');
  const size_t close = key.find('}', open);
  if (close != std::string_view::npos && close > open + 1) {
    key = key.substr(open + 1, close - open - 1);
  }
  uint32_t crc = 0;
  for (const char byte : key) {
    crc = (crc << 8U) ^ kCrc16Table[((crc >> 8U) ^ static_cast<unsigned char>(byte)) & 0xffU];
  }
  return static_cast<uint16_t>(crc % kSlotCount);
}

}  // namespace ram
