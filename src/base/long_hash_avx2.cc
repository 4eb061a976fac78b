// XXH3, compiled with -mavx2 on x86-64. This file must use no inline function of another header,
// because the linker could choose its copy for processors without AVX2, too.
#include <cstddef>
#include <cstdint>

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace ram {
namespace {

// Until the upper halves of the vector registers are clear, SSE code runs slowly on this thread.
// GCC does not clear them on every path out of xxhash.
void leave_avx() {
#if defined(__AVX2__)
  __builtin_ia32_vzeroupper();
#endif
}

}  // namespace

uint64_t hash_with_avx2(const char* bytes, size_t size, uint64_t seed) {
  const uint64_t hash = XXH3_64bits_withSeed(bytes, size, seed);
  leave_avx();
  return hash;
}

// The state is the same for all instruction sets.
void update_with_avx2(XXH3_state_t& state, const char* bytes, size_t size) {
  XXH3_64bits_update(&state, bytes, size);
  leave_avx();
}

}  // namespace ram
