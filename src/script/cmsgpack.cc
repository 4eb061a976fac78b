// MessagePack.
//
// Source: github.com/msgpack/msgpack/blob/master/spec.md; which Lua values become what is as in
// lua-cmsgpack 0.4 (S. Sanfilippo), which Redis has. Numbers are big-endian.
#include <algorithm>
#include <bit>
#include <climits>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <lua.hpp>
#include <string_view>

#include "script/inside.h"
#include "script/libraries.h"

namespace ram::script {
namespace {

// Tables that are nested deeper become nil.
constexpr int kDepthMax = 16;

// ---- packing ----

void add_number(Output& output, uint64_t number, size_t bytes) {
  for (size_t i = bytes; i > 0; --i) output.add(static_cast<char>(number >> (8 * (i - 1))));
}

// Writes a tag byte, then `number` in the `bytes` bytes that the tag implies.
void add_tagged(Output& output, int tag, uint64_t number, size_t bytes) {
  output.add(static_cast<char>(tag));
  add_number(output, number, bytes);
}

void pack_string(lua_State* lua, Output& output) {
  size_t size = 0;
  const char* const bytes = lua_tolstring(lua, -1, &size);
  if (size < 32) {
    output.add(static_cast<char>(0xa0U | size));
  } else if (size <= UINT8_MAX) {
    add_tagged(output, 0xd9, size, 1);
  } else if (size <= UINT16_MAX) {
    add_tagged(output, 0xda, size, 2);
  } else {
    add_tagged(output, 0xdb, size, 4);
  }
  output.add(std::string_view(bytes, size));
}

void pack_integer(Output& output, int64_t number) {
  const auto bits = static_cast<uint64_t>(number);
  if (number >= 0) {
    if (number <= INT8_MAX) return output.add(static_cast<char>(number));
    if (number <= UINT8_MAX) return add_tagged(output, 0xcc, bits, 1);
    if (number <= UINT16_MAX) return add_tagged(output, 0xcd, bits, 2);
    if (number <= UINT32_MAX) return add_tagged(output, 0xce, bits, 4);
    return add_tagged(output, 0xcf, bits, 8);
  }
  if (number >= -32) return output.add(static_cast<char>(number));
  if (number >= INT8_MIN) return add_tagged(output, 0xd0, bits, 1);
  if (number >= INT16_MIN) return add_tagged(output, 0xd1, bits, 2);
  if (number >= INT32_MIN) return add_tagged(output, 0xd2, bits, 4);
  add_tagged(output, 0xd3, bits, 8);
}

bool is_integer(double number) {
  return number >= -0x1p63 && number < 0x1p63 && std::trunc(number) == number;
}

void pack_number(Output& output, double number) {
  if (is_integer(number)) return pack_integer(output, static_cast<int64_t>(number));
  const auto shorter = static_cast<float>(number);
  if (static_cast<double>(shorter) == number) {
    return add_tagged(output, 0xca, std::bit_cast<uint32_t>(shorter), 4);
  }
  add_tagged(output, 0xcb, std::bit_cast<uint64_t>(number), 8);
}

// Uses `tag` for up to 15 elements, `longer` for a 16-bit count, and the next tag for a 32-bit
// count.
void pack_count(Output& output, size_t count, int tag, int longer) {
  if (count <= 15) return output.add(static_cast<char>(static_cast<size_t>(tag) | count));
  if (count <= UINT16_MAX) return add_tagged(output, longer, count, 2);
  add_tagged(output, longer + 1, count, 4);
}

// Returns n if the table's keys are 1 to n. Otherwise returns -1, and `count` is the number of
// keys.
ptrdiff_t length_of(lua_State* lua, size_t& count) {
  double largest = 0;
  bool is_list = true;
  count = 0;
  spend_on_table(lua);
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
    spend(lua, kValueWork);
    ++count;
    if (!is_list) continue;
    const double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    is_list = key >= 1 && key <= INT_MAX && std::trunc(key) == key;
    largest = std::max(largest, key);
  }
  return is_list && largest == static_cast<double>(count) ? static_cast<ptrdiff_t>(count) : -1;
}

// Pops the value from the stack.
void pack_value(lua_State* lua, Output& output, int depth) {
  spend(lua, kValueWork);
  switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
      pack_string(lua, output);
      break;
    case LUA_TBOOLEAN:
      output.add(static_cast<char>(lua_toboolean(lua, -1) != 0 ? 0xc3 : 0xc2));
      break;
    case LUA_TNUMBER:
      pack_number(output, lua_tonumber(lua, -1));
      break;
    case LUA_TTABLE: {
      if (depth == kDepthMax) {
        output.add(static_cast<char>(0xc0));
        break;
      }
      luaL_checkstack(lua, 4, "in function pack");
      size_t keys = 0;
      const ptrdiff_t length = length_of(lua, keys);
      if (length >= 0) {
        pack_count(output, keys, 0x90, 0xdc);
        for (int i = 1; i <= length; ++i) {
          lua_rawgeti(lua, -1, i);
          pack_value(lua, output, depth + 1);
        }
        break;
      }
      pack_count(output, keys, 0x80, 0xde);
      lua_pushnil(lua);
      while (lua_next(lua, -2) != 0) {
        lua_pushvalue(lua, -2);
        pack_value(lua, output, depth + 1);  // the key
        pack_value(lua, output, depth + 1);
      }
      break;
    }
    default:
      output.add(static_cast<char>(0xc0));
  }
  lua_pop(lua, 1);
}

