#include "options/units.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <cstdio>
#include <limits>

#include "base/ascii.h"

namespace ram {
namespace {

struct Unit {
  std::string_view name;
  double factor;
  bool any_case = true;  // false if the other case means another unit
};

std::string_view without_spaces_around(std::string_view text) {
  const size_t begin = text.find_first_not_of(' ');
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(' ') - begin + 1);
}

// Parses a non-negative number followed by one of `units`. Returns the value in the unit whose
// factor is 1.
template <size_t kUnits>
std::optional<double> parse_with_unit(std::string_view text, const Unit (&units)[kUnits]) {
  text = without_spaces_around(text);
  double number = 0;
  const auto [end, error] =
      std::from_chars(text.data(), text.data() + text.size(), number, std::chars_format::fixed);
  if (error != std::errc() || text.starts_with('-')) return std::nullopt;
  const std::string_view name =
      without_spaces_around(text.substr(static_cast<size_t>(end - text.data())));
  for (const Unit& unit : units) {
    if (unit.name == name || (unit.any_case && is_word(name, unit.name))) {
      return number * unit.factor;
    }
  }
  return std::nullopt;
}

std::string format(const char* pattern, double number) {
  char text[64];
  std::snprintf(text, sizeof text, pattern, number);
  return text;
}

}  // namespace

std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text) {
  static constexpr Unit kUnits[] = {
      {"ns", 1},         {"us", 1e3},    {"ms", 1e6},       {"msec", 1e6},     {"s", 1e9},
      {"sec", 1e9},      {"secs", 1e9},  {"second", 1e9},   {"seconds", 1e9},  {"min", 60e9},
      {"mins", 60e9},    {"h", 3600e9},  {"minute", 60e9},  {"minutes", 60e9}, {"hour", 3600e9},
      {"hours", 3600e9}, {"d", 86400e9}, {"m", 60e9, false}};  // 5M is months to some
  if (text == "0") return std::chrono::nanoseconds(0);
  const std::optional<double> nanoseconds = parse_with_unit(text, kUnits);
  // Written as !(a < b), so that NaN is refused too.
  if (!nanoseconds || !(*nanoseconds < 9.2e18)) return std::nullopt;
  return std::chrono::nanoseconds(static_cast<int64_t>(*nanoseconds));
}

std::optional<size_t> parse_size(std::string_view text) {
  // The first match counts. A final B is a power of 1000, as in SI. The units without it mean what
  // they mean in redis.conf: gb is a power of 1024, and g a power of 1000.
  // clang-format off
  static constexpr Unit kUnits[] = {
      {"", 1},             {"B", 1},
      {"KiB", 0x1p10},     {"MiB", 0x1p20},    {"GiB", 0x1p30},    {"TiB", 0x1p40},
      {"Ki", 0x1p10},      {"Mi", 0x1p20},     {"Gi", 0x1p30},     {"Ti", 0x1p40},
      {"kB", 1e3, false},  {"mB", 1e6, false}, {"gB", 1e9, false}, {"tB", 1e12, false},
      {"KB", 1e3, false},  {"MB", 1e6, false}, {"GB", 1e9, false}, {"TB", 1e12, false},
      {"kb", 0x1p10},      {"mb", 0x1p20},     {"gb", 0x1p30},     {"tb", 0x1p40},
      {"k", 1e3},          {"m", 1e6},         {"g", 1e9},         {"t", 1e12}};
  // clang-format on
  const std::optional<double> bytes = parse_with_unit(text, kUnits);
  if (!bytes || !(*bytes < 0x1p63)) return std::nullopt;
  return static_cast<size_t>(*bytes);
}

std::optional<double> parse_share(std::string_view text) {
  text = without_spaces_around(text);
  if (text.starts_with('+')) text.remove_prefix(1);
  double number = 0;
  const char* const text_end = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data(), text_end, number);
  if (error != std::errc()) return std::nullopt;
  if (end == text_end) return number;
  const std::string_view rest(end, static_cast<size_t>(text_end - end));
  return without_spaces_around(rest) == "%" ? std::optional(number / 100) : std::nullopt;
}

std::vector<std::string> split_list(std::string_view text) {
  constexpr std::string_view kSpaces = " \t\r\n";
  std::vector<std::string> items;
  while (true) {
    text.remove_prefix(std::min(text.find_first_not_of(kSpaces), text.size()));
    const std::string_view item = text.substr(0, text.find_first_of(" \t\r\n,"));
    items.emplace_back(item);
    text.remove_prefix(item.size());
    text.remove_prefix(std::min(text.find_first_not_of(kSpaces), text.size()));
    if (text.empty()) return items;
    if (text.front() == ',') text.remove_prefix(1);
  }
}

std::string typed_duration(std::chrono::nanoseconds duration) {
  static constexpr std::pair<int64_t, const char*> kUnits[] = {{3'600'000'000'000, "h"},
                                                               {60'000'000'000, "m"},
                                                               {1'000'000'000, "s"},
                                                               {1'000'000, "ms"},
                                                               {1'000, "us"}};
  if (duration.count() == 0) return "0s";
  for (const auto& [ns, name] : kUnits) {
    if (duration.count() % ns == 0) {
      return std::to_string(duration.count() / ns) + name;
    }
  }
  return std::to_string(duration.count()) + "ns";
}

std::string typed_size(size_t bytes) {
  static constexpr const char* kNames[] = {"B", "KiB", "MiB", "GiB"};
  size_t unit = 0;
  for (; bytes != 0 && bytes % 1024 == 0 && unit + 1 < std::size(kNames); ++unit) bytes /= 1024;
  return std::to_string(bytes) + kNames[unit];
}

std::string format_duration(std::chrono::milliseconds duration) {
  const int64_t ms = duration.count();
  if (ms < 1000) return std::to_string(ms) + "ms";
  if (ms < 10'000) return format("%.1fs", static_cast<double>(ms) / 1e3);
  const int64_t seconds = ms / 1000;
  const auto two = [](int64_t large, const char* large_unit, int64_t small,
                      const char* small_unit) {
    std::string text = std::to_string(large) + large_unit;
    if (small > 0) text += " " + std::to_string(small) + small_unit;
    return text;
  };
  if (seconds < 60) return std::to_string(seconds) + "s";
  if (seconds < 3600) return two(seconds / 60, "m", seconds % 60, "s");
  if (seconds < 86'400) return two(seconds / 3600, "h", seconds % 3600 / 60, "m");
  return two(seconds / 86'400, "d", seconds % 86'400 / 3600, "h");
}

std::string format_size(size_t bytes) {
  static constexpr const char* kNames[] = {"B", "KiB", "MiB", "GiB", "TiB"};
  double number = static_cast<double>(bytes);
  size_t unit = 0;
  while (number >= 1024 && unit + 1 < std::size(kNames)) {
    number /= 1024;
    ++unit;
  }
  return format(unit == 0 ? "%.0f " : "%.1f ", number) + kNames[unit];
}

}  // namespace ram
