// Turns stored values into terms: the quick cases of beam/src/ram_value.erl. Each function charges
// the process for its work.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "beam/c_src/terms.h"
#include "ram/view.h"

namespace ram::beam {

// The first byte of a row that has a whole object of ram_ets. Any other row is the value of a pair.
inline constexpr char kObjectMark = static_cast<char>(130);

// Accepts only the canonical decimal text of a 64-bit integer, as Redis' INCR does.
std::optional<int64_t> parse_integer(std::string_view text);

// These return kNoTerm if the bytes are too many for a normal scheduler.
//
// Always a copy. Neither the VM nor the memory limit would count bytes that a binary shares with
// the store, so old versions would pile up.
Term copy_string(ErlNifEnv* env, const View& string);
Term copy_bytes(ErlNifEnv* env, std::string_view bytes);

// These return kNoTerm for a row that is damaged or slow to decode. Erlang then decodes it.
//
// Also returns kNoTerm if the row has kObjectMark.
Term decode_value(ErlNifEnv* env, std::string_view row);
// The object of a set or an ordered_set. `key` is encoded, and is read only for a pair.
Term decode_object(ErlNifEnv* env, std::string_view key, std::string_view row);
// The list of the objects of a bag or a duplicate_bag, if they are few and short.
Term decode_bag(ErlNifEnv* env, std::string_view row, bool keeps_repeats);

}  // namespace ram::beam
