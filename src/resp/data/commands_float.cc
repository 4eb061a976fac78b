// INCRBYFLOAT.
#include <array>
#include <cctype>
#include <cerrno>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>

#include "resp/data/edits.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace float_family {

// As many as Redis takes; the largest number has 4 933 digits.
constexpr size_t kDigitsMax = size_t{5} << 10;

// What C takes for a number, "1e3" and "0x10" as well, and nothing around it.
std::optional<long double> parse_float(std::string_view word) {
  if (word.empty() || word.size() >= kDigitsMax) return std::nullopt;
  const std::string text(word);
  if (std::isspace(static_cast<unsigned char>(text.front())) != 0) return std::nullopt;
  char* end = nullptr;
  errno = 0;
  const long double number = std::strtold(text.c_str(), &end);
  const bool is_out = errno == ERANGE && (std::isinf(number) || number == 0);
  if (end != text.c_str() + text.size() || is_out || std::isnan(number)) return std::nullopt;
  return number;
}

// With 17 decimals, without zeros at the end: what is that exact looks as people write it.
std::string text_of(long double number) {
  std::array<char, kDigitsMax> digits;
  const int size = std::snprintf(digits.data(), digits.size(), "%.17Lf", number);
  std::string text(digits.data(), static_cast<size_t>(size));
  text.resize(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text == "-0" ? "0" : text;
}

void incrbyfloat(UpdateCall& call, Reply& reply) {
  const std::string_view key = call.words[1];
  const std::optional<Found> before = call.attempt.get(call.table, key);
  const std::optional<long double> number =
      before ? parse_float(before->value) : std::optional<long double>(0);
  const std::optional<long double> increment = parse_float(call.words[2]);
  if (!number || !increment) return reply.error("ERR value is not a valid float");
  const long double sum = *number + *increment;
  if (!std::isfinite(sum)) {
    return reply.error("ERR increment would produce NaN or Infinity");
  }
  const std::string value = text_of(sum);
  set_value(call, key, value, "$ incrbyfloat");
  reply.bulk(value);
}

const Command kRows[] = {
    row("incrbyfloat", "key increment", 3, kWrite | kDenyOom | kFast, one_key(use::kModify), "O(1)",
        "Adds to a floating-point number. An absent key counts as 0.", "bulk: the new value",
        incrbyfloat, "0.2.0"),
};

}  // namespace float_family
}  // namespace

std::span<const Command> float_commands() {
  return float_family::kRows;
}

}  // namespace ram::resp
