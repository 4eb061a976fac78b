// What scripts can reach beside their own values: Lua's libraries, less what leads out of them, and
// ours; all read-only.
//
// The thread that runs scripts.
#pragma once

#include <cstdint>
#include <string_view>

struct lua_State;

namespace ram::script {

// In a new state. Leaves the table of globals on the stack: the true one, of which scripts see
// another that they cannot change.
void open_sandbox(lua_State* lua);

// Switches the globals that Lua code sees. A function library that is loading sees only a part of
// `redis`, so it can neither reach the data nor register different functions on different nodes.
enum class Globals : uint8_t { kForRunning, kForLoading };
void show_globals(lua_State* lua, Globals globals);

// Compiles `source`, and leaves the function, or what is wrong with it, on the stack. Bytecode,
// which Lua believes whatever it says, is read as text. Returns whether it did.
bool compile(lua_State* lua, std::string_view source, const char* name);

// Looks at the clock every so many instructions.
void watch_instructions(lua_State* lua);

}  // namespace ram::script
