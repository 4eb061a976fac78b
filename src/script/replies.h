// Converts command replies to Lua values, and Lua values to a script's reply.
//
// Source: "Redis Lua API reference", "Data type conversion".
// The thread that runs the script.
#pragma once

#include <string_view>

#include "script/inside.h"

struct lua_State;

namespace ram::script {

// Pushes `reply`, which must be complete, on the stack. An error becomes a table with `err`.
void push_reply(lua_State* lua, std::string_view reply);

// Pushes such a table for an error line without its sign. The text is "WORD message"; a line of one
// word gets the prefix "ERR ".
void push_error(lua_State* lua, std::string_view line);

// Pops the value on the stack, and writes it in that version of RESP.
void write_reply(lua_State* lua, int version, Output& output);

// Writes an error reply. Characters that would end the line early become spaces.
void write_error(std::string_view line, Output& output);

}  // namespace ram::script
