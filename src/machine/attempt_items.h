// What an attempt knows of the keys of one table: an item for each key, found by its hash.
//
// Items are never removed, and neither they nor their keys move. Iteration is in the order of
// insertion, so no result depends on the hash. The order of the keys is built only on request.
//
// Not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <list>
#include <map>
#include <memory_resource>
#include <string_view>
#include <unordered_map>

#include "store/entry.h"

namespace ram::machine {

template <class Item>
class AttemptItems {
 public:
  struct Named {
    std::string_view key;
    Item item;
  };
  using Sorted = std::map<std::string_view, const Item&>;

  // Null if the key has no item. All keys must be hashed with the same seed.
  Item* find(const store::Key& key) const {
    const auto found = by_hash_.find(key);
    return found == by_hash_.end() ? nullptr : found->second;
  }
  // Copies the key. Requires: it has no item.
  Item& add(const store::Key& key) {
    char* const copy = static_cast<char*>(memory_.allocate(key.bytes.size() + 1, 1));
    std::ranges::copy(key.bytes, copy);
    Named& named = all_.emplace_back();
    named.key = {copy, key.bytes.size()};
    by_hash_.emplace(store::Key{.bytes = named.key, .hash = key.hash}, &named.item);
    return named.item;
  }

  void reserve(size_t count) { by_hash_.reserve(count); }

  auto begin() { return all_.begin(); }
  auto end() { return all_.end(); }
  auto begin() const { return all_.begin(); }
  auto end() const { return all_.end(); }

  // By key. Cost: sorts the items that were added since the last call.
  const Sorted& sorted() {
    const auto added = static_cast<ptrdiff_t>(all_.size() - sorted_.size());
    for (auto next = std::prev(all_.end(), added); next != all_.end(); ++next) {
      sorted_.emplace(next->key, next->item);
    }
    return sorted_;
  }

 private:
  struct Hash {
    size_t operator()(const store::Key& key) const { return key.hash; }
  };
  struct Equal {
    bool operator()(const store::Key& a, const store::Key& b) const {
      return a.hash == b.hash && a.bytes == b.bytes;
    }
  };

  std::pmr::monotonic_buffer_resource memory_{std::pmr::new_delete_resource()};
  std::pmr::list<Named> all_{&memory_};
  std::pmr::unordered_map<store::Key, Item*, Hash, Equal> by_hash_{&memory_};
  Sorted sorted_;
};

}  // namespace ram::machine