int pack(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) return luaL_argerror(lua, 0, "MessagePack pack needs input.");
  luaL_checkstack(lua, 1, "in function pack");
  Output output(lua);
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(lua, i);
    pack_value(lua, output, 0);
  }
  output.push();
  return 1;
}

// ---- unpacking ----

class Input {
 public:
  Input(lua_State* lua, std::string_view bytes) : lua_(lua), bytes_(bytes) {}

  size_t left() const { return bytes_.size(); }
  std::string_view take(size_t size) {
    if (size > bytes_.size()) luaL_error(lua_, "Missing bytes in input.");
    const std::string_view taken = bytes_.substr(0, size);
    bytes_.remove_prefix(size);
    return taken;
  }
  uint64_t number(size_t bytes) {
    uint64_t number = 0;
    for (const char byte : take(bytes)) number = (number << 8U) | static_cast<unsigned char>(byte);
    return number;
  }

 private:
  lua_State* const lua_;
  std::string_view bytes_;
};

void unpack_value(lua_State* lua, Input& input);

void push_string(lua_State* lua, Input& input, size_t size) {
  const std::string_view bytes = input.take(size);
  lua_pushlstring(lua, bytes.data(), bytes.size());
}

void unpack_list(lua_State* lua, Input& input, size_t count) {
  lua_newtable(lua);
  luaL_checkstack(lua, 2, "in function unpack");
  for (size_t i = 1; i <= count; ++i) {
    unpack_value(lua, input);
    lua_rawseti(lua, -2, static_cast<int>(i));
  }
}

void unpack_map(lua_State* lua, Input& input, size_t count) {
  lua_newtable(lua);
  luaL_checkstack(lua, 3, "in function unpack");
  for (size_t i = 0; i < count; ++i) {
    unpack_value(lua, input);
    unpack_value(lua, input);
    lua_settable(lua, -3);  // raises an error for a nil or NaN key
  }
}

void push_unsigned(lua_State* lua, Input& input, size_t bytes) {
  lua_pushnumber(lua, static_cast<double>(input.number(bytes)));
}
template <class Number>
void push_signed(lua_State* lua, Input& input) {
  lua_pushnumber(lua, static_cast<double>(static_cast<Number>(input.number(sizeof(Number)))));
}

