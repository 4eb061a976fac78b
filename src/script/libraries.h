// What scripts find beside the language: each function puts one library, as a table, on the stack.
//
// They behave as those that Redis 7 has, whose names they have, with two differences: they end at a
// script's limits, and their settings do not outlive it.
#pragma once

#include <initializer_list>

struct lua_State;

namespace ram::script {

void push_bit(lua_State* lua);
void push_cjson(lua_State* lua);
void push_cmsgpack(lua_State* lua);
void push_redis(lua_State* lua);
// What a function library sees as `redis` while it loads.
void push_redis_for_loading(lua_State* lua);
void push_struct(lua_State* lua);

// Into Lua's own library, which is on the stack: what there may take for ever.
void replace_in_string(lua_State* lua);
void replace_in_table(lua_State* lua);

struct Function {
  const char* name;
  int (*function)(lua_State* lua);
};
// Into the table on the stack.
void add_functions(lua_State* lua, std::initializer_list<Function> functions);
// As a table of its own.
void push_functions(lua_State* lua, std::initializer_list<Function> functions);

// Puts `function` before the one of that name in the table on the stack, which becomes its upvalue.
void stand_before(lua_State* lua, const char* name, int (*function)(lua_State* lua));
// Goes on in that one, as if it had been called itself. Requires: it has no upvalues.
int go_on(lua_State* lua);
// The same for one whose arguments are all numbers.
int go_on_with_numbers(lua_State* lua);
// Calls the upvalue, any function, with all arguments, and returns all that it does.
int call_upvalue(lua_State* lua);

// A first argument that scripts may only read is an error of the script's.
void check_writable(lua_State* lua);

}  // namespace ram::script
