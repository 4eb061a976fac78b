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

}  // namespace ram
