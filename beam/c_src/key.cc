#include "beam/c_src/key.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <memory>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "beam/c_src/external_format.h"
#include "beam/c_src/key_format.h"

namespace ram::beam {
namespace {

constexpr int kDepthMax = 100;
constexpr size_t kBignumBytesMax = 4000;  // its exponent must fit into 15 bits

// A closure must not be serialized, because it can be of any size. The NIF interface distinguishes
// the two kinds of fun only when it prints them: `fun m:f/1`, and `#Fun<...>` without the captured
// terms.
bool is_external_fun(Term fun) {
  std::array<char, 8> text{};
  enif_snprintf(text.data(), text.size(), "%T", fun);  // NOLINT(*-vararg)
  return std::string_view(text.data()).starts_with("fun ");
}

// Whether the term has no parts that could be of any size, and so may be serialized. There is no
// test for bit strings, but they are the only terms that sort after lists. Requires: it is no list.
bool is_opaque_leaf(ErlNifEnv* env, Term term) {
  if (enif_is_fun(env, term) != 0) return is_external_fun(term);
  return enif_is_pid(env, term) != 0 || enif_is_ref(env, term) != 0 ||
         enif_is_number(env, term) != 0 || enif_is_port(env, term) != 0 ||
         enif_compare(term, enif_make_list_from_array(env, nullptr, 0)) > 0;
}

}  // namespace

bool KeyEncoder::encode(Term term) {
  if (ErlNifBinary binary; enif_inspect_binary(env_, term, &binary) != 0) {
    key_ = view_of(binary);
    if (key_.size() > kKeyBytesMax) return false;
    if (!key_.empty() && key_.front() != kEscape) return true;
    add_byte(kEscape);
    add_byte(kEscapedBinary);
    out_.append(key_);
  } else {
    add_byte(kEscape);
    add_byte(kKeyVersion);
    if (!add_integer(term) && !add_term(term, Place::kValue, 0)) return false;
    if (!trailer_.empty()) out_.append(trailer_);
  }
  key_ = out_.view();
  return key_.size() <= kKeyBytesMax;
}

bool KeyEncoder::encode_ordered(Term term) {
  add_byte(kEscape);
  add_byte(kOrderedKeyVersion);
  if (!add_integer(term) && !add_term(term, Place::kValue, 0)) return false;
  key_ = out_.view();
  return key_.size() <= kKeyBytesMax;
}

bool KeyEncoder::has_room(size_t bytes) const {
  return out_.size() + bytes <= kKeyBytesMax;
}

// enif_term_type() aborts the VM on a type that is newer than that function, as native records are
// in OTP 29. So each known type is tested for, the most common ones first.
// NOLINTBEGIN(misc-no-recursion): bounded by kDepthMax
[[gnu::noinline]] bool KeyEncoder::add_term(Term term, Place place, int depth) {
  if (depth > kDepthMax || !has_room(1)) return false;
  if (enif_is_atom(env_, term) != 0) return add_atom(term);
  if (add_integer(term)) return true;
  int size = 0;
  if (const Term* elements = nullptr; enif_get_tuple(env_, term, &size, &elements) != 0) {
    return add_tuple({elements, static_cast<size_t>(size)}, place, depth);
  }
  if (ErlNifBinary binary; enif_inspect_binary(env_, term, &binary) != 0) {
    return add_binary(view_of(binary));
  }
  if (enif_is_list(env_, term) != 0) return add_list(term, place, depth);
  if (enif_is_map(env_, term) != 0) return add_map(term, place, depth);
  if (double value = 0; enif_get_double(env_, term, &value) != 0) {
    add_float(value, place);
    return true;
  }
  return is_opaque_leaf(env_, term) && add_external(term);
}

bool KeyEncoder::add_list(Term term, Place place, int depth) {
  for (Term head = 0; enif_get_list_cell(env_, term, &head, &term) != 0;) {
    add_byte(kCons);
    if (!add_term(head, place, depth + 1)) return false;
  }
  if (enif_is_empty_list(env_, term) == 0) return add_term(term, place, depth);
  add_byte(kNil);
  return true;
}

bool KeyEncoder::add_tuple(std::span<const Term> elements, Place place, int depth) {
  add_byte(kTuple);
  add_count(elements.size());
  // NOLINTNEXTLINE(readability-use-anyofallof): that is unrolled, and slower for short tuples
  for (const Term each : elements) {
    if (!add_term(each, place, depth + 1)) return false;
  }
  return true;
}

// The order of iteration differs between releases and between runs, so the keys are sorted.
bool KeyEncoder::add_map(Term term, Place place, int depth) {
  size_t size = 0;
  enif_get_map_size(env_, term, &size);
  if (!has_room(size)) return false;
  add_byte(kMap);
  add_count(size);

  using Pair = std::pair<std::string, Term>;
  std::vector<Pair> pairs;
  pairs.reserve(size);
  const size_t start = out_.size();
  ErlNifMapIterator iterator;
  enif_map_iterator_create(env_, term, &iterator, ERL_NIF_MAP_ITERATOR_FIRST);
  Term key = 0;
  Term value = 0;
  while (enif_map_iterator_get_pair(env_, &iterator, &key, &value) != 0) {
    const size_t key_start = out_.size();
    if (!add_term(key, Place::kMapKey, depth + 1)) break;
    pairs.emplace_back(out_.view().substr(key_start), value);
    enif_map_iterator_next(env_, &iterator);
  }
  enif_map_iterator_destroy(env_, &iterator);
  if (pairs.size() != size) return false;

  std::ranges::sort(pairs, {}, &Pair::first);
  // Since OTP 27 a map can have both 0.0 and -0.0, which are one key here.
  if (std::ranges::adjacent_find(pairs, {}, &Pair::first) != pairs.end()) return false;
  out_.truncate(start);
  for (const Pair& pair : pairs) out_.append(pair.first);
  return std::ranges::all_of(
      pairs, [&](const Pair& pair) { return add_term(pair.second, place, depth + 1); });
}
// NOLINTEND(misc-no-recursion)

inline bool KeyEncoder::add_integer(Term term) {
  ErlNifSInt64 number = 0;
  if (enif_get_int64(env_, term, &number) == 0) return false;
  const auto bits = static_cast<uint64_t>(number);
  add_number(number < 0, number < 0 ? 0 - bits : bits, 0);
  return true;
}

inline bool KeyEncoder::add_atom(Term term) {
  std::array<char, 256> name;  // NOLINT(*-member-init): filled by the next call
  const int size = enif_get_atom(env_, term, name.data(), name.size(), ERL_NIF_LATIN1);
  if (size == 0) return add_external(term);  // OTP 25 hands out Latin-1 names only
  add_byte(kAtom);
  add_text({name.data(), static_cast<size_t>(size - 1)}, /*is_latin1=*/true);
  return true;
}

bool KeyEncoder::add_binary(std::string_view bytes) {
  if (!has_room(bytes.size())) return false;
  add_byte(kBits);
  add_text(bytes);
  add_byte(8);
  return true;
}

// What the NIF interface cannot take apart is read from its external format.
bool KeyEncoder::add_external(Term term) {
  ErlNifBinary binary;
  if (enif_term_to_binary(env_, term, &binary) == 0) return false;
  const std::unique_ptr<ErlNifBinary, decltype(&enif_release_binary)> release(&binary,
                                                                              enif_release_binary);
  if (!has_room(binary.size / 2)) return false;
  std::string_view whole = view_of(binary).substr(1);
  std::string_view in = whole;
  switch (const uint64_t tag = take_word(in, 1)) {
    case kAtomExt:
    case kSmallAtomExt:
    case kAtomUtf8Ext:
    case kSmallAtomUtf8Ext:
      add_byte(kAtom);
      add_external_atom(whole);
      return true;
    case kBitBinaryExt: {
      take_word(in, 4);
      const uint64_t last_bits = take_word(in, 1);
      add_byte(kBits);
      add_text(in);
      add_byte(last_bits);
      return true;
    }
    case kSmallBigExt:
    case kLargeBigExt: {
      take_word(in, tag == kSmallBigExt ? 1 : 4);
      const bool negative = take_word(in, 1) != 0;
      return add_bignum(in, negative);
    }
    case kNewPidExt: {  // node, number, serial, creation
      const std::string_view numbers = in.substr(in.size() - 12);
      add_byte(kPid);
      out_.append(numbers.substr(4, 4)).append(numbers.substr(0, 4));
      add_external_atom(in);
      out_.append(numbers.substr(8));
      return true;
    }
    case kNewPortExt:
    case kV4PortExt: {  // node, number, creation
      add_byte(kPort);
      add_external_atom(in);
      const uint64_t number = take_word(in, tag == kNewPortExt ? 4 : 8);
      out_.append(in);
      add_word(number, 8);
      return true;
    }
    case kNewerReferenceExt: {  // count, node, creation, words from the least significant
      size_t words = take_word(in, 2);
      add_byte(kReference);
      add_external_atom(in);
      out_.append(take_bytes(in, 4));
      add_byte(words);
      while (words-- > 0) out_.append(in.substr(4 * words, 4));
      return true;
    }
    case kExportExt:  // module, function, arity as a small integer
      add_byte(kFun);
      add_external_atom(in);
      add_external_atom(in);
      out_.push_back(in.back());
      return true;
    default:
      return false;
  }
}

// `magnitude` is little-endian, and not zero.
bool KeyEncoder::add_bignum(std::string_view magnitude, bool negative) {
  if (magnitude.size() > kBignumBytesMax) return false;
  const auto bit = [magnitude](int index) -> unsigned {
    if (index < 0) return 0;
    return static_cast<uint8_t>(magnitude[static_cast<size_t>(index / 8)]) >> (index % 8) & 1U;
  };
  int high = static_cast<int>(magnitude.size()) * 8 - 1;
  while (bit(high) == 0) --high;
  int low = 0;
  while (bit(low) == 0) ++low;

  const size_t start = begin_number(negative, high + 1);
  for (bool more = true; more;) {
    unsigned digits = 0;
    for (int i = 0; i < 7; ++i) digits = digits << 1 | bit(--high);
    more = high > low;
    add_byte(digits << 1 | (more ? 1U : 0U));
  }
  end_number(negative, start);
  return true;
}

void KeyEncoder::add_float(double value, Place place) {
  if (place == Place::kMapKey) {
    add_byte(kFloatInMapKey);
  } else if (value == std::trunc(value)) {
    // Its body is that of the equal integer.
    trailer_.push_back(static_cast<char>(out_.size() >> 8));
    trailer_.push_back(static_cast<char>(out_.size()));
  }
  constexpr int kMantissaBits = 53;
  int exponent = 0;
  const double fraction = std::frexp(std::abs(value), &exponent);
  add_number(value < 0, static_cast<uint64_t>(std::ldexp(fraction, kMantissaBits)),
             exponent - kMantissaBits);
}

// The number is magnitude * 2^scale.
[[gnu::always_inline]] inline void KeyEncoder::add_number(bool negative, uint64_t magnitude,
                                                          int scale) {
  if (magnitude == 0) {
    add_byte(kZero);
    return;
  }
  const int leading_zeros = std::countl_zero(magnitude);
  const size_t start = begin_number(negative, 64 - leading_zeros + scale);
  uint64_t digits = magnitude << leading_zeros << 1;  // without the leading one
  char* at = out_.reserve(10);                        // 63 digits, 7 in a byte
  for (bool more = true; more; digits <<= 7) {
    more = (digits << 7) != 0;
    *at++ = static_cast<char>(digits >> 57 << 1 | (more ? 1U : 0U));
  }
  out_.set_end(at);
  end_number(negative, start);
}

// Returns where the magnitude starts.
inline size_t KeyEncoder::begin_number(bool negative, int exponent) {
  if (negative) add_byte(kNegative);
  const size_t start = out_.size();
  if (exponent >= 1 && exponent <= 64) {
    add_byte(kFraction + static_cast<uint64_t>(exponent));
  } else {
    add_byte(exponent < 1 ? kFraction : kHuge);
    add_word(static_cast<uint16_t>(exponent + 0x8000), 2);
  }
  return start;
}

inline void KeyEncoder::end_number(bool negative, size_t start) {
  if (!negative) return;
  for (size_t i = start; i < out_.size(); ++i) out_[i] = static_cast<char>(~out_[i]);
}

void KeyEncoder::add_external_atom(std::string_view& in) {
  const uint64_t tag = take_word(in, 1);
  const size_t size = take_word(in, tag == kAtomExt || tag == kAtomUtf8Ext ? 2 : 1);
  add_text(take_bytes(in, size), /*is_latin1=*/tag == kAtomExt || tag == kSmallAtomExt);
}

inline void KeyEncoder::add_text(std::string_view bytes, bool is_latin1) {
  char* at = out_.reserve(2 * bytes.size() + 1);
  for (const char each : bytes) {
    const auto byte = static_cast<uint8_t>(each);
    if (byte < 2) {
      *at++ = 1;
      *at++ = static_cast<char>(byte + 1);
    } else if (is_latin1 && byte >= 0x80) {
      *at++ = static_cast<char>(0xC0U | byte >> 6U);
      *at++ = static_cast<char>(0x80U | (byte & 0x3FU));
    } else {
      *at++ = each;
    }
  }
  *at++ = 0;
  out_.set_end(at);
}

inline void KeyEncoder::add_count(size_t count) {
  constexpr size_t kLong = 255;
  add_byte(std::min(count, kLong));
  if (count >= kLong) add_word(count, 4);
}

void KeyEncoder::add_word(uint64_t word, int bytes) {
  while (bytes-- > 0) add_byte(word >> (8 * bytes));
}

}  // namespace ram::beam
