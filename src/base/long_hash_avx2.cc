// XXH3, compiled with -mavx2 on x86-64. This file must use no inline function of another header,
// because the linker could choose its copy for processors without AVX2, too.
#include <cstddef>
#include <cstdint>

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace ram {

uint64_t hash_with_avx2(const char* bytes, size_t size, uint64_t seed) {
  return XXH3_64bits_withSeed(bytes, size, seed);
}

}  // namespace ram
