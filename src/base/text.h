// Displays untrusted bytes as text, such as names in an unknown encoding or replies from a node.
//
// Pure functions that accept any bytes.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace ram {

// Returns whether `bytes` has a character that would move a terminal's cursor, change its state, or
// change the text direction.
bool has_controls(std::string_view bytes);

// Returns the length of the longest prefix that is valid UTF-8.
size_t utf8_prefix(std::string_view bytes);

// Makes `bytes` safe for a terminal: escapes invalid UTF-8, and the characters that has_controls()
// detects, as \xNN.
std::string printable(std::string_view bytes);

// Returns the width of `text` in terminal columns, counting one for each character. Requires:
// printable().
size_t width_of(std::string_view text);

// Returns a quoted JSON string. JSON cannot hold raw bytes, so invalid UTF-8 is read as Latin-1.
std::string json_string(std::string_view bytes);

}  // namespace ram
