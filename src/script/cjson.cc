// The library cjson: JSON (json.h), and its settings.
//
// Debian's lua-cjson is not used, because its memory and time would escape the script's limits. One
// line of a script can nest a table a hundred times in another, and that in a third, until the JSON
// text is larger than any disk.
#include <climits>
#include <cstddef>
#include <lua.hpp>

#include "script/inside.h"
#include "script/json.h"
#include "script/libraries.h"

namespace ram::script {
namespace {

// Omitted arguments become nil.
void take_arguments(lua_State* lua, int most) {
  luaL_argcheck(lua, lua_gettop(lua) <= most, most + 1, "found too many arguments");
  lua_settop(lua, most);
}

int set_number(lua_State* lua, int index, int& setting, int least, int most) {
  if (!lua_isnil(lua, index)) {
    const ptrdiff_t wanted = luaL_checkinteger(lua, index);
    if (wanted < least || wanted > most) {
      luaL_argerror(lua, 1,
                    lua_pushfstring(lua, "expected integer between %d and %d", least, most));
    }
    setting = static_cast<int>(wanted);
  }
  lua_pushinteger(lua, setting);
  return 1;
}

int set_flag(lua_State* lua, int index, bool& setting) {
  static const char* const kNames[] = {"off", "on", nullptr};
  if (lua_isboolean(lua, index)) {
    setting = lua_toboolean(lua, index) != 0;
  } else if (!lua_isnil(lua, index)) {
    setting = luaL_checkoption(lua, index, nullptr, kNames) != 0;
  }
  lua_pushboolean(lua, setting ? 1 : 0);
  return 1;
}

int encode_sparse_array(lua_State* lua) {
  take_arguments(lua, 3);
  JsonOptions& json = inside_of(lua).json;
  return set_flag(lua, 1, json.converts_sparse) +
         set_number(lua, 2, json.sparse_ratio, 0, INT_MAX) +
         set_number(lua, 3, json.sparse_safe, 0, INT_MAX);
}
int encode_max_depth(lua_State* lua) {
  take_arguments(lua, 1);
  return set_number(lua, 1, inside_of(lua).json.encode_depth, 1, INT_MAX);
}
int decode_max_depth(lua_State* lua) {
  take_arguments(lua, 1);
  return set_number(lua, 1, inside_of(lua).json.decode_depth, 1, INT_MAX);
}
int encode_number_precision(lua_State* lua) {
  take_arguments(lua, 1);
  return set_number(lua, 1, inside_of(lua).json.precision, 1, 14);
}
int encode_keep_buffer(lua_State* lua) {
  take_arguments(lua, 1);
  return set_flag(lua, 1, inside_of(lua).json.keeps_buffer);
}
int decode_invalid_numbers(lua_State* lua) {
  take_arguments(lua, 1);
  return set_flag(lua, 1, inside_of(lua).json.decodes_invalid);
}
int encode_invalid_numbers(lua_State* lua) {
  using Invalid = JsonOptions::Invalid;
  static const char* const kNames[] = {"off", "on", "null", nullptr};
  take_arguments(lua, 1);
  Invalid& setting = inside_of(lua).json.encodes_invalid;
  if (lua_isboolean(lua, 1)) {
    setting = lua_toboolean(lua, 1) != 0 ? Invalid::kOn : Invalid::kOff;
  } else if (!lua_isnil(lua, 1)) {
    setting = static_cast<Invalid>(luaL_checkoption(lua, 1, nullptr, kNames));
  }
  if (setting == Invalid::kNull) {
    lua_pushliteral(lua, "null");
  } else {
    lua_pushboolean(lua, setting == Invalid::kOn ? 1 : 0);
  }
  return 1;
}

int push_another(lua_State* lua) {
  push_cjson(lua);
  return 1;
}

}  // namespace

void push_cjson(lua_State* lua) {
  push_functions(lua, {{"encode", encode_json},
                       {"decode", decode_json},
                       {"encode_sparse_array", encode_sparse_array},
                       {"encode_max_depth", encode_max_depth},
                       {"decode_max_depth", decode_max_depth},
                       {"encode_number_precision", encode_number_precision},
                       {"encode_keep_buffer", encode_keep_buffer},
                       {"encode_invalid_numbers", encode_invalid_numbers},
                       {"decode_invalid_numbers", decode_invalid_numbers},
                       {"new", push_another}});
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  lua_pushliteral(lua, "cjson");
  lua_setfield(lua, -2, "_NAME");
  lua_pushliteral(lua, "2.1.0");
  lua_setfield(lua, -2, "_VERSION");
}

}  // namespace ram::script
