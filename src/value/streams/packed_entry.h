// A stream entry that shares its field names with other entries.
//
//   name lists = (names:bytes)*, where names = (name:bytes)*
//   packed     = 0x80+list:u8 0:u8 value*
//   value      = a varint of twice the length, then that many bytes; or a varint of 2n + 1 for the
//                canonical decimal form of n >= 0
//
// A stream has one row of name lists, which only grows. The first two bytes of a packed entry are
// no canonical varint, so no plain entry begins with them.
//
// Pure functions. They accept any stored bytes.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace ram::value {

// Part of the format. An entry that would exceed one of these stays plain.
inline constexpr size_t kPackedEntryBytesMax = 4'096;  // before it is packed
inline constexpr size_t kNameListsMax = 32;
inline constexpr size_t kNameListsBytesMax = 2'048;

inline bool is_packed_entry(std::string_view stored) {
  return stored.size() >= 2 && (stored[0] & 0x80) != 0 && stored[1] == 0;
}

struct PackedEntry {
  std::string stored;      // empty: the entry stays plain
  std::string name_lists;  // empty: they are unchanged
};
// `fields` are names and values in turn, as in arguments.h.
PackedEntry pack_entry(std::string_view fields, std::string_view name_lists);
// Overwrites `fields`. Requires: is_packed_entry(stored).
void unpack_entry(std::string_view stored, std::string_view name_lists, std::string& fields);

}  // namespace ram::value
