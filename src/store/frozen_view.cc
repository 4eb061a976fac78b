#include "store/frozen_view.h"

#include <algorithm>
#include <utility>

#include "store/store.h"

namespace ram::store {

FrozenView::FrozenView(Store& store)
    : store_(store), revision_(store.revision()), birth_(store.trees_.next_birth()) {
  kept_.tables = store.numbers_;
  kept_.drops = store.drops_;
}

FrozenView::Saved FrozenView::Kept::take_saved() {
  std::deque<Saved>& first = saved.begin()->second;
  const Saved taken = first.back();
  first.pop_back();
  if (first.empty()) saved.erase(saved.begin());
  return taken;
}

FrozenView::~FrozenView() {
  store_.close(*this);
}

bool FrozenView::needs(const Table& table) const {
  return table.number_ < kept_.tables && (table.drop_ == 0 || table.drop_ > kept_.drops);
}

const Table* FrozenView::table_from(size_t number) const {
  auto next = store_.tables_.lower_bound(number);
  while (next != store_.tables_.end() && next->first < kept_.tables && !needs(*next->second))
    ++next;
  return next == store_.tables_.end() || next->first >= kept_.tables ? nullptr : next->second.get();
}

void FrozenView::choose(std::vector<const Table*> tables) {
  RAM_CHECK(kept_.bytes == 0 && kept_.past == 0 && current_ == nullptr);
  for (const Table* const table : tables) places_.emplace(table->number_, places_.size());
  RAM_CHECK(places_.size() == tables.size());
  chosen_ = std::move(tables);
}

size_t FrozenView::place_of(const Table& table) const {
  if (!chosen_) return std::min(table.number_, places());
  const auto found = places_.find(table.number_);
  return found == places_.end() ? places() : found->second;
}

bool FrozenView::next(size_t count, FunctionRef<void(const Table&, const Entry&)> each) {
  // Entries, and buckets at a quarter: empty ones are not free either.
  size_t quarters = 4 * count;
  const auto spend = [&](size_t cost) { quarters -= std::min(quarters, cost); };
  for (; quarters > 0 && !kept_.saved.empty() && kept_.saved.begin()->first <= kept_.past;
       spend(4)) {
    const Saved saved = kept_.take_saved();
    kept_.bytes -= saved.entry->cost() - saved.entry->tree_cost();
    each(*saved.table, *saved.entry);
    if (saved.entry->is_tree()) release(saved.entry->tree());
    store_.let_go(saved.entry);
  }
  while (quarters > 0 && kept_.past < places()) {
    if (current_ == nullptr) {
      current_ = chosen_ ? (*chosen_)[kept_.past] : table_from(kept_.past);
      kept_.past = current_ == nullptr ? places() : place_of(*current_);
      continue;
    }
    const Table& current = *current_;
    const auto cleared = kept_.roots.find(kept_.past);
    const Root& root = cleared == kept_.roots.end() ? current.root() : *cleared->second;
    position_ = root.index.walk(position_, [&](const Entry& entry) {
      if (entry.revision() > revision_ || entry.is_tombstone()) return;
      each(current, entry);
      spend(4);
    });
    spend(1);
    if (position_ != 0) continue;
    current_ = nullptr;
    ++kept_.past;
    if (cleared != kept_.roots.end()) {
      kept_.bytes -= root.cleared_bytes;
      store_.let_go(cleared->second);
      kept_.roots.erase(cleared);
    }
    if (!kept_.saved.empty()) break;  // some may be due now
  }
  return kept_.past < places() || !kept_.saved.empty();
}

[[gnu::noinline]] void FrozenView::keep(const Table& table, Entry* entry, uint64_t hash) {
  // A version that old is in the root that we hold: no later one had it.
  if (entry->revision() > revision_) return;
  const size_t place = place_of(table);
  if (place < kept_.past || place == places()) return;
  if (place == kept_.past && reversed(hash) < position_) return;
  entry->pin();
  kept_.saved[chosen_ ? place : 0].push_back({entry, &table});
  kept_.bytes += entry->cost() - entry->tree_cost();
  if (entry->is_tree()) hold(*entry);
  store_.blocks_.count_outside(Store::kSavedBytes);
}

void FrozenView::keep(const Table& table, Root& root) {
  const size_t place = place_of(table);
  if (place < kept_.past || place == places()) return;
  // Cleared again: what it held then is of later revisions.
  if (!kept_.roots.emplace(place, &root).second) return;
  ++root.pins;
  kept_.bytes += root.cleared_bytes;
}

// ---- trees ----

void FrozenView::keep(const DeadBlock& dead) {
  kept_.blocks.push_back(dead);
  kept_.bytes += dead.block->size();
  store_.blocks_.count_outside(sizeof(DeadBlock));
}

tree::Version FrozenView::hold(const Entry& entry) {
  tree::Version version = entry.tree();
  version.index = nullptr;
  Tree& tree = Tree::of(version);
  if (kept_.trees[&tree].uses++ == 0) ++tree.holders;
  return version;
}

void FrozenView::release(const tree::Version& held) {
  Tree& tree = Tree::of(held);
  const auto found = kept_.trees.find(&tree);
  RAM_CHECK(found != kept_.trees.end());
  if (--found->second.uses > 0) return;
  kept_.bytes -= found->second.bytes;
  kept_.trees.erase(found);
  Trees::let_go(tree);
}

void FrozenView::charge(Tree& tree, size_t bytes) {
  const auto found = kept_.trees.find(&tree);
  if (found == kept_.trees.end()) return;
  kept_.bytes -= std::exchange(found->second.bytes, bytes);
  kept_.bytes += bytes;
}

}  // namespace ram::store
