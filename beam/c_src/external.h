// Decodes Erlang's external term format.
//
// Thread-safe.
#pragma once

#include <optional>
#include <string_view>

#include "beam/c_src/terms.h"

namespace ram::beam {

// The first byte of every encoded term.
inline constexpr char kExternalMark = static_cast<char>(131);

// Whether decoding is quick enough for a normal scheduler.
bool is_quick_to_decode(std::string_view bytes);

// As binary_to_term/1, and charges the process for the work. Nothing: `bytes` are not exactly one
// term.
std::optional<Term> decode_external(ErlNifEnv* env, std::string_view bytes);

}  // namespace ram::beam
