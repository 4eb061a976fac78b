// The globals that scripts can use: Lua's libraries without the functions that escape the sandbox,
// and ram's libraries. All are read-only.
//
// The thread that runs scripts.
#pragma once

#include <cstdint>
#include <string_view>

struct lua_State;

namespace ram::script {

// Sets up a new state, and leaves the real table of globals on the stack. Scripts see only a
// read-only proxy of it.
void open_sandbox(lua_State* lua);

// Switches the globals that Lua code sees. A function library that is loading sees only a part of
// `redis`, so it can neither reach the data nor register different functions on different nodes.
enum class Globals : uint8_t { kForRunning, kForLoading };
void show_globals(lua_State* lua, Globals globals);

// Compiles `source`, and leaves the function or the error message on the stack. Returns whether it
// succeeded. Bytecode is parsed as text, because Lua does not verify bytecode.
bool compile(lua_State* lua, std::string_view source, const char* name);

// Installs a hook that checks the clock after a number of instructions.
void watch_instructions(lua_State* lua);

}  // namespace ram::script
