// A Writer (codec.h) for memory that is known to be large enough. It checks nothing, and so costs a
// few instructions for each field.
//
// Not thread-safe.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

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
  void raw(std::string_view bytes) {
    // The tables of the Redis server have names of one byte.
    if (bytes.size() == 1) {
      *at_ = bytes[0];
    } else if (!bytes.empty()) {
      std::memcpy(at_, bytes.data(), bytes.size());
    }
    at_ += bytes.size();
  }
  void bytes(std::string_view bytes) {
    varint(bytes.size());
    raw(bytes);
  }

  // Behind what was written.
  char* end() const { return at_; }

 private:
  char* at_;
};

}  // namespace ram
