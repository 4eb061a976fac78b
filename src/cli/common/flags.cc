#include "cli/common/flags.h"

namespace ram::cli {

std::string check_is_no_flag(const std::string& word) {
  // As where a shell's variable before it was not set.
  return word.starts_with("--") ? "its value is missing, because '" + word + "' is a flag" : "";
}

std::string check_not_empty(const std::string& word) {
  if (std::string wrong = check_is_no_flag(word); !wrong.empty()) return wrong;
  const bool empty = word.find_first_not_of(' ') == std::string::npos;
  return empty ? "'" + word + "' is empty; write a value, or leave the flag out" : std::string();
}

std::string shell_word(std::string_view word) {
  constexpr std::string_view kPlain =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789%+,-./:=@_";
  if (!word.empty() && word.find_first_not_of(kPlain) == std::string_view::npos) {
    return std::string(word);
  }
  std::string quoted = "'";
  for (const char letter : word) {
    letter == '\'' ? quoted.append("'\\''") : quoted.append(1, letter);
  }
  return quoted + "'";
}

}  // namespace ram::cli
