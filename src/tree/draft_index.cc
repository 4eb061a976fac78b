// Builds the member index of a sorted set anew, a leaf at a time, when many members come at once.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <span>
#include <utility>
#include <vector>

#include "tree/draft.h"
#include "tree/editor.h"
#include "tree/node.h"

namespace ram::tree {
namespace {
namespace index_building {

// Each leaf that is appended replaces its parent. Those are freed after so many elements.
constexpr size_t kAppendedAtOnce = 256;

struct Hashed {
  uint32_t hash;
  uint32_t number;
};

// A radix sort.
void sort_by_hash(std::vector<Hashed>& all) {
  std::vector<Hashed> sorted(all.size());
  for (unsigned shift = 0; shift < 32; shift += 8) {
    std::array<uint32_t, 256> next{};
    for (const Hashed& one : all) ++next[one.hash >> shift & 0xff];
    std::exclusive_scan(next.begin(), next.end(), next.begin(), uint32_t{0});
    for (const Hashed& one : all) sorted[next[one.hash >> shift & 0xff]++] = one;
    all.swap(sorted);
  }
}

// Sorts by hash, and then by key. False: a key is there twice.
template <class KeyOf>
bool sort_if_distinct(std::vector<Hashed>& all, const KeyOf& key_of) {
  sort_by_hash(all);
  for (auto first = all.begin();;) {
    first = std::ranges::adjacent_find(first, all.end(), {}, &Hashed::hash);
    if (first == all.end()) return true;
    const auto end = std::ranges::upper_bound(first, all.end(), first->hash, {}, &Hashed::hash);
    std::ranges::sort(first, end, {}, key_of);
    if (std::ranges::adjacent_find(first, end, {}, key_of) != end) return false;
    first = end;
  }
}

}  // namespace index_building
}  // namespace

bool Draft::append_with_new_index(std::span<const Element> more) {
  using index_building::Hashed;
  using index_building::kAppendedAtOnce;
  // The new members are numbered first, and then those of the old index.
  std::vector<Hashed> order;
  order.reserve(more.size() + version_.member_index().count());
  for (const Element& member : more) {
    order.push_back({hash_prefix(member.key), static_cast<uint32_t>(order.size())});
  }
  std::vector<Element> old;
  old.reserve(version_.member_index().count());
  for (Cursor cursor = version_.member_index().cursor_at(0); cursor.valid(); cursor.next()) {
    old.push_back(cursor.element());
    order.push_back(
        {static_cast<uint32_t>(old.back().prefix), static_cast<uint32_t>(order.size())});
  }
  const auto indexed = [&](const Hashed& one) {
    if (one.number >= more.size()) return old[one.number - more.size()];
    return indexed_as({one.hash}, more[one.number]);
  };
  const auto key_of = [&](const Hashed& one) { return indexed(one).key; };
  if (!index_building::sort_if_distinct(order, key_of)) return false;

  std::vector<Element> with_stored_names;
  if (std::ranges::any_of(more, is_long_member)) {
    with_stored_names = store_long_members(more);
    more = with_stored_names;
  }
  for (size_t at = 0; at < more.size(); at += kAppendedAtOnce) {
    elements().append(more.subspan(at, std::min(kAppendedAtOnce, more.size() - at)));
    free_unused();
  }
  const Node* const old_root = std::exchange(version_.index, nullptr);
  std::vector<Element> some;
  for (const Hashed& one : order) {
    some.push_back(indexed(one));
    __builtin_prefetch(some.back().key.data());
    if (some.size() < kAppendedAtOnce && &one != &order.back()) continue;
    index().append(some);
    free_unused();
    some.clear();
  }
  if (old_root != nullptr) index().unlink_nodes(*old_root);
  return true;
}

}  // namespace ram::tree
