// Text files as people save them: with a byte-order mark, in UTF-16, with \r\n between lines.
//
// Pure functions, but for those that read a file.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram {

inline constexpr std::string_view kUtf8Mark = "\uFEFF";
// What word processors and web pages put into text, and a reader takes for a space or for nothing.
inline constexpr std::array<std::string_view, 7> kUnusualSpaces = {
    "\u00A0", "\u2002", "\u2003", "\u2007", "\u2009", "\u202F", "\u3000"};
inline constexpr std::array<std::string_view, 4> kZeroWidthCharacters = {"\u00AD", "\u200B",
                                                                         "\u2060", kUtf8Mark};

// Names the first of those characters, or the first escape code of a terminal: "a no-break space".
// Empty if `text` has none.
std::string_view invisible_character(std::string_view text);

// Whether a file that begins with `head` is text in UTF-16, with a byte order mark or without.
bool is_utf16(std::string_view head);

// UTF-8 with \n between lines. Bytes that are no UTF-8 stay as they are. No line begins with a byte
// order mark, and a line that looks blank or like a # comment is one.
// Errors: kInvalid, a line that goes on from the file's name.
Result<std::string> plain_text(std::string_view bytes);

// The bytes of a file. Errors: kInvalid, it cannot be read or has more than `bytes_max`.
Result<std::string> read_whole_file(const std::string& path, size_t bytes_max);

// plain_text() of read_whole_file().
Result<std::string> read_text_file(const std::string& path, size_t bytes_max);

// For a file of passwords or secrets: a warning about the first comment line that may have been
// meant as one, because no space follows its #, or about another line with an invisible character.
// Empty: there is none. Never quotes the line.
std::string doubtful_comment(std::string_view text);

// That everyone on this machine may read a file that is a secret, a line of the same kind; or
// empty.
std::string open_to_everyone(const std::string& path);

}  // namespace ram
