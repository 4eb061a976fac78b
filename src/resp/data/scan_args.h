// The arguments that SCAN shares with HSCAN, SSCAN and ZSCAN.
//
// Pure functions.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

#include "resp/protocol/args.h"

namespace ram::resp {

inline constexpr std::string_view kInvalidCursor = "ERR invalid cursor";

// Parses a cursor as Redis does, more leniently than other numbers: "00" and "" are valid.
inline std::optional<uint64_t> parse_cursor(std::string_view word) {
  if (word.empty()) return 0;
  const bool negative = word.starts_with('-');
  if (negative || word.starts_with('+')) word.remove_prefix(1);
  uint64_t cursor = 0;
  const char* end = word.data() + word.size();
  const auto [stopped, error] = std::from_chars(word.data(), end, cursor);
  if (stopped != end || error != std::errc()) return std::nullopt;
  return negative ? -cursor : cursor;
}

struct ScanArgs {
  std::optional<std::string_view> match;
  size_t count = 10;

  // Consumes MATCH or COUNT, or fails with a syntax error.
  void take(Args& args) {
    if (args.option("MATCH")) {
      match = args.next();
    } else if (args.option("COUNT")) {
      count = static_cast<size_t>(args.integer_in(1, INT64_MAX, kSyntaxError));
    } else {
      args.fail();
    }
  }
};

}  // namespace ram::resp
