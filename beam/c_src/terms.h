// Conversions between Erlang terms and C++ values. A term of the wrong type throws BadArgument,
// which becomes `badarg` at the boundary (call.h).
#pragma once

#include <erl_nif.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <exception>
#include <span>
#include <string_view>
#include <vector>

namespace ram::beam {

using Term = ERL_NIF_TERM;

// No valid term has this value. Reads use it in place of an empty std::optional<Term>, which
// GCC 12 copies through the stack in a way that stalls the CPU.
inline constexpr Term kNoTerm = 0;

struct BadArgument : std::exception {};

inline std::string_view view_of(const ErlNifBinary& binary) {
  return {reinterpret_cast<const char*>(binary.data), binary.size};
}

// The view is valid until the NIF returns.
inline std::string_view get_bytes(ErlNifEnv* env, Term term) {
  ErlNifBinary binary;
  if (enif_inspect_binary(env, term, &binary) == 0) throw BadArgument();
  return view_of(binary);
}

inline int64_t get_signed(ErlNifEnv* env, Term term) {
  ErlNifSInt64 number = 0;
  if (enif_get_int64(env, term, &number) == 0) throw BadArgument();
  return number;
}

inline uint64_t get_unsigned(ErlNifEnv* env, Term term) {
  ErlNifUInt64 number = 0;
  if (enif_get_uint64(env, term, &number) == 0) throw BadArgument();
  return number;
}

// At most 32 bits, as for `receive ... after`, so that it cannot overflow as nanoseconds.
inline std::chrono::milliseconds get_timeout(ErlNifEnv* env, Term term) {
  unsigned milliseconds = 0;
  if (enif_get_uint(env, term, &milliseconds) == 0) throw BadArgument();
  return std::chrono::milliseconds(milliseconds);
}

inline std::span<const Term> get_tuple(ErlNifEnv* env, Term term) {
  int size = 0;
  const Term* elements = nullptr;
  if (enif_get_tuple(env, term, &size, &elements) == 0) throw BadArgument();
  return {elements, static_cast<size_t>(size)};
}

inline Term make_atom(ErlNifEnv* env, std::string_view name) {
  return enif_make_atom_len(env, name.data(), name.size());
}

inline Term make_boolean(ErlNifEnv* env, bool value) {
  return make_atom(env, value ? "true" : "false");
}

inline Term make_binary(ErlNifEnv* env, std::string_view bytes) {
  Term term = 0;
  // Not std::ranges::copy, which GCC 12 compiles to a loop over single bytes here.
  bytes.copy(reinterpret_cast<char*>(enif_make_new_binary(env, bytes.size(), &term)), bytes.size());
  return term;
}

template <class... Terms>
Term make_tuple(ErlNifEnv* env, Terms... elements) {
  const std::array<Term, sizeof...(elements)> array{Term{elements}...};
  return enif_make_tuple_from_array(env, array.data(), array.size());
}

inline Term make_list(ErlNifEnv* env, const std::vector<Term>& elements) {
  return enif_make_list_from_array(env, elements.data(), static_cast<unsigned>(elements.size()));
}

// The atoms of the hot paths, made once when the library is loaded.
struct Atoms {
  Term ok, error, none, wait, stored, stopped, lease, bad_key, if_epoch, in_reservation, forward,
      append, yes, no, row, objects, at_least, at_most, bag, duplicate_bag;
};
inline Atoms atoms;

}  // namespace ram::beam
