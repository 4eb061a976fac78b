// The library `bit`: operations on numbers as 32-bit integers.
//
// Source: bitop.luajit.org, "Lua BitOp" API and semantics (M. Pall).
#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <lua.hpp>

#include "script/inside.h"
#include "script/libraries.h"

namespace ram::script {
namespace {

// Rounds to the nearest integer, ties to even, and takes the low 32 bits. BitOp leaves values
// beyond 2^51 undefined; this gives the same results for them as BitOp does.
uint32_t bits_of(lua_State* lua, int index) {
  constexpr double kShift = 6755399441055744.0;  // 2^52 + 2^51: moves the integer to the low bits
  return static_cast<uint32_t>(
      std::bit_cast<uint64_t>(static_cast<double>(luaL_checknumber(lua, index)) + kShift));
}

int push(lua_State* lua, uint32_t bits) {
  lua_pushnumber(lua, static_cast<int32_t>(bits));
  return 1;
}

int tobit(lua_State* lua) {
  return push(lua, bits_of(lua, 1));
}
int bnot(lua_State* lua) {
  return push(lua, ~bits_of(lua, 1));
}

template <class Join>
int join(lua_State* lua, Join one) {
  uint32_t bits = bits_of(lua, 1);
  for (int i = lua_gettop(lua); i > 1; --i) {
    convert_to_number(lua, i);
    bits = one(bits, bits_of(lua, i));
  }
  return push(lua, bits);
}
int band(lua_State* lua) {
  return join(lua, [](uint32_t a, uint32_t b) { return a & b; });
}
int bor(lua_State* lua) {
  return join(lua, [](uint32_t a, uint32_t b) { return a | b; });
}
int bxor(lua_State* lua) {
  return join(lua, [](uint32_t a, uint32_t b) { return a ^ b; });
}

// The shift count, modulo 32.
int places(lua_State* lua) {
  return static_cast<int>(bits_of(lua, 2) & 31U);
}
int lshift(lua_State* lua) {
  return push(lua, bits_of(lua, 1) << places(lua));
}
int rshift(lua_State* lua) {
  return push(lua, bits_of(lua, 1) >> places(lua));
}
int arshift(lua_State* lua) {
  return push(lua, static_cast<uint32_t>(static_cast<int32_t>(bits_of(lua, 1)) >> places(lua)));
}
int rol(lua_State* lua) {
  return push(lua, std::rotl(bits_of(lua, 1), places(lua)));
}
int ror(lua_State* lua) {
  return push(lua, std::rotr(bits_of(lua, 1), places(lua)));
}
int bswap(lua_State* lua) {
  return push(lua, __builtin_bswap32(bits_of(lua, 1)));
}

// The second argument is the number of digits. A negative one selects upper case.
int tohex(lua_State* lua) {
  uint32_t bits = bits_of(lua, 1);
  const int64_t wanted = lua_isnone(lua, 2) ? 8 : static_cast<int32_t>(bits_of(lua, 2));
  const char* const digits = wanted < 0 ? "0123456789ABCDEF" : "0123456789abcdef";
  const auto count = static_cast<size_t>(std::min<int64_t>(std::abs(wanted), 8));
  char text[8];
  for (size_t i = count; i > 0; bits >>= 4U) text[--i] = digits[bits & 15U];
  lua_pushlstring(lua, text, count);
  return 1;
}

}  // namespace

void push_bit(lua_State* lua) {
  push_functions(lua, {{"tobit", tobit},
                       {"bnot", bnot},
                       {"band", band},
                       {"bor", bor},
                       {"bxor", bxor},
                       {"lshift", lshift},
                       {"rshift", rshift},
                       {"arshift", arshift},
                       {"rol", rol},
                       {"ror", ror},
                       {"bswap", bswap},
                       {"tohex", tohex}});
}

}  // namespace ram::script
