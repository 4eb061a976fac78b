// CLI11 validators for the values of flags, and shell quoting to print such a value.
#pragma once

#include <string>
#include <string_view>

namespace ram::cli {

// Each returns what is wrong with `word` and what to do, or an empty string if it is valid.
std::string check_is_no_flag(const std::string& word);
std::string check_not_empty(const std::string& word);

// Returns `word` as it must be typed in a shell, quoted if necessary.
std::string shell_word(std::string_view word);

}  // namespace ram::cli