void unpack_tagged(lua_State* lua, Input& input, unsigned tag) {
  switch (tag) {
    case 0xc0:
      return lua_pushnil(lua);
    case 0xc2:
    case 0xc3:
      return lua_pushboolean(lua, tag == 0xc3 ? 1 : 0);
    case 0xca:
      return lua_pushnumber(lua, std::bit_cast<float>(static_cast<uint32_t>(input.number(4))));
    case 0xcb:
      return lua_pushnumber(lua, std::bit_cast<double>(input.number(8)));
    case 0xcc:
    case 0xcd:
    case 0xce:
    case 0xcf:
      return push_unsigned(lua, input, size_t{1} << (tag - 0xcc));
    case 0xd0:
      return push_signed<int8_t>(lua, input);
    case 0xd1:
      return push_signed<int16_t>(lua, input);
    case 0xd2:
      return push_signed<int32_t>(lua, input);
    case 0xd3:
      return push_signed<int64_t>(lua, input);
    case 0xd9:
    case 0xda:
    case 0xdb:
      return push_string(lua, input, input.number(size_t{1} << (tag - 0xd9)));
    case 0xdc:
    case 0xdd:
      return unpack_list(lua, input, input.number(size_t{2} << (tag - 0xdc)));
    case 0xde:
    case 0xdf:
      return unpack_map(lua, input, input.number(size_t{2} << (tag - 0xde)));
    default:
      luaL_error(lua, "Bad data format in input.");
  }
}

// Pushes the value on the stack.
void unpack_value(lua_State* lua, Input& input) {
  spend(lua, kValueWork);
  luaL_checkstack(lua, 1,
                  "too many return values at once; use unpack_one or unpack_limit instead.");
  const auto tag = static_cast<unsigned char>(input.take(1)[0]);
  if (tag < 0x80) return lua_pushnumber(lua, tag);
  if (tag >= 0xe0) return lua_pushnumber(lua, static_cast<signed char>(tag));
  if (tag >= 0xc0) return unpack_tagged(lua, input, tag);
  if (tag >= 0xa0) return push_string(lua, input, tag & 0x1fU);
  if (tag >= 0x90) return unpack_list(lua, input, tag & 0x0fU);
  unpack_map(lua, input, tag & 0x0fU);
}

int unpack(lua_State* lua) {
  Input input(lua, argument_at(lua, 1));
  int count = 0;
  for (; input.left() > 0; ++count) unpack_value(lua, input);
  return count;
}

// Unpacks up to `limit` values from `offset` on. The offset to continue at precedes them in the
// results.
int unpack_some(lua_State* lua, ptrdiff_t limit, ptrdiff_t offset) {
  const std::string_view bytes = argument_at(lua, 1);
  const auto size = static_cast<int>(bytes.size());
  if (offset < 0 || limit < 0) {
    return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
                      static_cast<int>(offset), size);
  }
  if (static_cast<size_t>(offset) > bytes.size()) {
    return luaL_error(lua, "Start offset %d greater than input length %d.",
                      static_cast<int>(offset), size);
  }
  if (limit == 0 && offset == 0) return unpack(lua);
  lua_settop(lua, 1);
  lua_pushnil(lua);
  Input input(lua, bytes.substr(static_cast<size_t>(offset)));
  int count = 0;
  for (; input.left() > 0 && count < limit; ++count) unpack_value(lua, input);
  lua_pushinteger(lua,
                  input.left() == 0 ? -1 : static_cast<ptrdiff_t>(bytes.size() - input.left()));
  lua_replace(lua, 2);
  return count + 1;
}

int unpack_one(lua_State* lua) {
  return unpack_some(lua, 1, luaL_optinteger(lua, 2, 0));
}
int unpack_limit(lua_State* lua) {
  return unpack_some(lua, luaL_checkinteger(lua, 2), luaL_optinteger(lua, 3, 0));
}

}  // namespace

void push_cmsgpack(lua_State* lua) {
  push_functions(lua, {{"pack", pack},
                       {"unpack", unpack},
                       {"unpack_one", unpack_one},
                       {"unpack_limit", unpack_limit}});
  lua_pushliteral(lua, "cmsgpack");
  lua_setfield(lua, -2, "_NAME");
  lua_pushliteral(lua, "lua-cmsgpack 0.4.0");
  lua_setfield(lua, -2, "_VERSION");
}

}  // namespace ram::script
