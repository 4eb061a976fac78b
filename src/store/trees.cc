#include "store/trees.h"

#include <algorithm>
#include <new>
#include <utility>

#include "base/check.h"
#include "store/frozen_view.h"

namespace ram::store {
namespace {

// A block may be taken from a subtree, from a closed view, and from limbo.
constexpr size_t kStepsPerTreeBlock = 3;
// Giving back the pages of a long element costs about a unit for each.
constexpr size_t kBytesFreedPerUnit = 4096;

}  // namespace

// A tree counts its blocks by their sizes, without malloc's header. So does the store, because what
// is live and what is in limbo must add up.
[[gnu::flatten]] void* Trees::allocate(size_t bytes) {
  ++made_;
  void* const block = blocks_.allocate(bytes);
  blocks_.uncount(Blocks::block_cost(bytes) - bytes);
  return block;
}

void Trees::release(const tree::Block& block) {
  if (made_ > 0) --made_;
  free(block);
}

[[gnu::flatten]] size_t Trees::free(const tree::Block& block) {
  const size_t bytes = block.size();
  blocks_.count(Blocks::block_cost(bytes) - bytes);
  blocks_.release(const_cast<tree::Block*>(&block), bytes);
  return 1 + bytes / kBytesFreedPerUnit;
}

void Trees::retire(const tree::Block& block) {
  limbo_.retire(Retired(Retired::Kind::kTreeBlock, const_cast<tree::Block*>(&block)), block.size());
}

size_t Trees::take_credit() {
  return kStepsPerTreeBlock * std::exchange(made_, 0);
}

tree::Version Trees::commit(tree::Draft& draft) {
  tree::Version version = draft.version();
  RAM_CHECK(!version.empty());
  if (version.owner == nullptr) {
    version.owner = new (blocks_.allocate(sizeof(Tree))) Tree{.trees = this};
  }
  Tree& tree = Tree::of(version);
  RAM_CHECK(tree.trees == this);
  RAM_CHECK(tree.elements == draft.base().root);  // no other draft was committed meanwhile
  RAM_CHECK(tree.index == draft.base().index);
  tree.elements = version.root;
  tree.index = version.index;
  const uint64_t death = next_birth();
  draft.commit([&](const tree::Replaced& replaced) {
    const DeadBlock dead{replaced.block, replaced.of_index ? kReadersOnly : death};
    replaced.with_children ? subtrees_.push_back(dead) : route(dead);
  });
  return version;
}

void Trees::let_go(Tree& tree) {
  if (--tree.holders > 0) return;
  Trees& trees = *tree.trees;
  for (const tree::Node* const root : {tree.elements, tree.index}) {
    if (root != nullptr) trees.subtrees_.push_back({&tree::block_of(*root), kUnseen});
  }
  trees.blocks_.release(&tree, sizeof tree);
}

Tree& Trees::move(Tree& tree) {
  RAM_CHECK(tree.holders == 1);
  Tree& moved = *new (blocks_.allocate(sizeof(Tree))) Tree(tree);
  moved.holders = 0;
  tree = {.trees = this, .holders = 1};
  return moved;
}

bool Trees::is_in_view(const tree::Block& block) const {
  return !views_.empty() && block.birth < views_.back()->birth_;
}

void Trees::route(const DeadBlock& dead) {
  for (size_t i = views_.size(); i > 0; --i) {
    FrozenView& view = *views_[i - 1];
    if (view.birth_ >= dead.death) continue;
    if (view.birth_ < dead.block->birth) break;  // nor does an older one see it
    view.keep(dead);
    return;
  }
  retire(*dead.block);
}

bool Trees::take_apart(size_t& budget) {
  while (budget > 0 && !subtrees_.empty()) {
    const DeadBlock top = subtrees_.back();
    subtrees_.pop_back();
    children_.clear();
    tree::list_children(*top.block, children_);
    for (const tree::Block* const child : children_) {
      __builtin_prefetch(child);
      subtrees_.push_back({child, top.death});
    }
    size_t work = 1;
    if (top.death == kUnseen) {
      work = free(*top.block);
    } else {
      route(top);
    }
    budget -= std::min(budget, work);
  }
  return !subtrees_.empty();
}

}  // namespace ram::store
