// One version of a collection: a persistent counted B+tree, as its readers see it.
//
// A version is a few words and may be copied. It borrows its blocks: that of a store's entry is
// valid as long as the entry is, and that of a draft until the draft's next edit (draft.h). The
// same holds for the elements and cursors that it hands out.
//
// Results depend on the elements alone, never on the tree's shape, except for memory_bytes().
// Everything is O(height) or better.
//
// Immutable; any thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "tree/element.h"

namespace ram::tree {

struct Node;

// The base of whatever a store keeps for all versions of one tree.
struct Owner {};

// The nodes from a root down to an element, by level, and the index in each.
struct Path {
  static constexpr size_t kLevelsMax = 15;

  size_t top;  // the root's level
  std::array<const Node*, kLevelsMax> node;
  std::array<uint32_t, kLevelsMax> index;
};

//   for (Cursor cursor = version.cursor_at(0); cursor.valid(); cursor.next())
//   use(cursor.element());
class Cursor {
 public:
  Cursor() = default;

  // False once the cursor has moved past either end of the tree. It then stays invalid.
  bool valid() const { return position_ < count_; }
  // These require valid(). Steps are O(1), amortized.
  Element element() const;
  uint64_t position() const { return position_; }
  void next();
  void previous();

 private:
  friend struct Version;

  uint64_t position_ = 0;
  uint64_t count_ = 0;
  Path path_{};
};

struct Version {
  uint64_t count() const;
  bool empty() const { return root == nullptr; }
  // A digest of the prefixes, keys, values and flags, and of their positions in a list. 0 if empty.
  uint64_t digest() const;
  // The total size of all keys and values.
  uint64_t bytes() const;
  // The total size of all blocks. It differs between nodes, so it must decide nothing in `apply`.
  uint64_t memory_bytes() const;

  // By key, field or member. Requires: the order is not kPosition.
  std::optional<Element> find(std::string_view key) const;
  // How many elements are before `bound`. Requires: the order is not kPosition.
  uint64_t rank(const Bound& bound) const;
  // Requires: position < count().
  Element at(uint64_t position) const;

  // Not valid() if position >= count().
  Cursor cursor_at(uint64_t position) const;
  // At the first element that is not before `bound`. To go backwards from a bound, use
  // cursor_at(rank(bound) - 1). Requires: the order is not kPosition.
  Cursor cursor_from(const Bound& bound) const;

  // For kScored: the members in hash order, for scans. Pass each element to member_of(), which
  // returns it with its score, or nullopt if it is a stale leftover of a large cut. The number of
  // stale members differs between nodes.
  Version member_index() const { return {.order = Order::kHashed, .root = index}; }
  std::optional<Element> member_of(const Element& indexed) const;
  uint64_t stale_members() const;
  // The approximate part of memory_bytes() that stale members take.
  uint64_t stale_bytes() const;

  // O(elements).
  void check_invariants() const;

  Order order = Order::kPosition;
  const Node* root = nullptr;

  // The rest is for drafts and the store.

  // kScored only: a kHashed tree from member to score, local to this node. A member whose score
  // prefix lies in [stale_first, stale_last] may be stale, and is confirmed in `root`.
  const Node* index = nullptr;
  uint64_t stale_first = UINT64_MAX;
  uint64_t stale_last = 0;
  Owner* owner = nullptr;  // null: no store has this tree yet
};

}  // namespace ram::tree
