// The quick cases of ram_key:decode/1: integers from 0 to 2^63 - 1, atoms and binaries without
// escapes, and tuples of them. Any bytes are safe to pass, and the time is linear in their number.
//
// Thread-safe.
#pragma once

#include <string_view>

#include "beam/c_src/terms.h"
#include "beam/c_src/token.h"

namespace ram::beam {

// Returns kNoTerm for any other key, and for a large one.
Term decode_key_quickly(ErlNifEnv* env, std::string_view key);

// The part of the key at `path`, which has a byte for each position in nested tuples, from 1.
// With an empty path it is exact. Otherwise the rest of the key is not read. Then an integer may
// stand for the equal float, and the key may be damaged further on, which makes it a binary.
Token key_element(std::string_view key, std::string_view path);

}  // namespace ram::beam
