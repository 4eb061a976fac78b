// Strings as bit arrays. Bit 0 is the most significant bit of the first byte. Bits past the end of
// the string read as 0.
//
// These functions keep no state of their own.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ram::resp {

inline constexpr std::string_view kBadBitOffset =
    "ERR bit offset is not an integer or out of range";

// Reads may address zeros past the end of a value, up to Redis' maximum string size.
inline constexpr uint64_t kReadableBytes = uint64_t{512} << 20;

// Parses a bit offset such as "100". If `width` is nonzero, also accepts "#2", meaning the third
// field of `width` bits. Returns nullopt if the offset is malformed or lies outside a value of
// `bytes_max` bytes; the caller then replies with kBadBitOffset.
std::optional<uint64_t> parse_bit_offset(std::string_view word, uint64_t bytes_max,
                                         unsigned width = 0);

// Returns the size in bytes of the shortest value that contains `bit`.
constexpr uint64_t bytes_with(uint64_t bit) {
  return bit / 8 + 1;
}

// Returns the `width` bits starting at offset `at`, as a number. Requires: width <= 64.
uint64_t bits_at(std::string_view value, uint64_t at, unsigned width);
// Stores `number` in the `width` bits starting at `at`. Requires: those bits lie within `value`.
void set_bits(std::string& value, uint64_t at, unsigned width, uint64_t number);

// Counts the set bits from `first` to `last`, inclusive. Requires: the range lies within `value`.
uint64_t count_ones(std::string_view value, uint64_t first, uint64_t last);
// Returns the offset of the first bit equal to `wanted` from `first` to `last`, inclusive, or
// nullopt if there is none. Requires: the range lies within `value`.
std::optional<uint64_t> find_bit(std::string_view value, bool wanted, uint64_t first,
                                 uint64_t last);

}  // namespace ram::resp
