// The id of a stream entry, and its stored form.
//
// Pure functions.
#pragma once

#include <bit>
#include <compare>
#include <cstdint>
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
inline void append_sortable(std::string& out, uint64_t number) {
  const int bytes = (64 - std::countl_zero(number) + 7) / 8;
  out.push_back(static_cast<char>(bytes));
  for (int i = bytes - 1; i >= 0; --i) out.push_back(static_cast<char>(number >> (8 * i)));
}
inline uint64_t read_sortable(Reader& reader) {
  uint64_t number = 0;
  for (const char byte : reader.raw(reader.u8()))
    number = number << 8U | static_cast<uint8_t>(byte);
  return number;
}

inline void append_sortable_id(std::string& out, StreamId id) {
  append_sortable(out, id.ms);
  append_sortable(out, id.sequence);
}
inline StreamId read_sortable_id(Reader& reader) {
  return {read_sortable(reader), read_sortable(reader)};
}

// An id as an argument or an answer.
inline std::string id_bytes(StreamId id) {
  std::string bytes;
  append_sortable_id(bytes, id);
  return bytes;
}
inline StreamId id_in(std::string_view bytes) {
  Reader reader(bytes);
  return read_sortable_id(reader);
}

}  // namespace ram::value
