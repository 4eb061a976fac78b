#include "store/compaction.h"

#include <algorithm>

#include "base/sanitizer.h"
#include "store/epoch.h"
#include "store/store.h"

namespace ram::store {
namespace {

// The work of a step, in units of its budget.
constexpr size_t kUnitsPerMove = 4;
constexpr size_t kBytesMovedPerUnit = 256;
constexpr size_t kUnitsPerTree = 4;
constexpr size_t kUnitsPerSlabGivenBack = 256;

constexpr size_t kSlabsGivenBackAtOnce = 32;

}  // namespace

size_t Compaction::spare_bytes() const {
  return store_.blocks_.spare_bytes();
}

size_t Compaction::closable_bytes() const {
  return store_.blocks_.closable_bytes();
}

// Each entry is looked at, and a few are moved. The bytes stand for copies and for nodes of trees.
size_t Compaction::pass_budget() const {
  return 2 * store_.entries() + kUnitsPerTree * store_.collections() +
         store_.memory_bytes() / kBytesMovedPerUnit;
}

void Compaction::give_back_empty_slabs() {
  size_t slabs = kSlabsGivenBackAtOnce;
  store_.blocks_.give_back(slabs, Slabs::Keeps::kNone);
}

bool Compaction::can_step() const {
  const bool waits_for_readers = epochs.passed() < retired_epoch_;
  return !store_.writing_ && !waits_for_readers;
}

void Compaction::start(Moves moves) {
  moves_ = moves;
  phase_ = Phase::kClosing;
  table_ = 0;
  position_ = 0;
  trees_.clear();
  tree_position_ = 0;
}

size_t Compaction::step(size_t budget, OnTreeMoved on_tree_moved) {
  if (!can_step()) return 0;
  // A move retires a block or two, so this keeps up.
  size_t blocks = budget / 2 + 1;
  const bool has_retired = store_.reclaim_some(blocks, /*poll=*/true);
  // Cleared tables and deleted trees keep slabs too, and the walk does not reach them.
  store_.finish_roots(blocks);
  store_.trees_.take_apart(blocks);
  size_t slabs = budget / kUnitsPerSlabGivenBack + 1;
  const bool has_empty_slabs = store_.blocks_.give_back(
      slabs, phase_ == Phase::kFreeing ? Slabs::Keeps::kNone : Slabs::Keeps::kSome);

  budget_ = budget;
  moved_ = 0;
  if (phase_ == Phase::kFreeing && !has_retired && !has_empty_slabs) phase_ = Phase::kIdle;
  if (phase_ == Phase::kClosing && !store_.blocks_.close_spare(budget_)) {
    const bool has_work = moves_ == Moves::kAll || store_.blocks_.has_closed();
    phase_ = has_work ? Phase::kMoving : Phase::kFreeing;
  }
  if (phase_ == Phase::kMoving) move_some(on_tree_moved);
  if (moved_ > 0) {
    store_.limbo_.seal();
    retired_epoch_ = store_.limbo_.newest_epoch();
  }
  return moved_;
}

void Compaction::move_some(OnTreeMoved on_tree_moved) {
  tree::Drafts drafts(store_.trees_);
  while (budget_ > 0) {
    const auto next = store_.tables_.lower_bound(table_);
    if (next == store_.tables_.end()) {
      phase_ = Phase::kFreeing;
      return;
    }
    if (next->first != table_) {  // it was dropped
      table_ = next->first;
      position_ = 0;
      trees_.clear();
      tree_position_ = 0;
    }
    const Table& table = *next->second;
    do {
      if (trees_.empty()) {
        move_bucket(table.root());
      } else if (move_tree(table, drafts, on_tree_moved)) {
        trees_.pop_back();
        tree_position_ = 0;
      }
      if (position_ == 0 && trees_.empty()) ++table_;
    } while (budget_ > 0 && table_ == next->first);
  }
}

void Compaction::move_bucket(Root& root) {
  spend(1);
  root.index.move_overflow(position_,
                           [&](const void* line) { return picks(line, Blocks::kLineBytes); });
  position_ = root.index.walk(position_, [&](const Entry& entry) {
    spend(1);
    if (entry.is_tombstone()) return;  // it is about to be freed
    if (entry.is_tree()) return trees_.push_back(std::string(entry.key()));
    const LargeValue* const large = entry.large();
    const bool copies_large = large != nullptr &&
                              large->bytes.size() <= LargeValue::kInSlabBytesMax &&
                              picks(large, large->bytes.size());
    if (picks(&entry, entry.block_bytes()) || copies_large) {
      replace(root, entry, *entry.copy(store_.blocks_, nullptr, copies_large));
    }
  });
}

bool Compaction::move_tree(const Table& table, tree::Drafts& drafts, OnTreeMoved on_tree_moved) {
  spend(kUnitsPerTree);
  const Entry* const entry = store_.find(table, store_.key(trees_.back()));
  if (entry == nullptr || !entry->is_tree()) return true;
  Trees& trees = store_.trees_;
  // A view finds the blocks that it must keep by their births, so it must never see a copy.
  const auto picks_block = [&](const tree::Block& block) {
    return !trees.is_in_view(block) && picks(&block, block.size());
  };
  tree::Relocation job{.should_move = picks_block, .position = tree_position_, .budget = budget_};
  tree::Draft& draft = drafts.open(entry->tree());
  const bool is_finished = draft.relocate(job);
  tree_position_ = job.position;

  tree::Version version = draft.version();
  const bool has_new_blocks =
      version.root != draft.base().root || version.index != draft.base().index;
  if (has_new_blocks) {
    trees.commit(draft);
    trees.expose();
    trees.take_credit();  // the next step frees them
  }
  drafts.clear();
  Tree& tree = Tree::of(version);
  const bool has_new_owner = tree.holders == 1 && picks(&tree, sizeof tree);
  if (has_new_owner) version.owner = &trees.move(tree);
  if (picks(entry, entry->block_bytes()) || has_new_blocks || has_new_owner) {
    Entry& copy = *entry->copy(store_.blocks_, &version, /*copies_large=*/false);
    Tree::of(version).newest = &copy;
    replace(table.root(), *entry, copy);
    if (has_new_blocks) on_tree_moved(table, *entry, copy);
  }
  return is_finished;
}

void Compaction::replace(Root& root, const Entry& old, Entry& copy) {
  RAM_CHECK(old.pins() == 0);
  RAM_CHECK(copy.cost() == old.cost());
  if (old.ends()) root.ends.replace(old.end_place(), copy, old.end()->at);
  if (old.has_field_ttls()) root.field_ends.replace(old.field_place(), copy, old.field_deadline());
  root.index.replace(old, copy);
  store_.retire(const_cast<Entry*>(&old));
}

bool Compaction::picks(const void* block, size_t bytes) {
  if (bytes > Slabs::kCoarseBytesMax) return false;
  if (moves_ != Moves::kAll && (kAddressSanitizer || !Slabs::is_closed(block))) return false;
  spend(kUnitsPerMove + bytes / kBytesMovedPerUnit);
  ++moved_;
  return true;
}

void Compaction::spend(size_t units) {
  budget_ -= std::min(budget_, units);
}

}  // namespace ram::store
