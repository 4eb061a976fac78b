#include "base/long_hash.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/hash_pieces.h"

namespace ram {

// These are in long_hash_avx2.cc.
uint64_t hash_with_avx2(const char* bytes, size_t size, uint64_t seed);
void update_with_avx2(XXH3_state_t& state, const char* bytes, size_t size);

uint64_t hash_long_bytes(std::string_view bytes, uint64_t seed) {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) return hash_with_avx2(bytes.data(), bytes.size(), seed);
#endif
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

uint64_t hash_pieces(std::span<const SharedBytes> pieces, uint64_t seed) {
  XXH3_state_t state;
  XXH3_INITSTATE(&state);
  XXH3_64bits_reset_withSeed(&state, seed);
  for (const SharedBytes& piece : pieces) {
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2")) {
      update_with_avx2(state, piece.view().data(), piece.size());
      continue;
    }
#endif
    XXH3_64bits_update(&state, piece.view().data(), piece.size());
  }
  return XXH3_64bits_digest(&state);
}

}  // namespace ram
