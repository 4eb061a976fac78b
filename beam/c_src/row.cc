#include "beam/c_src/row.h"

#include <algorithm>
#include <array>

#include "beam/c_src/call.h"
#include "beam/c_src/external.h"
#include "beam/c_src/external_format.h"
#include "beam/c_src/key_decoder.h"

namespace ram::beam {

std::optional<int64_t> parse_integer(std::string_view text) {
  constexpr size_t kDigitsMax = 19;  // so many cannot overflow 64 bits without a sign
  const bool is_negative = text.starts_with('-');
  const std::string_view digits = text.substr(is_negative ? 1 : 0);
  if (digits.empty() || digits.size() > kDigitsMax || (digits[0] == '0' && text.size() > 1)) {
    return std::nullopt;
  }
  uint64_t magnitude = 0;
  for (const char digit : digits) {
    if (digit < '0' || digit > '9') return std::nullopt;
    magnitude = 10 * magnitude + static_cast<uint64_t>(digit - '0');
  }
  if (magnitude > uint64_t{INT64_MAX} + (is_negative ? 1 : 0)) return std::nullopt;
  return static_cast<int64_t>(is_negative ? 0 - magnitude : magnitude);
}

Term copy_string(ErlNifEnv* env, const View& string) {
  // Before View::string(), which copies a string that is stored in pages.
  if (string.bytes() > kInlineCopyBytesMax && on_normal_scheduler()) return kNoTerm;
  return copy_bytes(env, string.string());
}

Term copy_bytes(ErlNifEnv* env, std::string_view bytes) {
  if (bytes.size() > kInlineCopyBytesMax && on_normal_scheduler()) return kNoTerm;
  charge(env, bytes.size() / kCopyBytesPerPercent);
  return make_binary(env, bytes);
}

Term decode_value(ErlNifEnv* env, std::string_view row) {
  if (row.starts_with(kExternalMark)) return decode_quickly(env, row);
  if (row.starts_with(kObjectMark)) return kNoTerm;
  if (const std::optional<int64_t> number = parse_integer(row)) {
    return enif_make_int64(env, *number);
  }
  return copy_bytes(env, row);
}

Term decode_object(ErlNifEnv* env, std::string_view key, std::string_view row) {
  if (row.starts_with(kObjectMark)) {
    const Term object = decode_quickly(env, row.substr(1));
    return object != kNoTerm && enif_is_tuple(env, object) != 0 ? object : kNoTerm;
  }
  const Term first = decode_key_quickly(env, key);
  if (first == kNoTerm) return kNoTerm;
  const Term second = decode_value(env, row);
  return second != kNoTerm ? make_tuple(env, first, second) : kNoTerm;
}

// Equal objects can have different bytes, such as those of another release of OTP.
[[gnu::noinline]] Term decode_bag(ErlNifEnv* env, std::string_view row, bool keeps_repeats) {
  constexpr size_t kRowBytesMax = 2048;
  constexpr uint64_t kRecordMark = uint64_t{static_cast<uint8_t>(kObjectMark)} << 8;
  if (row.empty() || row.size() > kRowBytesMax) return kNoTerm;
  std::array<Term, 16> objects;  // NOLINT(*-member-init): only the first `count` are read
  unsigned count = 0;
  for (size_t records = 0; !row.empty(); ++records) {
    if (records == objects.size() || take_word(row, 2) != kRecordMark) return kNoTerm;
    const uint64_t size = take_word(row, 4);
    const Term object = size <= row.size() ? decode_quickly(env, take_bytes(row, size)) : kNoTerm;
    if (object == kNoTerm || enif_is_tuple(env, object) == 0) return kNoTerm;
    const auto is_same = [object](Term other) { return enif_is_identical(object, other) != 0; };
    if (keeps_repeats || std::none_of(objects.data(), objects.data() + count, is_same)) {
      objects[count++] = object;
    }
  }
  return enif_make_list_from_array(env, objects.data(), count);
}

}  // namespace ram::beam
