// XXH3 for long strings, with AVX2 if the processor has it. The result is the same without.
//
// Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace ram {

// XXH3 uses no vectors for fewer bytes.
inline constexpr size_t kLongHashBytesMin = 241;

// Equals XXH3_64bits_withSeed(), for any length.
uint64_t hash_long_bytes(std::string_view bytes, uint64_t seed);

// The same, but short strings go to `kXxh3`: the caller's inline XXH3_64bits_withSeed, which a
// header may not include.
template <auto kXxh3>
[[gnu::always_inline]] inline uint64_t hash_bytes(std::string_view bytes, uint64_t seed) {
  if (bytes.size() >= kLongHashBytesMin) return hash_long_bytes(bytes, seed);
  return kXxh3(bytes.data(), bytes.size(), seed);
}

}  // namespace ram
