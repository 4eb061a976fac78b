#include "script/number_argument.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <string_view>

#include "script/lua_hooks.h"

namespace ram::script {
namespace {

// Requires: `number` is finite and positive, and [out, last) has room for it.
char* write_shortest(double number, char* out, char* last) {
  char buffer[kNumberTextBytes];
  const char* const end =
      std::to_chars(buffer, buffer + sizeof buffer, number, std::chars_format::scientific).ptr;
  const std::string_view scientific(buffer, static_cast<size_t>(end - buffer));  // "1.25e-07"
  const size_t letter = scientific.find('e');
  const bool is_small = scientific[letter + 1] == '-';
  int magnitude = 0;
  std::from_chars(buffer + letter + 2, end, magnitude);
  const int digits = letter == 1 ? 1 : static_cast<int>(letter) - 1;
  // Negative for a whole number that ends in zeros.
  const int decimals = digits - 1 - (is_small ? -magnitude : magnitude);

  if (decimals <= 0 && decimals >= -7) {
    out = std::remove_copy(buffer, buffer + letter, out, '.');
    return std::fill_n(out, -decimals, '0');
  }
  if (decimals > 0 && (decimals < 7 || magnitude < 4)) {
    return std::to_chars(out, last, number, std::chars_format::fixed).ptr;
  }
  out = std::copy_n(buffer, letter + 2, out);
  return std::to_chars(out, last, magnitude).ptr;  // without a leading zero
}

}  // namespace

size_t write_number_argument(double number, char* text) {
  char* const last = text + kNumberTextBytes;
  if (std::fabs(number) <= 0x1p62 && static_cast<double>(static_cast<int64_t>(number)) == number) {
    return static_cast<size_t>(std::to_chars(text, last, static_cast<int64_t>(number)).ptr - text);
  }
  if (!std::isfinite(number)) return write_number(number, 17, text);
  char* out = text;
  if (number < 0) *out++ = '-';
  return static_cast<size_t>(write_shortest(std::fabs(number), out, last) - text);
}

}  // namespace ram::script
