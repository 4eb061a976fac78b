// Reading and writing bytes: little-endian numbers, varints, length-prefixed strings.
//
// Reader is total: it never reads outside its input, whatever that is. The first error latches and
// everything read afterwards is zero or empty, so a decoder reads all its fields and checks ok()
// once. Writer appends to a string that it borrows.
//
//   u8 u16 u32 u64  little-endian, fixed width
//   varint          LEB128, at most 10 bytes, canonical (no trailing zero groups)
//   bytes           varint length, then that many bytes
//
// Not thread-safe.
#pragma once

#include <bit>
#include <concepts>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace ram {

static_assert(std::endian::native == std::endian::little, "the formats are little-endian");

class Reader {
 public:
  explicit Reader(std::string_view input) : at_(input.data()), left_(input.size()) {}

  bool ok() const { return failures_ == 0; }
  // True if everything was read, and without an error.
  bool finished() const { return ok() && left_ == 0; }
  std::string_view rest() const { return {at_, left_}; }
  void fail() {
    ++failures_;
    left_ = 0;
  }

  uint8_t u8() { return fixed<uint8_t>(); }
  uint16_t u16() { return fixed<uint16_t>(); }
  uint32_t u32() { return fixed<uint32_t>(); }
  uint64_t u64() { return fixed<uint64_t>(); }
  int64_t i64() { return static_cast<int64_t>(fixed<uint64_t>()); }

  // A byte that must be 0 or 1.
  bool flag() {
    const uint8_t value = u8();
    if (value > 1) fail();
    return ok() && value == 1;
  }

  [[gnu::always_inline]] uint64_t varint() {
    // Most are of one byte.
    if (left_ > 0 && (*at_ & 0x80) == 0) return u8();
    const auto [value, size] = long_varint(rest());
    if (size == 0) fail();
    raw(size);
    return value;
  }

  std::string_view raw(uint64_t size) {
    if (size > left_) [[unlikely]] {
      fail();
      return {};
    }
    const std::string_view taken(at_, size);
    at_ += size;
    left_ -= size;
    return taken;
  }

  [[gnu::always_inline]] std::string_view bytes() { return raw(varint()); }

 private:
  struct Varint {
    uint64_t value = 0;
    size_t size = 0;  // 0: there is none
  };
  // Static, so that a Reader can stay in registers.
  [[gnu::noinline]] static Varint long_varint(std::string_view bytes) {
    uint64_t value = 0;
    for (size_t at = 0, shift = 0; at < bytes.size() && shift < 64; ++at, shift += 7) {
      const auto group = static_cast<uint8_t>(bytes[at]);
      if (shift == 63 && group > 1) break;  // past 64 bits
      value |= static_cast<uint64_t>(group & 0x7f) << shift;
      if ((group & 0x80) == 0) {
        if (group == 0 && shift > 0) break;  // not canonical
        return {value, at + 1};
      }
    }
    return {};
  }

  template <std::unsigned_integral T>
  T fixed() {
    const std::string_view taken = raw(sizeof(T));
    T value = 0;
    if (!taken.empty()) std::memcpy(&value, taken.data(), sizeof(T));
    return value;
  }

  // Plain words, which a copy loads as they were stored: a load of anything else waits for the
  // cache.
  const char* at_;
  size_t left_;  // 0 after an error
  size_t failures_ = 0;
};

class Writer {
 public:
  explicit Writer(std::string& out) : out_(out) {}

  void u8(uint8_t value) { out_.push_back(static_cast<char>(value)); }
  void u16(uint16_t value) { fixed(value); }
  void u32(uint32_t value) { fixed(value); }
  void u64(uint64_t value) { fixed(value); }
  void i64(int64_t value) { fixed(static_cast<uint64_t>(value)); }
  void flag(bool value) { u8(value ? 1 : 0); }

  void varint(uint64_t value) {
    while (value >= 0x80) {
      u8(static_cast<uint8_t>(value | 0x80));
      value >>= 7;
    }
    u8(static_cast<uint8_t>(value));
  }

  void raw(std::string_view bytes) { out_.append(bytes); }
  void bytes(std::string_view bytes) {
    varint(bytes.size());
    raw(bytes);
  }

  size_t size() const { return out_.size(); }

 private:
  template <std::unsigned_integral T>
  void fixed(T value) {
    char buffer[sizeof(T)];
    std::memcpy(buffer, &value, sizeof(T));
    out_.append(buffer, sizeof(T));
  }

  std::string& out_;
};

}  // namespace ram
