#include "beam/c_src/key_decoder.h"

#include <array>
#include <span>

#include "beam/c_src/atom_cache.h"
#include "beam/c_src/external_format.h"
#include "beam/c_src/key_format.h"

namespace ram::beam {
namespace {

// A longer key would take too long, since a filter reads it once for each test.
constexpr size_t kQuickKeyBytesMax = 512;
constexpr size_t kKeyTupleSizeMax = 16;
constexpr int kKeyNestingMax = 4;
// Every integer below this is also a float.
constexpr int64_t kExactFloatEnd = int64_t{1} << 53;

// Requires an exponent from 1 to 63.
Token take_key_integer(std::string_view& in, uint64_t exponent) {
  uint64_t digits = uint64_t{1} << 63;  // the leading one is not stored
  for (int shift = 56; shift >= 0 && !in.empty(); shift -= 7) {
    const uint64_t byte = take_word(in, 1);
    digits |= byte >> 1 << shift;
    if ((byte & 1) != 0) continue;
    if (digits << exponent != 0) break;  // it has a fraction
    return {.type = Token::Type::kInteger,
            .number = static_cast<int64_t>(digits >> (64 - exponent))};
  }
  return {};
}

Token take_key_text(std::string_view& in, Token::Type type) {
  const size_t size = in.find('\0');
  if (size == std::string_view::npos) return {};
  const std::string_view text = take_bytes(in, size);
  in.remove_prefix(1);
  if (text.find('\1') != std::string_view::npos) return {};
  if (type == Token::Type::kBinary && take_word(in, 1) != 8) return {};  // a bitstring
  return {.type = type, .bytes = text};
}

Token take_key_token(std::string_view& in) {
  const uint64_t tag = take_word(in, 1);
  if (tag == kZero) return {.type = Token::Type::kInteger};
  if (tag > kFraction && tag < kFraction + 64) return take_key_integer(in, tag - kFraction);
  if (tag == kAtom) return take_key_text(in, Token::Type::kAtom);
  if (tag == kBits) return take_key_text(in, Token::Type::kBinary);
  if (tag != kTuple || in.empty()) return {};
  const uint64_t size = take_word(in, 1);
  if (size > kKeyTupleSizeMax) return {};
  return {.type = Token::Type::kTuple, .number = static_cast<int64_t>(size)};
}

// The first token of a whole key.
Token take_key_start(std::string_view& in) {
  if (!in.starts_with(static_cast<char>(kEscape))) {
    return {.type = Token::Type::kBinary, .bytes = take_bytes(in, in.size())};
  }
  const uint64_t version = take_word(in, 2);
  return version == kKeyVersion || version == kOrderedKeyVersion ? take_key_token(in) : Token();
}

// NOLINTNEXTLINE(misc-no-recursion): bounded by kKeyNestingMax
Term make_key_term(ErlNifEnv* env, const Token& token, std::string_view& in, int depth) {
  if (token.type == Token::Type::kInteger) return enif_make_int64(env, token.number);
  if (token.type == Token::Type::kAtom) return AtomCache::of_this_thread().get(env, token.bytes);
  if (token.type == Token::Type::kBinary) return make_binary(env, token.bytes);
  if (token.type != Token::Type::kTuple || depth == kKeyNestingMax) return kNoTerm;
  std::array<Term, kKeyTupleSizeMax> elements;  // NOLINT(*-member-init): filled by the loop
  const auto size = static_cast<unsigned>(token.number);
  for (Term& element : std::span(elements).first(size)) {
    element = make_key_term(env, take_key_token(in), in, depth + 1);
    if (element == kNoTerm) return kNoTerm;
  }
  return enif_make_tuple_from_array(env, elements.data(), size);
}

bool skip_key_terms(std::string_view& in, int64_t count) {
  for (; count > 0; --count) {
    const Token token = take_key_token(in);
    if (token.type == Token::Type::kUnknown) return false;
    if (token.type == Token::Type::kTuple) count += token.number;
  }
  return true;
}

}  // namespace

Term decode_key_quickly(ErlNifEnv* env, std::string_view key) {
  if (key.size() > kQuickKeyBytesMax) return kNoTerm;
  const Token start = take_key_start(key);
  const Term term = make_key_term(env, start, key, 0);
  return key.empty() ? term : kNoTerm;
}

Token key_element(std::string_view key, std::string_view path) {
  if (key.size() > kQuickKeyBytesMax) return {};
  Token token = take_key_start(key);
  if (path.empty()) {
    // The key is a binary if a tuple lacks its elements, or an atom's name is no UTF-8 or too long.
    const bool is_exact = token.type != Token::Type::kTuple &&
                          (token.type != Token::Type::kAtom || AtomCache::accepts(token.bytes));
    return key.empty() && is_exact ? token : Token();
  }
  for (const char byte : path) {
    const int64_t position = static_cast<uint8_t>(byte);
    if (token.type != Token::Type::kTuple || position > token.number) return {};
    if (!skip_key_terms(key, position - 1)) return {};
    token = take_key_token(key);
  }
  return token.number < kExactFloatEnd ? token : Token();
}

}  // namespace ram::beam
