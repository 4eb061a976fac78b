#include "resp/data/floats.h"

#include <array>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>

namespace ram::resp {
namespace {

// The longest input that Redis accepts. The largest number has 4,933 digits.
constexpr size_t kFloatDigitsMax = size_t{5} << 10;

// Digits with at most one point. Both operands of the division are exact, so it rounds as strtold
// does.
std::optional<long double> parse_short_decimal(std::string_view word) {
  constexpr size_t kExactDigits = 15;
  const bool is_negative = word.starts_with('-');
  if (is_negative) word.remove_prefix(1);
  if (word.empty() || word.size() > kExactDigits || word == ".") return std::nullopt;
  int64_t digits = 0;
  int64_t scale = 0;  // until the point
  for (const char c : word) {
    if (c == '.' && scale == 0) {
      scale = 1;
    } else if (c >= '0' && c <= '9') {
      digits = digits * 10 + (c - '0');
      scale *= 10;
    } else {
      return std::nullopt;
    }
  }
  const long double number =
      static_cast<long double>(digits) / static_cast<long double>(scale == 0 ? 1 : scale);
  return is_negative ? -number : number;
}

// Formats like "%.17Lf". printf is slow, so this uses integers if each side of the point fits into
// 64 bits.
std::string_view with_17_decimals(long double number, std::array<char, kFloatDigitsMax>& digits) {
  constexpr uint64_t kScale = 100'000'000'000'000'000;
  constexpr uint64_t kHalf = uint64_t{1} << 63U;
  if (const long double size = std::fabs(number); size < 0x1p63L) {
    const auto whole = static_cast<uint64_t>(size);
    const long double shifted = (size - static_cast<long double>(whole)) * 0x1p64L;
    const auto fraction = static_cast<uint64_t>(shifted);
    const auto product = static_cast<unsigned __int128>(fraction) * kScale;
    const auto rest = static_cast<uint64_t>(product);
    const uint64_t decimals = static_cast<uint64_t>(product >> 64U) + (rest > kHalf ? 1 : 0);
    if (static_cast<long double>(fraction) == shifted && rest != kHalf && decimals < kScale) {
      char* const last = &digits.back();
      digits[0] = '-';
      char* const point = std::to_chars(&digits[number < 0 ? 1 : 0], last, whole).ptr;
      char* const end = std::to_chars(point, last, kScale + decimals).ptr;
      *point = '.';
      return {digits.data(), end};
    }
  }
  const int size = std::snprintf(digits.data(), digits.size(), "%.17Lf", number);
  return {digits.data(), static_cast<size_t>(size)};
}

}  // namespace

std::optional<long double> parse_float(std::string_view word) {
  if (word.empty() || word.size() >= kFloatDigitsMax) return std::nullopt;
  if (const std::optional<long double> number = parse_short_decimal(word)) return number;
  const std::string text(word);
  if (std::isspace(static_cast<unsigned char>(text.front())) != 0) return std::nullopt;
  char* end = nullptr;
  errno = 0;
  const long double number = std::strtold(text.c_str(), &end);
  const bool is_out = errno == ERANGE && (std::isinf(number) || number == 0);
  if (end != text.c_str() + text.size() || is_out || std::isnan(number)) return std::nullopt;
  return number;
}

std::string float_text(long double number) {
  std::array<char, kFloatDigitsMax> digits;
  std::string_view text = with_17_decimals(number, digits);
  text = text.substr(0, text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.remove_suffix(1);
  return std::string(text == "-0" ? "0" : text);
}

}  // namespace ram::resp
