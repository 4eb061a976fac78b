// What is typed behind a flag: its checks, for CLI11, and the way back.
#pragma once

#include <string>
#include <string_view>

namespace ram::cli {

// What is wrong with `word`, and what to do; empty: nothing.
std::string check_is_no_flag(const std::string& word);
std::string check_not_empty(const std::string& word);

// As `word` is typed in a shell: with quotes, if it takes them.
std::string shell_word(std::string_view word);

}  // namespace ram::cli
