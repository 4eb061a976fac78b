// A Writer (codec.h) for memory that is known to be large enough. It checks nothing, and so costs a
// few instructions for each field.
//
// Not thread-safe.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/copy_bytes.h"

namespace ram {

inline constexpr size_t kVarintBytesMax = 10;

constexpr size_t varint_bytes(uint64_t value) {
  return value < 0x80 ? 1 : (static_cast<size_t>(std::bit_width(value)) + 6) / 7;
}

class RawWriter {
 public:
  explicit RawWriter(char* at) : at_(at) {}

  void u8(uint8_t value) { *at_++ = static_cast<char>(value); }
  void varint(uint64_t value) {
    for (; value >= 0x80; value >>= 7U) u8(static_cast<uint8_t>(value | 0x80U));
    u8(static_cast<uint8_t>(value));
  }
  void raw(std::string_view bytes) { at_ = copy_bytes(at_, bytes); }
  void bytes(std::string_view bytes) {
    varint(bytes.size());
    raw(bytes);
  }

  // Returns the position after the last byte written.
  char* end() const { return at_; }

 private:
  char* at_;
};

}  // namespace ram
