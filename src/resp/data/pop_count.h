// The optional count of SPOP, ZPOPMIN and ZPOPMAX.
//
// A pure function.
#pragma once

#include <cstdint>
#include <optional>

#include "resp/protocol/args.h"

namespace ram::resp {

// Parses "key [count]"; the default is 1. Returns nullopt after it has written an error.
inline std::optional<int64_t> parse_pop_count(Words words, Reply& error) {
  constexpr std::string_view kBadCount = "ERR value is out of range, must be positive";
  Args args(words, error, 2);
  args.require(args.left() <= 1);
  const int64_t count = args.more() ? args.integer(kBadCount) : 1;
  args.require(count >= 0, kBadCount);
  if (!args.finish()) return std::nullopt;
  return count;
}

}  // namespace ram::resp
