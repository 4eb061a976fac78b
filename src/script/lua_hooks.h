// Functions that Lua calls where cmake/lua.cmake has patched it.
//
// The thread that runs the script.
#pragma once

#include <cstddef>

struct lua_State;

namespace ram::script {

// Hashes every byte. Lua samples at most 32, so similar strings of one length, such as JSON
// documents, would all collide.
unsigned int hash_string(const char* bytes, size_t size);

// strtod(), which takes hundreds of instructions for a counter or a timestamp.
double read_number(const char* text, char** end);

// Writes `number` as printf's "%.*g" does, with a zero byte, and returns its length. Requires:
// `digits` is 14 to 17, and `text` has kNumberTextBytes.
inline constexpr size_t kNumberTextBytes = 32;
size_t write_number(double number, int digits, char* text);

// False if the script has reached a limit. Growing a table is one instruction, and takes quadratic
// time if the keys collide.
bool may_go_on_rehashing(lua_State* lua);

// Ends the script as out of memory, after `new` has failed in a function that Lua called.
void on_allocation_failure(lua_State* lua);

}  // namespace ram::script
