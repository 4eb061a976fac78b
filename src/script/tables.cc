// Makes the functions of Lua's table library that could run without bound stop at a script's
// limits. The memory limit does not bound them: a position may be any number, and thirty keys can
// give a table the length 2^30.
//
// Source: Lua 5.1 reference manual, sections 5.5 and 7.2.
#include <cstddef>
#include <cstdint>
#include <lua.hpp>

#include "script/inside.h"
#include "script/libraries.h"

namespace ram::script {
namespace {

// Sorting this many numbers takes milliseconds at most, whatever their order.
constexpr int kFewNumbers = 1'000;

int length_of_list(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  return static_cast<int>(lua_objlen(lua, 1));
}

// Copies `count` elements, each to the previous position. Positions start at `first` and advance by
// `step`.
void shift(lua_State* lua, int first, int step, int64_t count) {
  Budget& budget = inside_of(lua).budget;
  for (int to = first; count > 0; --count, to += step) {
    if (!budget.spend(kValueWork)) end(lua);
    lua_rawgeti(lua, 1, to + step);
    lua_rawseti(lua, 1, to);
  }
}

int insert(lua_State* lua) {
  const int behind = length_of_list(lua) + 1;
  const int count = lua_gettop(lua);
  if (count != 2 && count != 3) return luaL_error(lua, "wrong number of arguments to 'insert'");
  const int place = count == 2 ? behind : luaL_checkint(lua, 2);
  if (place < behind) shift(lua, behind, -1, int64_t{behind} - place);
  lua_rawseti(lua, 1, place);
  return 0;
}

int remove(lua_State* lua) {
  const int last = length_of_list(lua);
  const int place = luaL_optint(lua, 2, last);
  if (place < 1 || place > last) return 0;
  lua_rawgeti(lua, 1, place);
  // The nil after the last element moves down with the others.
  shift(lua, place, 1, last - place + 1);
  return 1;
}

// Wraps the functions that traverse a table once.
int walk(lua_State* lua) {
  spend_on_table(lua);
  return go_on(lua);
}

int call_after_limit_check(lua_State* lua) {
  check_script_limits(lua);
  return call_upvalue(lua);
}

// A callback that is a C function executes no counted instructions, however often it is called.
void watch_callback(lua_State* lua) {
  if (lua_iscfunction(lua, 2) == 0) return;
  lua_pushvalue(lua, 2);
  lua_pushcclosure(lua, call_after_limit_check, 1);
  lua_replace(lua, 2);
}

int for_each(lua_State* lua) {
  watch_callback(lua);
  return walk(lua);
}

int is_less(lua_State* lua) {
  switch (lua_type(lua, 1)) {
    case LUA_TNUMBER:
      spend(lua, kValueWork);
      break;
    case LUA_TSTRING:
      spend(lua, kValueWork + lua_objlen(lua, 1));
      break;
    default:
      check_script_limits(lua);  // its metatable may name any function
  }
  lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
  return 1;
}

int sort(lua_State* lua) {
  const int length = length_of_list(lua);
  if (!lua_isnoneornil(lua, 2)) {
    watch_callback(lua);
    return go_on(lua);
  }
  // If the first element is a number, any element of another type ends the sort with an error.
  lua_rawgeti(lua, 1, 1);
  const bool is_quick = length <= kFewNumbers && lua_type(lua, -1) == LUA_TNUMBER;
  lua_settop(lua, 1);
  if (is_quick) {
    spend(lua, kValueWork * static_cast<size_t>(length * length));
  } else {
    lua_pushcfunction(lua, is_less);
  }
  return go_on(lua);
}

template <lua_CFunction kFunction>
int writing(lua_State* lua) {
  check_writable(lua);
  return kFunction(lua);
}

}  // namespace

void replace_in_table(lua_State* lua) {
  add_functions(lua, {{"insert", writing<insert>}, {"remove", writing<remove>}});
  wrap_function(lua, "concat", walk);
  wrap_function(lua, "foreach", for_each);
  wrap_function(lua, "foreachi", for_each);
  wrap_function(lua, "maxn", walk);
  wrap_function(lua, "setn", writing<go_on>);
  wrap_function(lua, "sort", writing<sort>);
}

}  // namespace ram::script
