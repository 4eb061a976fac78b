#include "script/lua_hooks.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdlib>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "script/inside.h"

namespace ram::script {
namespace {

// Not inline, so that hashing a short string saves no registers.
[[gnu::noinline]] unsigned int hash_long_string(const char* bytes, size_t size) {
  return static_cast<unsigned int>(XXH3_64bits(bytes, size));
}

}  // namespace

unsigned int hash_string(const char* bytes, size_t size) {
  constexpr size_t kShortBytes = 64;
  if (size > kShortBytes) return hash_long_string(bytes, size);
  // Slower, but the function that Redis uses: `pairs` and cjson list keys in the same order.
  auto hash = static_cast<unsigned int>(size);
  for (size_t left = size; left > 0; --left) {
    hash ^= (hash << 5U) + (hash >> 2U) + static_cast<unsigned char>(bytes[left - 1]);
  }
  return hash;
}

double read_number(const char* text, char** end) {
  constexpr size_t kExactDigits = 15;
  uint64_t whole = 0;
  size_t size = 0;
  for (; size < kExactDigits && text[size] >= '0' && text[size] <= '9'; ++size) {
    whole = 10 * whole + static_cast<uint64_t>(text[size] - '0');
  }
  if (size == 0 || text[size] != '\0') return std::strtod(text, end);
  *end = const_cast<char*>(text + size);  // NOLINT(*-const-cast): as strtod() does
  return static_cast<double>(whole);
}

size_t write_number(double number, int digits, char* text) {
  char* const last = text + kNumberTextBytes - 1;
  // With at most 14 digits it has no exponent. The sign of -0 would get lost.
  const bool is_whole = !std::signbit(number) && number < 1e14 &&
                        static_cast<double>(static_cast<int64_t>(number)) == number;
  char* end = is_whole ? std::to_chars(text, last, static_cast<int64_t>(number)).ptr
                       : std::to_chars(text, last, number, std::chars_format::general, digits).ptr;
  if (std::isnan(number)) end = std::find(text, end, '(');  // libc++ writes "-nan(ind)"
  *end = '\0';
  return static_cast<size_t>(end - text);
}

bool may_go_on_rehashing(lua_State* lua) {
  return inside_of(lua).budget.look();
}

void on_allocation_failure(lua_State* lua) {
  inside_of(lua).budget.end_for_memory();
}

}  // namespace ram::script
