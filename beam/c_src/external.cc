// The VM's decoder reads its input twice, and locks the atom table for every atom, which is most of
// the time for a record or a small map. So small terms of the common types are decoded here, with a
// cache of atoms. Everything else, and everything malformed, is left to the VM.

#include "beam/c_src/external.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <string>
#include <vector>

#include "beam/c_src/call.h"
#include "beam/c_src/external_format.h"

namespace ram::beam {
namespace {

// The slowest terms, lists of atoms, take about 35 ns a byte.
constexpr size_t kInlineDecodeBytesMax = 8192;
// A longer encoding is decoded here only if it has few terms, such as a map with a large binary.
constexpr size_t kTermsOfLongEncodingMax = 256;
// A run of terms ends with the one that passes this.
constexpr size_t kRunBytes = 4096;

// An atom is never freed, and is the same term in every environment.
class AtomCache {
 public:
  static constexpr size_t kNameBytesMax = 55;

  // Requires a Latin-1 name of at most kNameBytesMax.
  Term get(ErlNifEnv* env, std::string_view name) {
    size_t hash = 0;
    for (const char byte : name) hash = hash * 31 + static_cast<uint8_t>(byte);
    Slot& slot = slots_[hash % slots_.size()];
    if (slot.atom == 0 || std::string_view(slot.name.data(), slot.size) != name) {
      slot.atom = make_atom(env, name);
      slot.size = static_cast<uint8_t>(name.size());
      name.copy(slot.name.data(), name.size());
    }
    return slot.atom;
  }

 private:
  struct Slot {
    Term atom = 0;
    uint8_t size = 0;
    std::array<char, kNameBytesMax> name{};
  };
  std::array<Slot, 256> slots_{};
};

// About how many nanoseconds the VM needs for these terms. Returns nullopt as soon as that is too
// long for one step, or at a rare type.
std::optional<size_t> estimate_decoding(std::string_view in) {
  constexpr size_t kNanosecondsMax = 500'000;
  constexpr size_t kPerTerm = 12;
  constexpr size_t kPerAtom = 120;
  constexpr size_t kPerHashedKey = 250;
  constexpr size_t kUnhashedKeysMax = 32;
  constexpr size_t kPerCharacter = 4;
  size_t time = 0;
  while (!in.empty()) {
    // The most common terms first: this pass must cost much less than the decoding.
    if (const auto tag = static_cast<uint8_t>(in[0]);
        in.size() >= 2 && (tag == kSmallIntegerExt || tag == kSmallTupleExt)) {
      in.remove_prefix(2);
      time += kPerTerm;
      continue;
    }
    size_t rest = 0;  // of this term's bytes, without its elements
    switch (const uint64_t tag = take_word(in, 1)) {
      case kNilExt:
        break;

      case kIntegerExt:
      case kListExt:
      case kLargeTupleExt:
        rest = 4;
        break;
      case kNewFloatExt:
        rest = 8;
        break;
      case kSmallBigExt:
        rest = 1 + take_word(in, 1);
        break;
      case kBinaryExt:
        rest = take_word(in, 4);
        break;
      case kStringExt:
        rest = take_word(in, 2);
        time += rest * kPerCharacter;
        break;
      case kAtomExt:
      case kSmallAtomUtf8Ext:
        rest = take_word(in, tag == kAtomExt ? 2 : 1);
        time += kPerAtom;
        break;
      case kMapExt:
        if (const size_t keys = take_word(in, 4); keys > kUnhashedKeysMax) {
          time += keys * kPerHashedKey;
        }
        break;
      default:
        return std::nullopt;
    }
    take_bytes(in, rest);
    time += kPerTerm;
    if (time > kNanosecondsMax) break;
  }
  return time <= kNanosecondsMax ? std::optional(time) : std::nullopt;
}

AtomCache& atom_cache() {
  static constinit thread_local AtomCache cache;
  return cache;
}

class SmallTermDecoder {
 public:
  SmallTermDecoder(ErlNifEnv* env, AtomCache& cache, std::string_view in, size_t terms_max)
      : env_(env), cache_(cache), in_(in), terms_left_(terms_max) {}

