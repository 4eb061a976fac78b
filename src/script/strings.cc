// Reimplements the functions of Lua's string library that could run without bound, so that they
// stop at a script's limits.
//
// Source: Lua 5.1 reference manual, section 5.4.
#include <algorithm>
#include <cctype>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <lua.hpp>
#include <string_view>

#include "script/inside.h"
#include "script/libraries.h"
#include "script/pattern.h"

namespace ram::script {
namespace {

// Returns the 0-based start of a search, from the argument at `index`.
size_t begin_at(lua_State* lua, int index, size_t size) {
  const ptrdiff_t wanted = luaL_optinteger(lua, index, 1);
  if (wanted >= 0) return std::min(static_cast<size_t>(std::max<ptrdiff_t>(wanted, 1) - 1), size);
  const size_t from_end = size_t{0} - static_cast<size_t>(wanted);
  return from_end > size ? 0 : size - from_end;
}

int nothing(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

int find_plain(lua_State* lua, std::string_view text, size_t begin, std::string_view wanted) {
  spend(lua, text.size() - begin + wanted.size());
  const void* const found =
      memmem(text.data() + begin, text.size() - begin, wanted.data(), wanted.size());
  if (found == nullptr) return nothing(lua);
  const ptrdiff_t at = static_cast<const char*>(found) - text.data();
  lua_pushinteger(lua, at + 1);
  lua_pushinteger(lua, at + static_cast<ptrdiff_t>(wanted.size()));
  return 2;
}

// Calls `found` with the first match, and returns its result.
template <class Found>
int search(lua_State* lua, std::string_view text, size_t begin, const char* pattern, Found found) {
  const bool is_anchored = *pattern == '^';
  if (is_anchored) ++pattern;
  Matcher matcher(lua, text);
  for (const char* from = text.data() + begin; from <= matcher.end(); ++from) {
    if (const char* const to = matcher.match(from, pattern)) return found(matcher, from, to);
    if (is_anchored) break;
  }
  return nothing(lua);
}

int find(lua_State* lua) {
  const std::string_view text = argument_at(lua, 1);
  const std::string_view pattern = argument_at(lua, 2);
  const size_t begin = begin_at(lua, 3, text.size());
  if (lua_toboolean(lua, 4) != 0 || std::strpbrk(pattern.data(), "^$*+?.([%-") == nullptr) {
    return find_plain(lua, text, begin, pattern);
  }
  return search(lua, text, begin, pattern.data(),
                [lua](Matcher& matcher, const char* from, const char* to) {
                  lua_pushinteger(lua, from - matcher.begin() + 1);
                  lua_pushinteger(lua, to - matcher.begin());
                  return 2 + matcher.push_captures();
                });
}

int match(lua_State* lua) {
  const std::string_view text = argument_at(lua, 1);
  const char* const pattern = luaL_checkstring(lua, 2);
  return search(lua, text, begin_at(lua, 3, text.size()), pattern,
                [](Matcher& matcher, const char* from, const char* to) {
                  return matcher.push_captures(from, to);
                });
}

// Its upvalues are the text, the pattern and the position to continue at.
int next_match(lua_State* lua) {
  const std::string_view text = argument_at(lua, lua_upvalueindex(1));
  const char* const pattern = lua_tostring(lua, lua_upvalueindex(2));
  Matcher matcher(lua, text);
  for (const char* from = text.data() + lua_tointeger(lua, lua_upvalueindex(3));
       from <= matcher.end(); ++from) {
    const char* const to = matcher.match(from, pattern);
    if (to == nullptr) continue;
    lua_pushinteger(lua, to - text.data() + (to == from ? 1 : 0));
    lua_replace(lua, lua_upvalueindex(3));
    return matcher.push_captures(from, to);
  }
  return 0;
}

int gmatch(lua_State* lua) {
  luaL_checkstring(lua, 1);
  luaL_checkstring(lua, 2);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, next_match, 3);
  return 1;
}

// Pops the string on the stack, and appends it to `output`.
void add_top(lua_State* lua, Output& output) {
  size_t size = 0;
  const char* const bytes = lua_tolstring(lua, -1, &size);
  output.add(std::string_view(bytes, size));
  lua_pop(lua, 1);
}

// Appends a replacement string, which may refer to captures: %1.
void add_text(lua_State* lua, Matcher& matcher, Output& output, const char* from, const char* to) {
  size_t size = 0;
  const char* const text = lua_tolstring(lua, 3, &size);
  for (size_t i = 0; i < size; ++i) {
    if (text[i] != '%') {
      output.add(text[i]);
      continue;
    }
    spend(lua, kValueWork);  // an empty capture uses no memory, so charge for time
    ++i;                     // a zero byte follows the last
    if (std::isdigit(static_cast<unsigned char>(text[i])) == 0) {
      output.add(text[i]);
    } else if (text[i] == '0') {
      output.add(std::string_view(from, static_cast<size_t>(to - from)));
    } else {
      matcher.push_capture(text[i] - '1', from, to);
      add_top(lua, output);
    }
  }
}

// Appends the replacement of a match.
void add_replacement(lua_State* lua, Matcher& matcher, Output& output, const char* from,
                     const char* to) {
  switch (lua_type(lua, 3)) {
    case LUA_TFUNCTION:
      lua_pushvalue(lua, 3);
      lua_call(lua, matcher.push_captures(from, to), 1);
      break;
    case LUA_TTABLE:
      matcher.push_capture(0, from, to);
      lua_gettable(lua, 3);
      break;
    default:
      return add_text(lua, matcher, output, from, to);
  }
  // The replacement may have been a library function, whose work was not counted.
  spend_on_table(lua);
  if (lua_toboolean(lua, -1) == 0) {
    lua_pop(lua, 1);
    output.add(std::string_view(from, static_cast<size_t>(to - from)));
    return;
  }
  if (lua_isstring(lua, -1) == 0) {
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  add_top(lua, output);
}

int gsub(lua_State* lua) {
  const std::string_view text = argument_at(lua, 1);
  const char* pattern = luaL_checkstring(lua, 2);
  const int type = lua_type(lua, 3);
  const ptrdiff_t most = luaL_optinteger(lua, 4, static_cast<ptrdiff_t>(text.size() + 1));
  luaL_argcheck(
      lua,
      type == LUA_TNUMBER || type == LUA_TSTRING || type == LUA_TFUNCTION || type == LUA_TTABLE, 3,
      "string/function/table expected");
  const bool is_anchored = *pattern == '^';
  if (is_anchored) ++pattern;
  Matcher matcher(lua, text);
  Output output(lua);
  const char* from = text.data();
  ptrdiff_t count = 0;
  while (count < most) {
    const char* const to = matcher.match(from, pattern);
    if (to != nullptr) {
      ++count;
      add_replacement(lua, matcher, output, from, to);
    }
    if (to != nullptr && to > from) {
      from = to;
    } else if (from < matcher.end()) {
      output.add(*from++);
    } else {
      break;
    }
    if (is_anchored) break;
  }
  output.add(std::string_view(from, static_cast<size_t>(matcher.end() - from)));
  output.push();
  lua_pushinteger(lua, count);
  return 2;
}

int rep(lua_State* lua) {
  const std::string_view text = argument_at(lua, 1);
  const ptrdiff_t wanted = luaL_checkinteger(lua, 2);
  const size_t count = wanted > 0 && !text.empty() ? static_cast<size_t>(wanted) : 0;
  Output output(lua);
  // Clamp a size that could overflow. make_room() then reports that it exceeds the memory limit.
  const size_t size = count > SIZE_MAX / 4 / (text.size() + 1) ? SIZE_MAX / 4 : count * text.size();
  output.make_room(size);
  if (size > 0) output.add(text);
  while (output.bytes().size() < size) {
    output.add(output.bytes().substr(0, size - output.bytes().size()));
  }
  output.push();
  return 1;
}

// Wraps Lua's string.format, and converts the numeric arguments for it.
int format(lua_State* lua) {
  const std::string_view text = argument_at(lua, 1);
  size_t at = 0;
  for (int index = 2; index <= lua_gettop(lua); ++at) {
    at = text.find('%', at);
    if (at != std::string_view::npos) at = text.find_first_not_of("-+ #.0123456789", at + 1);
    if (at == std::string_view::npos) break;
    if (text[at] == '%') continue;
    if (text[at] != 's' && text[at] != 'q') convert_to_number(lua, index);
    ++index;
  }
  return go_on(lua);
}

}  // namespace

void replace_in_string(lua_State* lua) {
  add_functions(lua, {{"find", find},
                      {"gfind", gmatch},
                      {"gmatch", gmatch},
                      {"gsub", gsub},
                      {"match", match},
                      {"rep", rep}});
  wrap_function(lua, "char", call_wrapped_with_numbers);
  wrap_function(lua, "format", format);
}

}  // namespace ram::script
