// Compares two names, without a function call for the usual lengths. A shorter lookup lets the
// processor start the next one sooner.
//
// Thread-safe.
#pragma once

#include <cstddef>
#include <cstring>
#include <string_view>

namespace ram::store {

// Requires: both have `size` bytes, and kPart <= size <= 2 * kPart.
template <size_t kPart>
bool same_at_both_ends(const char* a, const char* b, size_t size) {
  const size_t last = size - kPart;
  return std::memcmp(a, b, kPart) == 0 && std::memcmp(a + last, b + last, kPart) == 0;
}

// Branches on the size of `wanted`, which is known while `found` is still being loaded from memory.
inline bool same_bytes(std::string_view wanted, std::string_view found) {
  const size_t size = wanted.size();
  if (found.size() != size) return false;
  if (size > 32) return wanted == found;
  if (size > 16) return same_at_both_ends<16>(wanted.data(), found.data(), size);
  if (size >= 8) return same_at_both_ends<8>(wanted.data(), found.data(), size);
  if (size >= 4) return same_at_both_ends<4>(wanted.data(), found.data(), size);
  if (size >= 2) return same_at_both_ends<2>(wanted.data(), found.data(), size);
  return size == 0 || wanted.front() == found.front();
}

}  // namespace ram::store
