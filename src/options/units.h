// Values as people write them: durations (500ms, 5s, 2m), sizes (512MiB, 4GiB), lists (a,b,c).
//
// Total: whatever the text, a value or nothing. Pure functions.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ram {

// A number, with a fraction if need be, and one of ns us ms s m h d, or its name (5 sec). Nothing:
// it is no such text, or beyond 292 years.
std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text);

// A number of bytes, or a number and a unit. GiB, Gi and gb are powers of 1024; GB and g are powers
// of 1000. The same holds for k, M and T.
std::optional<size_t> parse_size(std::string_view text);

// 0.2, or 20%.
std::optional<double> parse_share(std::string_view text);

// What stands between commas, or spaces: "a, b c" has three items. Where there is nothing between
// two commas, or behind the last, there is an empty item: "a,,b" has three, "" one.
std::vector<std::string> split_list(std::string_view text);

// As somebody would type them: 500ms, 5m; 4GiB. Exact.
std::string typed_duration(std::chrono::nanoseconds duration);
std::string typed_size(size_t bytes);

// For people: 3d 4h, 5m 10s, 1.5s, 250ms.
std::string format_duration(std::chrono::milliseconds duration);

// For people: 1.5 GiB.
std::string format_size(size_t bytes);

}  // namespace ram
