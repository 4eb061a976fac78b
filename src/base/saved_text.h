// Text files as people save them: with a byte-order mark, in UTF-16, with \r\n between lines.
//
// Pure functions, but for those that read a file.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram {

// UTF-8 with \n between lines. Bytes that are no UTF-8 stay as they are.
// Errors: kInvalid, a line that goes on from the file's name.
Result<std::string> plain_text(std::string_view bytes);

// The bytes of a file. Errors: kInvalid, it cannot be read or has more than `bytes_max`.
Result<std::string> read_whole_file(const std::string& path, size_t bytes_max);

// plain_text() of read_whole_file().
Result<std::string> read_text_file(const std::string& path, size_t bytes_max);

// For a file of passwords or secrets: a warning about the first comment line that may have been
// meant as one, because no space follows its #. Empty: there is none. Never quotes the line.
std::string doubtful_comment(std::string_view text);

// That everyone on this machine may read a file that is a secret, a line of the same kind; or
// empty.
std::string open_to_everyone(const std::string& path);

}  // namespace ram