  std::optional<Term> decode() {
    Term term = 0;
    return read(term, 0) && in_.empty() ? std::optional(term) : std::nullopt;
  }

  // Decodes the first term, and returns its bytes, or 0 to give up.
  size_t decode_first(Term& term) {
    const size_t before = in_.size();
    return read(term, 0) ? before - in_.size() : 0;
  }

 private:
  static constexpr int kNestingMax = 16;
  static constexpr size_t kElementsMax = 32;
  using Elements = std::array<Term, kElementsMax>;

  // These return false to give up.
  // NOLINTBEGIN(misc-no-recursion,*-member-init): bounded by kNestingMax; read() fills the arrays
  bool read(Term& term, int depth) {
    uint64_t word = 0;
    std::string_view bytes;
    switch (const uint64_t tag = take_word(in_, 1)) {
      case kSmallIntegerExt:
      case kIntegerExt:
        if (!read_word(word, tag == kIntegerExt ? 4 : 1)) return false;
        term = enif_make_int(env_, static_cast<int32_t>(word));
        return true;
      case kNewFloatExt:
        if (!read_word(word, 8) || !std::isfinite(std::bit_cast<double>(word))) return false;
        term = enif_make_double(env_, std::bit_cast<double>(word));
        return true;
      case kAtomExt:
      case kSmallAtomUtf8Ext:
        if (!read_bytes(bytes, tag == kAtomExt ? 2 : 1)) return false;
        if (bytes.size() > AtomCache::kNameBytesMax) return false;
        if (tag != kAtomExt && !is_ascii(bytes)) return false;
        term = cache_.get(env_, bytes);
        return true;
      case kBinaryExt:
        if (!read_bytes(bytes, 4)) return false;
        term = make_binary(env_, bytes);
        return true;
      case kStringExt:
        if (!read_bytes(bytes, 2) || !spend(bytes.size())) return false;
        term = enif_make_string_len(env_, bytes.data(), bytes.size(), ERL_NIF_LATIN1);
        return true;
      case kNilExt:
        term = enif_make_list_from_array(env_, nullptr, 0);
        return true;
      case kSmallTupleExt:
      case kListExt:
      case kMapExt:
        if (!read_word(word, tag == kSmallTupleExt ? 1 : 4)) return false;
        if (word > kElementsMax || depth == kNestingMax || !spend(word)) return false;
        return tag == kMapExt ? read_map(term, word, depth + 1)
                              : read_sequence(term, tag, word, depth + 1);
      default:
        return false;
    }
  }

  bool read_sequence(Term& term, uint64_t tag, size_t count, int depth) {
    Elements elements;
    for (size_t i = 0; i < count; ++i) {
      if (!read(elements[i], depth)) return false;
    }
    const auto size = static_cast<unsigned>(count);
    term = tag == kListExt ? enif_make_list_from_array(env_, elements.data(), size)
                           : enif_make_tuple_from_array(env_, elements.data(), size);
    return tag != kListExt || take_word(in_, 1) == kNilExt;
  }

  bool read_map(Term& term, size_t count, int depth) {
    Elements keys;
    Elements values;
    for (size_t i = 0; i < count; ++i) {
      if (!read(keys[i], depth) || !read(values[i], depth)) return false;
    }
    return enif_make_map_from_arrays(env_, keys.data(), values.data(), count, &term) != 0;
  }
  // NOLINTEND(misc-no-recursion,*-member-init)

  bool spend(size_t terms) {
    if (terms > terms_left_) return false;
    terms_left_ -= terms;
    return true;
  }

  bool read_word(uint64_t& word, size_t bytes) {
    if (in_.size() < bytes) return false;
    word = take_word(in_, bytes);
    return true;
  }

  bool read_bytes(std::string_view& bytes, size_t length_bytes) {
    uint64_t length = 0;
    if (!read_word(length, length_bytes) || in_.size() < length) return false;
    bytes = take_bytes(in_, length);
    return true;
  }

