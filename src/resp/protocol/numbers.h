// Decimal numbers in words of a request, as strictly as Redis reads them: no blanks, no plus sign,
// no leading zeros, nothing behind the digits.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <type_traits>

namespace ram::resp {

// Inlined, because a caller would wait for an optional that is returned through memory.
template <class Number>
[[gnu::always_inline]] inline std::optional<Number> parse_decimal(std::string_view text) {
  const bool negative = std::is_signed_v<Number> && text.starts_with('-');
  if (negative) text.remove_prefix(1);
  if (text.empty() || (text.front() == '0' && (text.size() > 1 || negative))) return std::nullopt;
  uint64_t magnitude = 0;
  for (const char c : text) {
    const uint64_t digit = static_cast<uint8_t>(c) - uint64_t{'0'};
    if (digit > 9 || __builtin_mul_overflow(magnitude, uint64_t{10}, &magnitude) ||
        __builtin_add_overflow(magnitude, digit, &magnitude)) {
      return std::nullopt;
    }
  }
  Number number = 0;
  const bool overflows = negative ? __builtin_sub_overflow(0, magnitude, &number)
                                  : __builtin_add_overflow(0, magnitude, &number);
  if (overflows) return std::nullopt;
  return number;
}

[[gnu::always_inline]] inline std::optional<int64_t> parse_i64(std::string_view text) {
  return parse_decimal<int64_t>(text);
}
inline std::optional<uint64_t> parse_u64(std::string_view text) {
  return parse_decimal<uint64_t>(text);
}

}  // namespace ram::resp
