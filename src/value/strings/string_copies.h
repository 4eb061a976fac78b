// The text that a View hands out but its value does not have: the contiguous copy of a paged
// string, and the members of a packed set. It lives as long as this.
//
// Not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <tuple>

namespace ram::value {

struct StringCopies {
  // The copy of one version of a value; empty at first. The address alone does not name a version,
  // because a transaction edits in place.
  std::string& of(const void* address, uint64_t digest, uint64_t bytes) {
    if (by_version_ == nullptr) by_version_.reset(new Map);
    return (*by_version_)[{reinterpret_cast<uintptr_t>(address), digest, bytes}];
  }
  void clear() { by_version_.reset(); }

 private:
  using Map = std::map<std::tuple<uintptr_t, uint64_t, uint64_t>, std::string>;
  // Most reads make no copy, and pay only for a null pointer.
  struct Delete {
    [[gnu::noinline]] void operator()(Map* map) const { delete map; }
  };

  std::unique_ptr<Map, Delete> by_version_;
};

}  // namespace ram::value
