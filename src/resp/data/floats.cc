#include "resp/data/floats.h"

#include <array>
#include <cctype>
#include <cerrno>
#include <cmath>
#include <cstdio>
#include <cstdlib>

namespace ram::resp {
namespace {

// As many as Redis takes; the largest number has 4 933 digits.
constexpr size_t kFloatDigitsMax = size_t{5} << 10;

}  // namespace

std::optional<long double> parse_float(std::string_view word) {
  if (word.empty() || word.size() >= kFloatDigitsMax) return std::nullopt;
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
  const int size = std::snprintf(digits.data(), digits.size(), "%.17Lf", number);
  std::string text(digits.data(), static_cast<size_t>(size));
  text.resize(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace ram::resp
