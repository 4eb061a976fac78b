// A small collection as the value of its entry (docs/formats/snapshot.md):
//
//   inline  = count:u16 element*
//   element = [score:f64] first:flagged [value:bytes]
//   flagged = a varint of twice the length, then that many bytes
//
// For a hash field with a TTL, the varint is one higher, and an End follows it. The top bit of
// `count` is set from the first such field on, so other hashes are never searched for deadlines.
//
// `first` is the key, or a list's value. Only sorted sets have a score, and only hashes and streams
// a second string. Hashes and sets are in the order of insertion, other kinds in that of their
// tree. A set of integers may have another form (packed_set.h), which the reader here cannot read.
//
// Pure functions. The reader is total.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "base/cluster_time.h"
#include "ram/view.h"

namespace ram::value {

// A larger collection is a tree. Part of the format: it decides the entry's type.
inline constexpr size_t kInlineCollectionBytesMax = 1'024;
// A sorted set stays inline up to these: a tree would store its members twice.
inline constexpr size_t kInlineSortedSetBytesMax = 4'096;
inline constexpr size_t kInlineSortedSetMembersMax = 128;
inline constexpr size_t kInlineHeadBytes = 2;
inline constexpr uint16_t kInlineHasTtls = 0x8000;
inline constexpr uint16_t kInlineIsPacked = 0x4000;

// Whether the elements of `kind` have a value besides their key.
constexpr bool has_key_and_value(Kind kind) {
  return kind == Kind::kHash || kind == Kind::kStream;
}

inline uint16_t inline_head(std::string_view bytes) {
  uint16_t head = 0;
  if (bytes.size() >= kInlineHeadBytes) std::memcpy(&head, bytes.data(), sizeof head);
  return head;
}
// The number of elements. Empty bytes are an empty collection.
inline uint16_t inline_count(std::string_view bytes) {
  return inline_head(bytes) % kInlineIsPacked;
}
inline bool may_have_field_ttls(std::string_view bytes) {
  return inline_head(bytes) >= kInlineHasTtls;
}
// Whether the hash field that begins at `offset` has a TTL.
inline bool has_ttl_at(std::string_view bytes, size_t offset) {
  return (bytes[offset] & 1) != 0;
}

// Reads the elements in order. Everything is inlined, so that a loop keeps the reader in registers.
class InlineReader {
 public:
  [[gnu::always_inline]] InlineReader(Kind kind, std::string_view bytes,
                                      size_t offset = kInlineHeadBytes)
      : kind_(kind), bytes_(bytes), offset_(offset) {}

  bool more() const { return offset_ < bytes_.size(); }
  // The byte offset of the next element.
  size_t offset() const { return offset_; }
  // Malformed bytes give empty strings, and end the collection.
  [[gnu::always_inline]] Element next() {
    double score = 0;
    if (kind_ == Kind::kSortedSet) {
      if (offset_ + sizeof score > bytes_.size()) return {.key = fail()};
      std::memcpy(&score, bytes_.data() + offset_, sizeof score);
      offset_ += sizeof score;
    }
    const std::string_view first = string</*kIsFlagged=*/true>();
    if (kind_ == Kind::kList) return {.value = first};
    if (!has_key_and_value(kind_)) return {.key = first, .score = score};
    return {.key = first, .value = string</*kIsFlagged=*/false>()};
  }
  [[gnu::always_inline]] void skip(uint64_t elements) {
    for (; elements > 0; --elements) next();
  }
  bool ok() const { return offset_ != kFailed; }

 private:
  static constexpr size_t kFailed = SIZE_MAX / 2;

  std::string_view fail() {
    offset_ = kFailed;
    return {};
  }
  // No length in an inline collection needs a varint of more than two bytes.
  template <bool kIsFlagged>
  [[gnu::always_inline]] std::string_view string() {
    if (!more()) [[unlikely]] {
      return fail();
    }
    size_t size = static_cast<uint8_t>(bytes_[offset_++]);
    if ((size & (kIsFlagged ? 0x81U : 0x80U)) != 0) [[unlikely]] {
      if (size >= 0x80) {
        const size_t high = more() ? static_cast<uint8_t>(bytes_[offset_++]) : 0;
        if (high == 0 || high >= 0x80) return fail();
        size = (size & 0x7fU) | high << 7U;
      }
      if (kIsFlagged && size % 2 != 0) {
        offset_ += sizeof(End);
        if (kind_ != Kind::kHash || !more()) return fail();
      }
    }
    if (kIsFlagged) size /= 2;
    const char* const first = bytes_.data() + offset_;
    offset_ += size;
    if (offset_ > bytes_.size()) [[unlikely]] {
      return fail();
    }
    return {first, size};
  }

  Kind kind_;
  std::string_view bytes_;
  size_t offset_;
};

// Exact up to kInlineSortedSetBytesMax.
size_t inline_size(Kind kind, const Element& element);
// Writes inline_size() bytes. Requires: those are at most kInlineSortedSetBytesMax.
void write_inline(char* to, Kind kind, const Element& element);
// The same for a hash field with a TTL, which takes sizeof(End) more.
void write_inline(char* to, const Element& field, const End& end);

// The offsets [begin, end) of some elements.
struct InlineRange {
  size_t begin;
  size_t end;

  size_t bytes() const { return end - begin; }
};
// Returns the range of the element with `key`, or an empty range if there is none. Not for lists.
InlineRange find_inline(Kind kind, std::string_view bytes, std::string_view key);
// The element that begins at `offset`. Requires: offset >= kInlineHeadBytes.
[[gnu::always_inline]] inline Element inline_element(Kind kind, std::string_view bytes,
                                                     size_t offset) {
  return InlineReader(kind, bytes, offset).next();
}

// Whether `a` has the lower rank. For kinds that are ordered by score or by key.
inline bool is_before(const Element& a, const Element& b) {
  return a.score != b.score ? a.score < b.score : a.key < b.key;
}

// Whether `value` is valid for an entry of `type` without kApart: any string, or an inline
// collection in the form that operations produce.
bool is_valid_inline(uint8_t type, std::string_view value);

}  // namespace ram::value
