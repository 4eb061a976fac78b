// A small collection as the value of its entry (docs/formats/snapshot.md):
//
//   inline  = count:u16 element*
//   element = [score:f64] first:flagged [value:bytes]
//   flagged = a varint of twice the length, then that many bytes; the low bit is reserved and 0
//
// `first` is the key, or a list's value. Only sorted sets have a score, and only hashes and streams
// a second string. Hashes and sets are in the order of insertion, other kinds in that of their
// tree.
//
// Pure functions. The reader is total.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/codec.h"
#include "ram/view.h"

namespace ram::value {

// A larger collection is a tree. Part of the format: it decides the entry's type.
inline constexpr size_t kInlineCollectionBytesMax = 1'024;
inline constexpr size_t kInlineHeadBytes = 2;

// Whether the elements of `kind` have a value besides their key.
constexpr bool has_key_and_value(Kind kind) {
  return kind == Kind::kHash || kind == Kind::kStream;
}

// Reads the elements in order. Empty bytes are an empty collection.
class InlineReader {
 public:
  InlineReader(Kind kind, std::string_view bytes)
      : kind_(kind),
        size_(bytes.size()),
        reader_(bytes),
        count_(bytes.empty() ? 0 : reader_.u16()) {}

  uint16_t count() const { return count_; }
  bool more() const { return !reader_.rest().empty(); }
  // Of the next element in the bytes.
  size_t offset() const { return size_ == 0 ? kInlineHeadBytes : size_ - reader_.rest().size(); }
  [[gnu::always_inline]] Element next() {
    double score = 0;
    if (kind_ == Kind::kSortedSet) score = std::bit_cast<double>(reader_.u64());
    const uint64_t flagged = reader_.varint();
    if (flagged % 2 != 0) reader_.fail();
    const std::string_view first = reader_.raw(flagged / 2);
    if (kind_ == Kind::kList) return {.value = first};
    return {first, has_key_and_value(kind_) ? reader_.bytes() : std::string_view(), score};
  }
  void skip(uint64_t elements) {
    for (; elements > 0; --elements) next();
  }
  bool ok() const { return reader_.ok(); }

 private:
  Kind kind_;
  size_t size_;
  Reader reader_;
  uint16_t count_;
};

size_t inline_size(Kind kind, const Element& element);
// Writes inline_size() bytes.
void write_inline(char* to, Kind kind, const Element& element);

// An element, and the offsets [begin, end) of its bytes.
struct InlineSpot {
  size_t begin;
  size_t end;
  Element element;
};
std::optional<InlineSpot> find_inline(Kind kind, std::string_view bytes, std::string_view key);

// Whether `a` has the lower rank. For kinds that are ordered by score or by key.
inline bool is_before(const Element& a, const Element& b) {
  return a.score != b.score ? a.score < b.score : a.key < b.key;
}

// Whether `value` can be that of an entry of `type` that is not apart: any string, or an inline
// collection as operations leave it.
bool is_valid_inline(uint8_t type, std::string_view value);

}  // namespace ram::value
