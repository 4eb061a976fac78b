// Copies bytes, without a call for the short strings that most keys, fields and members are.
//
// Pure functions.
#pragma once

#include <cstddef>
#include <cstring>
#include <string_view>

namespace ram {

// Requires: kPart <= size <= 2 * kPart.
template <size_t kPart>
[[gnu::always_inline]] inline void copy_both_ends(char* to, const char* from, size_t size) {
  std::memcpy(to, from, kPart);
  std::memcpy(to + size - kPart, from + size - kPart, kPart);
}

// Returns the end of the copy. Requires: it does not overlap `bytes`.
[[gnu::always_inline]] inline char* copy_bytes(char* to, std::string_view bytes) {
  const char* const from = bytes.data();
  const size_t size = bytes.size();
  if (size >= 8) {
    if (size <= 16) {
      copy_both_ends<8>(to, from, size);
    } else if (size <= 32) {
      copy_both_ends<16>(to, from, size);
    } else {
      std::memcpy(to, from, size);
    }
  } else if (size >= 4) {
    copy_both_ends<4>(to, from, size);
  } else if (size >= 2) {
    copy_both_ends<2>(to, from, size);
  } else if (size == 1) {
    *to = *from;
  }
  return to + size;
}

}  // namespace ram
