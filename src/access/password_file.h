// Passwords as people save them in a file: a line each, so that a new one can be accepted before
// the old one is not. Lines of blanks alone count for nothing, nor do comments, which begin with #;
// else blanks are part of a password.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ram/status.h"

namespace ram::access {

// At least one. Not ok: what is wrong with the file, and what to do. `warning`, if given, is set to
// doubtful_comment() of the file.
Result<std::vector<std::string>> read_passwords(const std::string& path,
                                                std::string* warning = nullptr);
// Those of a text with \n between lines; perhaps none.
std::vector<std::string> passwords_in(std::string_view text);

}  // namespace ram::access
