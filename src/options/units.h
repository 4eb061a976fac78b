// Values as people write them: durations (500ms, 5s, 2m), sizes (512MiB, 4GiB), lists (a,b,c).
//
// Pure functions. The parsers accept any input, and return a value or nullopt.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ram {

// Parses a number, which may have a fraction, and a unit: ns us ms s m h d, or a unit's name (5
// sec). Returns nullopt for other text, or beyond 292 years.
std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text);

// A number of bytes, or a number and a unit. GiB, Gi and gb are powers of 1024; GB and g are powers
// of 1000. The same holds for k, M and T.
std::optional<size_t> parse_size(std::string_view text);

// 0.2, or 20%.
std::optional<double> parse_share(std::string_view text);

// Splits at commas or spaces: "a, b c" has three items. Two adjacent commas, or a trailing comma,
// yield an empty item: "a,,b" has three items, and "" has one.
std::vector<std::string> split_list(std::string_view text);

// Exact, in the syntax of options: 500ms, 5m; 4GiB.
std::string typed_duration(std::chrono::nanoseconds duration);
std::string typed_size(size_t bytes);

// For people: 3d 4h, 5m 10s, 1.5s, 250ms.
std::string format_duration(std::chrono::milliseconds duration);

// For people: 1.5 GiB.
std::string format_size(size_t bytes);

}  // namespace ram
