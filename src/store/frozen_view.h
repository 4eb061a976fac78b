// All tables of a store as of one revision, handed out in pieces while writes go on.
//
// A view is its revision, which tables there were, a place (a table and a position in its index),
// and a list. When the writer replaces or erases a version that the view still needs,
// beyond its place, the version goes to the view's list; versions born after the view cost nothing.
// A table that is cleared leaves its root to the view, until that is past it; one that is dropped
// stays until the view has gone. Blocks of trees that are replaced stay until then, too, also those
// of keys that it has passed: the tree may have been renamed from a key that it has not (trees.h).
//
// Loop thread only. Must be destroyed before its store; that takes O(1): what was kept is let go by
// later writes and ticks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/function_ref.h"
#include "base/ids.h"
#include "store/entry.h"
#include "store/table.h"
#include "store/trees.h"

namespace ram::store {

class Store;

class FrozenView {
 public:
  FrozenView(const FrozenView&) = delete;
  ~FrozenView();

  Revision revision() const { return revision_; }

  // Restricts the view to `tables`, which are of its state. next() then hands out all entries
  // of each before any of the next. Requires: nothing was written or handed out since the view
  // began.
  void choose(std::vector<const Table*> tables);

  // Hands about `count` entries to `each`, in no order that means anything; false at the end. Each
  // entry of the state is handed out exactly once. `each` must not touch the store.
  bool next(size_t count, FunctionRef<void(const Table&, const Entry&)> each);

  // Keeps the tree of an entry that next() is handing out, until release() or the end of the view.
  // For `each` to call. What it returns has no member index, so find() is not for a sorted set.
  tree::Version hold(const Entry& entry);
  void release(const tree::Version& held);

  // Keeps no further versions of keys. Held trees stay valid; next() must not be called again.
  void give_up() { kept_.past = places(); }

  // What the store keeps only because of this view (and others): replaced versions and blocks,
  // erased trees, cleared tables.
  size_t kept_bytes() const { return kept_.bytes; }

 private:
  friend class Store;
  friend class Trees;

  struct Saved {
    Entry* entry;
    const Table* table;
  };
  // The view is one holder of a tree, for however many reasons.
  struct Held {
    size_t uses = 0;
    size_t bytes = 0;  // that are counted for it: none while the newest state has it
  };
  // What keeps memory, and how much. Outlives the view, until it is let go of.
  struct Kept {
    // One of those that are due first. Requires: there is one.
    Saved take_saved();

    std::map<size_t, std::deque<Saved>> saved;  // by the place from which on they are due
    std::deque<DeadBlock> blocks;
    std::map<Tree*, Held> trees;
    std::map<size_t, Root*> roots;  // of tables that were cleared, by place
    std::vector<Table*> dropped;
    size_t tables = 0;   // above all numbers of the state's tables
    uint64_t drops = 0;  // up to which what was dropped is none of the state's
    size_t past = 0;     // place up to which no table is needed any more
    size_t bytes = 0;
  };

  explicit FrozenView(Store& store);

  // The first table of the state, by number, from `number` on; null: there is none.
  const Table* table_from(size_t number) const;
  bool needs(const Table& table) const;
  // A table's place is its number, or its index in chosen_; places() if the view does not read it.
  size_t place_of(const Table& table) const;
  size_t places() const { return chosen_ ? chosen_->size() : kept_.tables; }
  // The writer displaced `entry`, whose key has `hash`, from `table`.
  void keep(const Table& table, Entry* entry, uint64_t hash);
  // The writer cleared `root`.
  void keep(const Table& table, Root& root);
  void keep(const DeadBlock& dead);
  // If the view holds `tree`, it counts `bytes` for it from now on.
  void charge(Tree& tree, size_t bytes);

  Store& store_;
  const Revision revision_;
  const uint64_t birth_;  // it sees the blocks that were born before, and died after
  Kept kept_;
  std::optional<std::vector<const Table*>> chosen_;
  std::map<size_t, size_t> places_;  // of those, by number
  const Table* current_ = nullptr;   // that it is at, place kept_.past; null: not yet looked for
  uint64_t position_ = 0;            // in there; all below was handed out
};

}  // namespace ram::store
