// Decodes Erlang's external term format.
//
// Thread-safe.
#pragma once

#include <cstddef>
#include <string_view>

#include "beam/c_src/terms.h"

namespace ram::beam {

// The first byte of every encoded term.
inline constexpr char kExternalMark = static_cast<char>(131);

// As binary_to_term/1, and charges the process for the work. Returns kNoTerm if `bytes` are not
// exactly one term, or might take too long for a call that cannot yield.
Term decode_quickly(ErlNifEnv* env, std::string_view bytes);

// One element of a short tuple, counted from 1. It builds little else, but checks the whole term.
// Returns kNoTerm for all that is unusual, of which decode_quickly() may still decode some.
Term decode_element(ErlNifEnv* env, std::string_view bytes, size_t position);

// As decode_quickly(), without a limit on its time. The term must not be compressed.
Term decode_by_vm(ErlNifEnv* env, std::string_view bytes);

struct DecodedRun {
  size_t count = 0;
  size_t bytes = 0;
  Term result = 0;
};

// As ram_nif:decode_terms/3, and charges the process for the work.
DecodedRun decode_run(ErlNifEnv* env, std::string_view bytes, size_t terms_max, Term list);
// The same for ram_nif:decode_pairs/2.
DecodedRun decode_pairs(ErlNifEnv* env, std::string_view bytes, size_t pairs_max);

}  // namespace ram::beam
