// The sweep of sorted sets whose member index has members that a large cut removed (tree/draft.h).
//
// A sweep changes no revision and no digest. It swaps the index of the newest entry while readers
// use it: both indexes give the same answers, and the old one's blocks go through limbo.
#include <algorithm>
#include <utility>

#include "base/table_name.h"
#include "store/store.h"

namespace ram::store {
namespace {

// A sweep reads the whole index. For fewer stale members than this share, it takes only the
// budget of a tick, and asks for no further tick.
constexpr uint64_t kUrgentFromOneIn = 256;
// Otherwise a step is worth the path that it copies, and grows with the edits since the last one:
// each member that is added may have to be swept later.
constexpr size_t kUrgentSweepBudget = 1024;
constexpr size_t kSweepBudgetPerEdit = 16;
constexpr size_t kSweepBudgetMax = 32'768;

bool is_swept(const Tree& tree) {
  return tree.newest == nullptr || tree.root->cleared_bytes > 0 ||
         tree.newest->tree().stale_members() == 0;
}

bool is_urgent(const Tree* tree) {
  if (is_swept(*tree)) return true;  // the queue holds it
  const tree::Version version = tree->newest->tree();
  return version.stale_members() * kUrgentFromOneIn >= version.count();
}

}  // namespace

void Store::queue_sweep(Tree& tree, uint64_t edits) {
  sweep_credit_ = std::min<uint64_t>(sweep_credit_ + kSweepBudgetPerEdit * edits, kSweepBudgetMax);
  if (std::exchange(tree.is_queued, true)) return;
  ++tree.holders;
  unswept_.push_back(&tree);
}

void Store::end_sweep() {
  Tree& tree = *unswept_.front();
  unswept_.pop_front();
  tree.is_queued = false;
  Trees::let_go(tree);
}

bool Store::sweep(size_t budget) {
  for (; budget > 0 && !unswept_.empty() && is_swept(*unswept_.front()); --budget) end_sweep();
  if (unswept_.empty() || writing_) return false;
  if (budget == 0) return true;

  Tree& tree = *unswept_.front();
  unswept_.pop_front();
  unswept_.push_back(&tree);
  tree::Drafts drafts(trees_);
  tree::Draft& draft = drafts.open(tree.newest->tree());
  if (is_urgent(&tree)) budget = kUrgentSweepBudget + std::exchange(sweep_credit_, 0);
  tree.sweep_position = draft.sweep(tree.sweep_position, budget);
  if (draft.edits() > 0) commit_sweep(tree, draft);
  // Only large trees can be non-urgent, so there are few of them and this scan is short.
  return std::ranges::any_of(unswept_, is_urgent);
}

void Store::commit_sweep(Tree& tree, tree::Draft& draft) {
  Entry& entry = *tree.newest;
  const size_t before = entry.cost();
  entry.set_index(trees_.commit(draft));
  trees_.expose();
  tree.root->index.resized(before, entry.cost());
  if (entry.ends()) {
    // Modulo 2^64.
    tree.root->ending_bytes += entry.cost() - before;
    if (!is_system_table(tree.table->name())) ending_bytes_ += entry.cost() - before;
  }
  if (limbo_.wants_seal()) limbo_.seal();
  size_t freed = trees_.take_credit();
  reclaim_some(freed, /*poll=*/true);
}

}  // namespace ram::store
