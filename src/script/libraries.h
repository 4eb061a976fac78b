// The libraries that scripts can use. Each push function pushes one library, as a table, on the
// stack.
//
// They behave like the Redis 7 libraries of the same names, with two differences: they stop at a
// script's limits, and their settings do not outlive the script.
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

// These replace the functions that could run without bound in Lua's own library, which is on the
// stack.
void replace_in_string(lua_State* lua);
void replace_in_table(lua_State* lua);

struct Function {
  const char* name;
  int (*function)(lua_State* lua);
};
// Adds the functions to the table on the stack.
void add_functions(lua_State* lua, std::initializer_list<Function> functions);
// Pushes a new table with the functions.
void push_functions(lua_State* lua, std::initializer_list<Function> functions);

// Wraps the function `name` of the table on the stack in `function`. The original becomes the
// wrapper's upvalue.
void wrap_function(lua_State* lua, const char* name, int (*function)(lua_State* lua));
// Continues in the wrapped function, as if it had been called directly. Requires: that function has
// no upvalues.
int go_on(lua_State* lua);
// The same for a function whose arguments are all numbers.
int call_wrapped_with_numbers(lua_State* lua);
// Calls the upvalue, which may be any function, with all arguments, and returns all its results.
int call_upvalue(lua_State* lua);

// Raises a Lua error if the first argument is a read-only table.
void check_writable(lua_State* lua);

}  // namespace ram::script
