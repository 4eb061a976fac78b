// Hexadecimal digits, in lower case.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace ram {

// Returns two digits for each byte.
std::string hex_of(std::string_view bytes);
// Returns all 16 digits, with leading zeros. Meant for identifiers.
std::string hex_of(uint64_t number);

}  // namespace ram
