// "Did you mean" suggestions for unknown names.
//
// Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ram {

// Returns the name that matches `word` apart from case, '-', '_' and a typo; empty if none does.
std::string nearest(std::string_view word, const std::vector<std::string>& names);

// ram's equivalent of an option that other programs call `word`. For example, "port" with the value
// "6380" is "listen" with "127.0.0.1:6380".
struct Meant {
  std::string_view option;
  std::string value;
};
std::optional<Meant> meant_by(std::string_view word, std::string_view value);

// For a setting of redis.conf that ram has no option for: why, and what to do. Otherwise empty.
std::string_view why_no_option(std::string_view word);

}  // namespace ram
