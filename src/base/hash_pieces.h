// XXH3 of a string that lies in several pieces, with AVX2 if the processor has it.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <span>

#include "base/bytes.h"

namespace ram {

// Equals XXH3_64bits_withSeed() of the joined pieces.
uint64_t hash_pieces(std::span<const SharedBytes> pieces, uint64_t seed);

}  // namespace ram
