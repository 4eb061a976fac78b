// Glob patterns, as in KEYS, SCAN MATCH and CONFIG GET: * ? [abc] [^a-z], and \ to escape a
// character.
#pragma once

#include <string_view>

namespace ram {

// Cost: at most the product of the lengths, never more, whatever the pattern (clients choose it).
bool glob_match(std::string_view pattern, std::string_view text);
// The same, but ignores the case of ASCII letters.
bool glob_match_nocase(std::string_view pattern, std::string_view text);

}  // namespace ram
