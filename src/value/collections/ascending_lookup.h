// View::find() for keys that come in the order of another large set. It steps through the tree,
// instead of descending for each key. Any other order is correct too, but slower.
//
// Valid as long as the view. Not thread-safe.
#pragma once

#include <optional>
#include <string_view>

#include "ram/view.h"
#include "tree/element.h"
#include "tree/version.h"
#include "value/collections/views.h"

namespace ram::value {

// Returns the members of a large set or sorted set as a set in hash order, or nullopt if they are
// not stored that way.
inline std::optional<View> members_by_hash(const View& view) {
  if (!Views::is_tree(view)) return std::nullopt;
  const tree::Version tree = Views::tree_of(view);
  if (tree.order == tree::Order::kHashed) return view;
  if (tree.index == nullptr || tree.stale_members() > 0) return std::nullopt;
  return Views::of(Kind::kSet, tree.member_index());
}

class AscendingLookup {
 public:
  // `members`: a result of members_by_hash().
  explicit AscendingLookup(const View& members) : tree_(Views::tree_of(members)) {}

  // Requires: `key` stays valid until the next call has returned.
  bool contains(std::string_view key) {
    const tree::Bound wanted{tree::hash_prefix(key), key};
    const bool is_reached = last_ <= wanted && step_to(wanted);
    last_ = wanted;
    if (!is_reached) {
      cursor_ = tree_.cursor_from(wanted);
      if (!cursor_.valid()) return false;
      current_ = cursor_.element().bound();
    }
    return current_ == wanted;
  }

 private:
  // So many steps cost about as much as a descent.
  static constexpr int kStepsMax = 8;

  bool step_to(const tree::Bound& wanted) {
    for (int steps = 0; steps < kStepsMax && cursor_.valid(); ++steps) {
      if (wanted <= current_) return true;
      cursor_.next();
      if (cursor_.valid()) current_ = cursor_.element().bound();
    }
    return false;
  }

  tree::Version tree_;
  tree::Bound last_;
  tree::Cursor cursor_;  // if valid, at the first element that is not before last_
  tree::Bound current_;  // of that element
};

}  // namespace ram::value
