// Sizes as Redis spells them: "mb" is 2^20 and "m" is 10^6, in any case. "MiB" is accepted too.
//
// Pure functions.
#pragma once

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "base/ascii.h"

namespace ram {

// Returns nullopt if `word` is malformed, or the size needs more than 63 bits.
inline std::optional<uint64_t> parse_redis_size(std::string_view word) {
  using Unit = std::pair<std::string_view, uint64_t>;
  constexpr std::array kUnits{
      Unit{"", 1},           Unit{"B", 1},           Unit{"K", 1'000},
      Unit{"KB", 1U << 10U}, Unit{"KIB", 1U << 10U}, Unit{"M", 1'000'000},
      Unit{"MB", 1U << 20U}, Unit{"MIB", 1U << 20U}, Unit{"G", 1'000'000'000},
      Unit{"GB", 1U << 30U}, Unit{"GIB", 1U << 30U}};
  uint64_t number = 0;
  const auto [stop, error] = std::from_chars(word.data(), word.data() + word.size(), number);
  if (error != std::errc()) return std::nullopt;
  word.remove_prefix(static_cast<size_t>(stop - word.data()));
  const auto* const unit =
      std::ranges::find_if(kUnits, [word](const Unit& one) { return is_word(word, one.first); });
  if (unit == kUnits.end() || number > INT64_MAX / unit->second) return std::nullopt;
  return number * unit->second;
}

}  // namespace ram
