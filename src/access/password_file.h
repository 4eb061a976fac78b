// Password files have one password per line, so that a new password can be accepted before the old
// one is revoked. Blank lines and comments, which begin with #, are ignored. On other lines,
// whitespace is part of the password.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ram/status.h"

namespace ram::access {

// Returns at least one password, or an error that says what is wrong with the file and what to do.
// `warning`, if given, is set to doubtful_comment() of the file.
Result<std::vector<std::string>> read_passwords(const std::string& path,
                                                std::string* warning = nullptr);
// Returns the passwords in `text`, whose lines are separated by \n. There may be none.
std::vector<std::string> passwords_in(std::string_view text);

}  // namespace ram::access
