// What somebody meant who wrote a name that there is not.
//
// Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ram {

// The one of `names` that `word` is but for case, '-', '_' and a slip of the finger; or nothing.
std::string nearest(std::string_view word, const std::vector<std::string>& names);

// An option that other programs call `word`: "port" with the value "6380" is "listen" with
// "127.0.0.1:6380".
struct Meant {
  std::string_view option;
  std::string value;
};
std::optional<Meant> meant_by(std::string_view word, std::string_view value);

// For a setting of redis.conf that ram has no option for: why, and what to do. Otherwise empty.
std::string_view why_no_option(std::string_view word);

}  // namespace ram
