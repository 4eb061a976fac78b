// Strings as bit arrays. Bit 0 is the most significant bit of the first byte. Bits past the end of
// the string read as 0.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "ram/view.h"

namespace ram::value {

// Returns the size in bytes of the shortest string that contains `bit`.
constexpr uint64_t bytes_with(uint64_t bit) {
  return bit / 8 + 1;
}

// Returns the `width` bits starting at offset `at`, as a number. Requires: width <= 64.
uint64_t bits_at(std::string_view bytes, uint64_t at, unsigned width);

// One operation of BITFIELD on an integer inside a string. SETBIT is a kSet of width 1.
struct BitField {
  enum class Action : uint8_t { kGet, kSet, kAdd };
  enum class Overflow : uint8_t { kWrap, kSaturate, kFail };

  // The bytes that the field lies in are [first_byte(), end_byte()).
  uint64_t first_byte() const { return at / 8; }
  uint64_t end_byte() const { return bytes_with(at + width - 1); }
  bool writes() const { return action != Action::kGet; }

  // A copy of those bytes, padded with zeros.
  std::string bytes_in(const View& string) const;
  // Runs the operation on such a copy. Returns the integer for kGet, the old one for kSet and the
  // sum for kAdd; or nullopt after an overflow with kFail, which changes nothing.
  std::optional<int64_t> apply(std::string& bytes) const;

  Action action = Action::kGet;
  Overflow overflow = Overflow::kWrap;
  bool is_signed = false;
  unsigned width = 1;  // in bits: up to 64 if signed, else up to 63
  uint64_t at = 0;
  int64_t operand = 0;
};

}  // namespace ram::value