  static bool is_ascii(std::string_view text) {
    return std::ranges::all_of(text, [](char byte) { return static_cast<uint8_t>(byte) < 0x80; });
  }

  ErlNifEnv* env_;
  AtomCache& cache_;
  std::string_view in_;
  size_t terms_left_;
};

// Reads the elements of a large term, for one step.
class RunReader {
 public:
  RunReader(ErlNifEnv* env, std::string_view bytes) : env_(env) {
    window_.append(bytes.substr(0, kRunBytes + kInlineDecodeBytesMax));
  }

  size_t used() const { return used_; }
  bool has_time() const { return used_ < kRunBytes; }
  void charge_for(size_t bytes) const {
    charge_codec(env_, bytes == 0 ? window_.size() / 4 : bytes);
  }

  // Returns false at a large or malformed term.
  bool read(Term& term) {
    const std::string_view in = std::string_view(window_).substr(1 + used_);
    size_t size = SmallTermDecoder(env_, cache_, in, SIZE_MAX).decode_first(term);
    if (size == 0) {
      window_[used_] = kExternalMark;
      const auto* const marked = reinterpret_cast<const unsigned char*>(&window_[used_]);
      const size_t with_mark = enif_binary_to_term(env_, marked, 1 + in.size(), &term, 0);
      if (with_mark == 0) return false;
      size = with_mark - 1;
    }
    used_ += size;
    return true;
  }

 private:
  ErlNifEnv* env_;
  AtomCache& cache_ = atom_cache();
  // A copy, because the VM needs the mark before each term. It overwrites a byte that is done with.
  std::string window_ = std::string(1, kExternalMark);
  size_t used_ = 0;
};

}  // namespace

std::optional<Term> decode_quickly(ErlNifEnv* env, std::string_view bytes) {
  if (bytes.size() < 2 || bytes.size() > kInlineCopyBytesMax) return std::nullopt;
  if (bytes[0] != kExternalMark || bytes[1] == kCompressedExt) return std::nullopt;
  const bool is_long = bytes.size() > kInlineDecodeBytesMax;
  is_long ? charge(env, bytes.size() / kCopyBytesPerPercent) : charge_codec(env, bytes.size());
  SmallTermDecoder decoder(env, atom_cache(), bytes.substr(1),
                           is_long ? kTermsOfLongEncodingMax : SIZE_MAX);
  if (const auto term = decoder.decode()) return term;
  if (is_long) {
    constexpr size_t kNanosecondsPerPercent = 2000;
    const std::optional<size_t> time = estimate_decoding(bytes.substr(1));
    if (!time) return std::nullopt;
    charge(env, *time / kNanosecondsPerPercent);
  }
  const auto* const data = reinterpret_cast<const unsigned char*>(bytes.data());
  Term term = 0;
  if (enif_binary_to_term(env, data, bytes.size(), &term, 0) != bytes.size()) return std::nullopt;
  return term;
}

DecodedRun decode_run(ErlNifEnv* env, std::string_view bytes, size_t terms_max, Term list) {
  RunReader reader(env, bytes);
  DecodedRun run{.result = list};
  for (Term term = 0; run.count < terms_max && reader.has_time() && reader.read(term);
       ++run.count) {
    run.result = enif_make_list_cell(env, term, run.result);
    run.bytes = reader.used();
  }
  reader.charge_for(run.bytes);
  return run;
}

DecodedRun decode_pairs(ErlNifEnv* env, std::string_view bytes, size_t pairs_max) {
  RunReader reader(env, bytes);
  std::vector<Term> keys;
  std::vector<Term> values;
  DecodedRun run;
  Term key = 0;
  Term value = 0;
  while (keys.size() < pairs_max && reader.has_time() && reader.read(key) && reader.read(value)) {
    keys.push_back(key);
    values.push_back(value);
    run.bytes = reader.used();
  }
  run.count = keys.size();
  reader.charge_for(run.bytes);
  if (enif_make_map_from_arrays(env, keys.data(), values.data(), run.count, &run.result) == 0) {
    return {.result = enif_make_new_map(env)};  // a key is repeated
  }
  return run;
}

}  // namespace ram::beam
