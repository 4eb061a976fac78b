#include "base/long_hash.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace ram {

uint64_t hash_with_avx2(const char* bytes, size_t size, uint64_t seed);  // long_hash_avx2.cc

uint64_t hash_long_bytes(std::string_view bytes, uint64_t seed) {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) return hash_with_avx2(bytes.data(), bytes.size(), seed);
#endif
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

}  // namespace ram
