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

// False if the script has reached a limit. Growing a table is one instruction, and takes quadratic
// time if the keys collide.
bool may_go_on_rehashing(lua_State* lua);

// Ends the script as out of memory, after `new` has failed in a function that Lua called.
void on_allocation_failure(lua_State* lua);

}  // namespace ram::script
