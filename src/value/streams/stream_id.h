// The id of a stream entry, and its stored form.
//
// Pure functions.
#pragma once

#include <array>
#include <bit>
#include <compare>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "base/codec.h"

namespace ram::value {

struct StreamId {
  uint64_t ms = 0;
  uint64_t sequence = 0;

  // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 takes the implicit 0 for a pointer
  friend std::strong_ordering operator<=>(const StreamId&, const StreamId&) = default;

  bool is_zero() const { return ms == 0 && sequence == 0; }
  std::string text() const { return std::to_string(ms) + "-" + std::to_string(sequence); }

  // Empty if this is the highest id, or the lowest.
  std::optional<StreamId> next() const {
    if (sequence < UINT64_MAX) return StreamId{ms, sequence + 1};
    return ms < UINT64_MAX ? std::optional(StreamId{ms + 1, 0}) : std::nullopt;
  }
  std::optional<StreamId> previous() const {
    if (sequence > 0) return StreamId{ms, sequence - 1};
    return ms > 0 ? std::optional(StreamId{ms - 1, UINT64_MAX}) : std::nullopt;
  }
};

inline constexpr StreamId kHighestStreamId{UINT64_MAX, UINT64_MAX};

// A sortable number is the count of its bytes, and then those bytes, the highest first. Such
// strings compare as their numbers do.
inline constexpr size_t kSortableBytesMax = 9;
// Returns its length. Requires: `to` has room for kSortableBytesMax.
inline size_t write_sortable(char* to, uint64_t number) {
  const size_t length = 8 - static_cast<size_t>(std::countl_zero(number)) / 8;
  const uint64_t word = __builtin_bswap64(number << (64 - 8 * length) % 64);
  *to = static_cast<char>(length);
  std::memcpy(to + 1, &word, sizeof word);
  return 1 + length;
}
inline uint64_t read_sortable(Reader& reader) {
  uint64_t number = 0;
  for (const char byte : reader.raw(reader.u8()))
    number = number << 8U | static_cast<uint8_t>(byte);
  return number;
}

inline StreamId read_sortable_id(Reader& reader) {
  return {read_sortable(reader), read_sortable(reader)};
}

// An id as an argument or an answer.
inline std::string id_bytes(StreamId id) {
  std::array<char, 2 * kSortableBytesMax> bytes;
  const size_t first = write_sortable(bytes.data(), id.ms);
  return {bytes.data(), first + write_sortable(&bytes[first], id.sequence)};
}
inline StreamId id_in(std::string_view bytes) {
  Reader reader(bytes);
  return read_sortable_id(reader);
}

}  // namespace ram::value
