// The trees of one store: where their blocks come from, and when they are freed.
//
// A block leaves in one of four ways. - An edit replaced it in the record that made it, and no
// capture saw it. The draft frees it when its transaction ends, so the next one reuses memory that
// is still in the cache. - An edit replaced it later. It goes to the newest frozen view that can
// see it, from there to the next older one when that closes, and then through limbo. So it waits in
// one list at a time, and a block that was born after a view never waits for that view. - An edit
// cut off a subtree. It is taken apart in steps, and each block is handled as above. - The last
// holder of its tree was freed. Nobody can see it then, and it is freed in steps.
//
// Views never read the member index of a sorted set, and keep only its long members.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "store/blocks.h"
#include "store/limbo.h"
#include "tree/allocator.h"
#include "tree/draft.h"

namespace ram::store {

class Entry;
class FrozenView;
class Table;
class Trees;
struct Root;

// What all versions of one collection share, under whatever keys. It owns the blocks of the newest.
struct Tree : tree::Owner {
  static Tree& of(const tree::Version& version) { return static_cast<Tree&>(*version.owner); }

  Trees* trees = nullptr;
  const tree::Node* elements = nullptr;
  const tree::Node* index = nullptr;
  // The entry with the newest version, and where it is; null: the key is gone.
  Entry* newest = nullptr;
  const Table* table = nullptr;
  Root* root = nullptr;
  uint32_t holders = 0;  // entries, views, and the queue of sweeps
  bool is_queued = false;
  uint64_t sweep_position = 0;
};

// A block that was removed from the newest state at `death`, which uses the same counter as
// Block::birth.
struct DeadBlock {
  const tree::Block* block;
  uint64_t death;
};

class Trees final : public tree::Allocator {
 public:
  // `views` are the open ones, the oldest first.
  Trees(Blocks& blocks, Limbo& limbo, const std::vector<FrozenView*>& views)
      : Allocator(0), blocks_(blocks), limbo_(limbo), views_(views) {}
  ~Trees() = default;

  void* allocate(size_t bytes) override;
  void release(const tree::Block& block) override;
  void retire(const tree::Block& block) override;

  // Takes over the blocks of `draft`, and returns its version with its owner. The caller must then
  // give the owner a holder.
  tree::Version commit(tree::Draft& draft);
  static void let_go(Tree& tree);
  // Returns a new owner for the blocks of `tree`, without a holder yet. Requires: only the newest
  // entry holds `tree`.
  Tree& move(Tree& tree);
  // Whether an open view may see `block`, which the newest state has.
  bool is_in_view(const tree::Block& block) const;

  // Passes the block to the newest view that needs it, or else to limbo (deferred freeing).
  void route(const DeadBlock& dead);
  // Frees a block that has come out of limbo, and returns the work that this was.
  size_t free(const tree::Block& block);
  // Takes subtrees apart, about a block for each of `budget`. True: more to do.
  bool take_apart(size_t& budget);
  // Before Blocks::drop().
  void forget_subtrees() { subtrees_.clear(); }
  bool has_subtrees() const { return !subtrees_.empty(); }

  // Returns the work needed to free the blocks allocated since the last call. A writer that does
  // this much work frees blocks as fast as it allocates them.
  size_t take_credit();

 private:
  // The `death` of a subtree that no view needs.
  static constexpr uint64_t kUnseen = 0;
  static constexpr uint64_t kReadersOnly = 1;

  Blocks& blocks_;
  Limbo& limbo_;
  const std::vector<FrozenView*>& views_;
  std::deque<DeadBlock> subtrees_;  // a stack
  std::vector<const tree::Block*> children_;
  size_t made_ = 0;
};

}  // namespace ram::store
