// The contiguous copies that View::string() makes of paged strings. They live as long as this.
//
// Not thread-safe.
#pragma once

#include <cstdint>
#include <forward_list>
#include <string>

namespace ram::value {

struct StringCopies {
  struct Copy {
    // Together they name a version, also that of a draft, which is edited in place.
    const void* root = nullptr;
    uint64_t digest = 0;
    std::string bytes;
  };
  std::forward_list<Copy> newest_first;
};

}  // namespace ram::value
