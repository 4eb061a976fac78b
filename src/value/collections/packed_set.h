// An inline set whose members are all integers in canonical form (decimal.h).
//
//   packed = head:u16 number*
//
// `head` is the count plus kInlineIsPacked. The numbers ascend. They are signed and little-endian,
// and have the same width of 1 to 8 bytes, which follows from the size and never shrinks.
//
// Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "value/collections/inline_collection.h"

namespace ram::value {

// Part of the format. A set is packed when it outgrows a multiple of the step.
inline constexpr size_t kPackedMembersStep = 16;
inline constexpr size_t kPackedMembersMax = 512;

// Requires: `bytes` are an inline collection.
inline bool is_packed(std::string_view bytes) {
  return (inline_head(bytes) & kInlineIsPacked) != 0;
}
bool is_valid_packed(std::string_view bytes);

class PackedSet {
 public:
  // Requires: is_valid_packed(bytes).
  explicit PackedSet(std::string_view bytes);

  size_t size() const { return size_; }
  size_t width() const { return width_; }
  int64_t operator[](size_t rank) const;
  size_t count_below(int64_t number) const;
  std::optional<uint64_t> rank_of(std::string_view member) const;

 private:
  const char* numbers_;
  size_t size_;
  size_t width_;
};

// Packs an inline set that is not empty. Returns nullopt if a member is not an integer.
std::optional<std::string> pack_set(std::string_view unpacked);
// The result may exceed kInlineCollectionBytesMax.
std::string unpack_set(std::string_view packed);

// Requires: the set lacks `number`.
void insert_packed(std::string& packed, int64_t number);
// A set that this leaves empty is no longer packed.
void erase_packed(std::string& packed, size_t first, size_t count);

}  // namespace ram::value
