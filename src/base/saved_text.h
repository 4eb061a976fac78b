// Reads text files as editors save them: with a byte order mark, in UTF-16, or with \r\n line ends.
//
// Pure functions, except for those that read a file.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram {

inline constexpr std::string_view kUtf8Mark = "\uFEFF";
// Characters that word processors and web pages insert, and that look like a space or are
// invisible.
inline constexpr std::array<std::string_view, 7> kUnusualSpaces = {
    "\u00A0", "\u2002", "\u2003", "\u2007", "\u2009", "\u202F", "\u3000"};
inline constexpr std::array<std::string_view, 4> kZeroWidthCharacters = {"\u00AD", "\u200B",
                                                                         "\u2060", kUtf8Mark};

// Names the first of those characters, or the first escape code of a terminal: "a no-break space".
// Empty if `text` has none.
std::string_view invisible_character(std::string_view text);

// Whether a file that begins with `head` is text in UTF-16, with a byte order mark or without.
bool is_utf16(std::string_view head);

// Converts to UTF-8 with \n line ends, and keeps invalid UTF-8 as it is. In the result, no line
// begins with a byte order mark, and a line that looks blank or like a # comment really is one.
// Errors: kInvalid, with a message that is meant to follow the file's name.
Result<std::string> plain_text(std::string_view bytes);

// The bytes of a file. Errors: kInvalid, it cannot be read or has more than `bytes_max`.
Result<std::string> read_whole_file(const std::string& path, size_t bytes_max);

// plain_text() of read_whole_file().
Result<std::string> read_text_file(const std::string& path, size_t bytes_max);

// Checks a file of passwords or secrets. Returns a warning about the first comment line that may be
// meant as a secret, because no space follows its #, or about another line with an invisible
// character. Returns "" if there is no such line. The warning never quotes the line.
std::string doubtful_comment(std::string_view text);

// Returns a similar warning if every user of this machine can read the secret file, and otherwise
// "".
std::string open_to_everyone(const std::string& path);

}  // namespace ram
