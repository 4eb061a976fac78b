#include "script/inside.h"

#include <algorithm>
#include <lua.hpp>

#include "base/check.h"

namespace ram::script {

Inside& inside_of(lua_State* lua) {
  void* inside = nullptr;
  (void)lua_getallocf(lua, &inside);
  return *static_cast<Inside*>(inside);
}

void* allocate(void* inside, void* block, size_t size, size_t wanted) {
  // Lua allocates and frees the empty parts of a table too.
  if (block == nullptr && wanted == 0) return nullptr;
  Inside& behind = *static_cast<Inside*>(inside);
  if (wanted <= Budget::kLongBytes) return behind.budget.allocate(block, size, wanted);
  void* const moved = behind.budget.allocate(block, size, wanted);
  tighten_hook_count(behind);
  return moved;
}

void tighten_hook_count(const Inside& inside) {
  lua_State* const lua = inside.running;
  if (lua == nullptr) return;
  // Setting the hook restarts the count. If that happened every time, the hook might never run.
  const int count = inside.budget.instructions_between_checks();
  if (count < lua_gethookcount(lua)) lua_sethook(lua, lua_gethook(lua), LUA_MASKCOUNT, count);
}

void convert_to_number(lua_State* lua, int index) {
  if (lua_type(lua, index) != LUA_TSTRING) return;
  spend(lua, lua_objlen(lua, index));
  if (lua_isnumber(lua, index) == 0) return;
  lua_pushnumber(lua, lua_tonumber(lua, index));
  lua_replace(lua, index);
}

void keep_names(lua_State* lua) {
  for (size_t i = 0; i < kNameTexts.size(); ++i) {
    lua_pushstring(lua, kNameTexts[i]);
    inside_of(lua).names[i] = luaL_ref(lua, LUA_REGISTRYINDEX);
  }
}

void push_name(lua_State* lua, Name name) {
  lua_rawgeti(lua, LUA_REGISTRYINDEX, inside_of(lua).names[static_cast<size_t>(name)]);
}

std::string_view string_at(lua_State* lua, int index) {
  size_t size = 0;
  const char* const bytes = lua_tolstring(lua, index, &size);
  return {bytes, size};
}

std::string_view argument_at(lua_State* lua, int index) {
  size_t size = 0;
  const char* const bytes = luaL_checklstring(lua, index, &size);
  return {bytes, size};
}

void end(lua_State* lua) {
  // Every allocation fails by now. A memory error is the only error that skips Lua's error
  // handlers.
  (void)lua_newuserdata(lua, 1);
  RAM_CHECK(false);
}

void Output::push() const {
  lua_pushlstring(lua_, bytes_.data(), bytes_.size());
}

void Output::grow(size_t more) {
  constexpr size_t kFirst = 256;
  const size_t needed = bytes_.size() + more;
  // A short output fits into the string's own buffer, and needs no allocation.
  const size_t wanted =
      needed <= bytes_.capacity() ? bytes_.capacity() : std::max({kFirst, 2 * taken_, needed});
  if (!inside_of(lua_).budget.take(wanted - taken_)) end(lua_);
  taken_ = wanted;
  bytes_.reserve(wanted);
}

}  // namespace ram::script
