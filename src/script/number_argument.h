// How a Lua number becomes an argument of a command.
#pragma once

#include <cstddef>

namespace ram::script {

// Writes `number` as Valkey 9 and Redis 8 do, and returns the length. A whole number up to 2^62 is
// an integer, also minus zero. Any other has the fewest digits that read back as the same number.
// Requires: `text` has kNumberTextBytes.
size_t write_number_argument(double number, char* text);

}  // namespace ram::script
