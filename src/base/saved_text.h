// Reads UTF-8 text files as editors save them: with a byte order mark, or with \r\n line ends.
//
// Pure functions, except for those that read a file.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram {

inline constexpr std::string_view kUtf8Mark = "\uFEFF";

// Names the first character that looks like a space or is invisible, or the first escape code of a
// terminal: "a no-break space". Empty if `text` has none.
std::string_view invisible_character(std::string_view text);

// Like invisible_character(), but also names what word processors and input methods put in the
// place of ASCII punctuation: "a typographic quote".
std::string_view lookalike_character(std::string_view text);

// Whether a file that begins with `head` is text in UTF-16, with a byte order mark or without.
bool is_utf16(std::string_view head);

// Converts line ends to \n. In the result, no line begins with a byte order mark, and a line that
// looks blank or like a # comment really is one. Invalid UTF-8 stays as it is, because a secret may
// be binary.
// Errors: kInvalid, it has zero bytes or the mark of UTF-16. The message is meant to follow the
// file's name.
Result<std::string> plain_text(std::string_view bytes);

// The bytes of a file. Errors: kInvalid, it cannot be read or has more than `bytes_max`.
Result<std::string> read_whole_file(const std::string& path, size_t bytes_max);

// plain_text() of read_whole_file().
Result<std::string> read_text_file(const std::string& path, size_t bytes_max);

// Returns a warning if a password or secret is not valid UTF-8, and otherwise "". The warning is
// meant to follow the name of its file or line.
std::string doubtful_encoding(std::string_view secret);

// Checks a file of passwords or secrets. Returns a warning about the first comment line that may be
// meant as a secret, because no space follows its #, or about another line with invalid UTF-8 or an
// invisible character. Returns "" if there is no such line. The warning never quotes the line.
std::string doubtful_comment(std::string_view text);

// Returns a similar warning if every user of this machine can read the secret file, and otherwise
// "".
std::string open_to_everyone(const std::string& path);

}  // namespace ram
