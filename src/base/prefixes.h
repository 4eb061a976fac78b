// Finds the names in a map that are prefixes of a key, without visiting the other names.
//
// A pure function.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace ram {

// Calls `each` with the value of each such name, longest name first. `names` is a std::map with
// std::string keys and std::less<>.
//
// Take the last name that does not sort after `key`. Either it is a prefix of `key`, or no match is
// longer than the common prefix of the two. So each lookup finds a match or shortens the key.
template <class Names, class Each>
void for_each_prefix(const Names& names, std::string_view key, Each each) {
  auto next = names.upper_bound(key);
  while (next != names.begin()) {
    const auto& [prefix, its] = *--next;
    if (key.starts_with(prefix)) {
      each(its);
      // Any earlier name that is a prefix of `key` is also a prefix of this name.
      key = key.substr(0, prefix.size());
      continue;
    }
    const auto differ = std::ranges::mismatch(prefix, key);
    key = key.substr(0, static_cast<size_t>(differ.in2 - key.begin()));
    next = names.upper_bound(key);
  }
}

}  // namespace ram
