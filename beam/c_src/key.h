// Encodes a term as a key: docs/formats/beam-key.md. beam/src/ram_key.erl is the decoder.
//
// The bytes are the same on every OTP release, which those of term_to_binary are not, and their
// order is the order of the terms.
//
// An encoder belongs to one NIF call, and encodes one key. Its time grows with the term, even with
// one that it refuses: ram_cost says which keys a normal scheduler may encode.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "beam/c_src/key_buffer.h"
#include "beam/c_src/terms.h"

namespace ram::beam {

class KeyEncoder {
 public:
  explicit KeyEncoder(ErlNifEnv* env) : env_(env) {}

  // Returns false if the term has a local fun or a native record, or is too deep or too long.
  [[nodiscard]] bool encode(Term term);
  // The same for a key of an ordered_set, where 1 and 1.0 are one key, and binaries sort last.
  [[nodiscard]] bool encode_ordered(Term term);
  // Valid while the encoder and the term live.
  std::string_view key() const { return key_; }

 private:
  // Among the keys of a map, all integers sort before all floats.
  enum class Place : uint8_t { kValue, kMapKey };

  // These return false to give up.
  bool add_term(Term term, Place place, int depth);
  bool add_list(Term term, Place place, int depth);
  bool add_tuple(std::span<const Term> elements, Place place, int depth);
  bool add_map(Term term, Place place, int depth);
  bool add_atom(Term term);
  bool add_binary(std::string_view bytes);
  bool add_external(Term term);
  bool add_bignum(std::string_view magnitude, bool negative);
  bool has_room(size_t bytes) const;

  // Returns false, and adds nothing, unless the term is an integer of 64 bits.
  bool add_integer(Term term);
  void add_float(double value, Place place);
  void add_number(bool negative, uint64_t magnitude, int scale);
  size_t begin_number(bool negative, int exponent);
  void end_number(bool negative, size_t start);
  void add_external_atom(std::string_view& in);
  void add_text(std::string_view bytes, bool is_latin1 = false);
  void add_count(size_t count);
  void add_word(uint64_t word, int bytes);
  void add_byte(uint64_t byte) { out_.push_back(static_cast<char>(byte)); }

  ErlNifEnv* env_;
  KeyBuffer out_;
  std::string trailer_;
  std::string_view key_;
};

}  // namespace ram::beam
