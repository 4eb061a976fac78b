#include "script/lua_hooks.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "script/inside.h"

namespace ram::script {

unsigned int hash_string(const char* bytes, size_t size) {
  constexpr size_t kShortBytes = 64;
  if (size > kShortBytes) return static_cast<unsigned int>(XXH3_64bits(bytes, size));
  // Slower, but the function that Redis uses: `pairs` and cjson list keys in the same order.
  auto hash = static_cast<unsigned int>(size);
  for (size_t left = size; left > 0; --left) {
    hash ^= (hash << 5U) + (hash >> 2U) + static_cast<unsigned char>(bytes[left - 1]);
  }
  return hash;
}

bool may_go_on_rehashing(lua_State* lua) {
  return inside_of(lua).budget.look();
}

void on_allocation_failure(lua_State* lua) {
  inside_of(lua).budget.end_for_memory();
}

}  // namespace ram::script
