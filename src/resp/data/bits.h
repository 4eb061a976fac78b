// Strings as rows of bits: bit 0 is the highest of the first byte. What is beyond the end is 0.
//
// Functions of their arguments.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ram::resp {

inline constexpr std::string_view kBadBitOffset =
    "ERR bit offset is not an integer or out of range";

// Beyond its end a value has zeros, for who reads: as far as one of Redis may reach.
inline constexpr uint64_t kReadableBytes = uint64_t{512} << 20;

// The place of a bit that a value of `bytes_max` has, as a client names it: "100", or for fields of
// `width` bits also "#2", the third one. Nothing: kBadBitOffset.
std::optional<uint64_t> parse_bit_offset(std::string_view word, uint64_t bytes_max,
                                         unsigned width = 0);

// The size of a value that has this bit.
constexpr uint64_t bytes_with(uint64_t bit) {
  return bit / 8 + 1;
}

// `width` bits from `at` on, as a number. Requires: width <= 64.
uint64_t bits_at(std::string_view value, uint64_t at, unsigned width);
// Requires: they are there.
void set_bits(std::string& value, uint64_t at, unsigned width, uint64_t number);

// Of the bits from `first` to `last`, both included. Requires: they are there.
uint64_t count_ones(std::string_view value, uint64_t first, uint64_t last);
// The first that is `wanted`.
std::optional<uint64_t> find_bit(std::string_view value, bool wanted, uint64_t first,
                                 uint64_t last);

}  // namespace ram::resp
