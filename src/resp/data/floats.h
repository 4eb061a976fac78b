// The numbers of INCRBYFLOAT and HINCRBYFLOAT, as Redis reads and writes them.
//
// Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace ram::resp {

inline constexpr std::string_view kNotAFloat = "ERR value is not a valid float";
inline constexpr std::string_view kSumIsNotFinite = "ERR increment would produce NaN or Infinity";

// Accepts what strtold() does, such as "1e3" and "0x10", with nothing around it, and no NaN.
std::optional<long double> parse_float(std::string_view word);
// Up to 17 decimals, without trailing zeros.
std::string float_text(long double number);

}  // namespace ram::resp
