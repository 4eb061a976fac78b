#include "store/store.h"

#include <algorithm>
#include <limits>

#include "base/check.h"
#include "base/limits.h"
#include "base/prefetch.h"
#include "base/table_name.h"
#include "tree/deadlines.h"

namespace ram::store {

Store::Store(uint64_t hash_seed)
    : seed_(hash_seed), directory_(std::make_unique<TableDirectory>(hash_seed, blocks_, limbo_)) {}

void Store::set_hash_seed(uint64_t seed) {
  RAM_CHECK(numbers_ == 0);
  seed_ = seed;
  directory_ = std::make_unique<TableDirectory>(seed, blocks_, limbo_);
}

Store::~Store() {
  size_t budget = std::numeric_limits<size_t>::max();
  // Once give_up() has begun to drop the slabs, dismantle() no longer finds their blocks.
  RAM_CHECK(!(blocks_.is_dropped() ? give_up(budget) : dismantle(budget)));
}

// ---- writes ----

// Flattened for tests/cost, "apply a SET".
[[gnu::flatten]] const Entry& Store::put(Table& table, const Key& key, std::string_view value,
                                         Revision revision, uint8_t type,
                                         const std::optional<End>& end) {
  RAM_CHECK(value.size() <= std::numeric_limits<uint32_t>::max());
  const Entry& entry = add(table, key.hash, {key.bytes, value, revision, type, end});
  wrote(table, revision, limbo_bytes() < kPacedLimboBytes ? 1 : kWriteBudget);
  return entry;
}

const Entry& Store::put(Table& table, const Key& key, std::string_view value, Revision revision,
                        uint8_t type, const std::optional<End>& end, ElapsedMs field_deadline) {
  type |= Entry::kFieldTtls;
  const Entry& entry =
      add(table, key.hash, {key.bytes, value, revision, type, end}, field_deadline);
  wrote(table, revision);
  return entry;
}

[[gnu::flatten]] const Entry& Store::put(Table& table, const Key& key, tree::Draft& draft,
                                         Revision revision, uint8_t type,
                                         const std::optional<End>& end) {
  const tree::Version version = trees_.commit(draft);
  const std::optional<ElapsedMs> field_deadline = tree::earliest_deadline(version.root);
  if (field_deadline) type |= Entry::kFieldTtls;
  const Entry& entry =
      add(table, key.hash, {key.bytes, {}, revision, type, end, &version}, field_deadline);
  Tree& tree = Tree::of(version);
  for (FrozenView* view : views_) view->charge(tree, 0);  // if it was erased, it is back
  if (version.stale_members() > 0) queue_sweep(tree, draft.edits());

  const size_t credit = trees_.take_credit();
  wrote(table, revision);
  size_t budget = credit;
  let_go_of_views(budget);
  budget = credit;
  trees_.take_apart(budget);
  budget = credit;
  reclaim_some(budget, /*poll=*/credit > kPollEach * kWriteBudget);
  return entry;
}

void Store::abandon(tree::Draft& draft) {
  RAM_CHECK(draft.base().empty());
  if (draft.version().empty()) return;
  Tree& tree = Tree::of(trees_.commit(draft));
  ++tree.holders;
  Trees::let_go(tree);
}

const Entry& Store::add(Table& table, uint64_t hash, const Entry::Parts& parts,
                        std::optional<ElapsedMs> field_deadline) {
  RAM_CHECK(parts.key.size() <= kKeyBytesMax);
  RAM_CHECK(parts.tag <= Entry::kTypeMax || field_deadline);
  check_write(parts.revision);
  HashIndex& index = table.root().index;
  const auto [entry, old] = index.put(hash, parts);
  if (usage_.is_on()) [[unlikely]]
    usage_.on_write(table.name(), hash, old == nullptr);
  if (old == nullptr) ++entries_;
  if (entry->is_collection()) {
    ++table.root().collections;
    ++collections_;
  }
  if (parts.tree != nullptr) {
    Tree& tree = Tree::of(*parts.tree);
    tree.newest = entry;
    tree.table = &table;
    tree.root = &table.root();
  }
  if (field_deadline) entry->set_field_deadline(*field_deadline);
  if (entry->has_any_ttl() || (old != nullptr && old->has_any_ttl())) order(table, entry, old);
  if (old != nullptr) displaced(table, old, hash);
  return *entry;
}

[[gnu::flatten]] bool Store::erase(Table& table, Key key, Revision revision) {
  check_write(revision);
  Entry* old = table.root().index.erase(key, revision);
  if (old == nullptr) return false;
  --entries_;
  if (old->has_any_ttl()) order(table, nullptr, old);
  displaced(table, old, key.hash);
  wrote(table, revision);
  return true;
}

void Store::clear(Table& table, Revision revision) {
  check_write(revision);
  Root& old = table.root();
  if (old.index.size() == 0) return;
  entries_ -= old.index.size();
  collections_ -= old.collections;
  old.cleared_bytes = old.bytes() + kRootBytes;
  old.index.abandon();
  if (old.ends.size() > 0) ends_.remove(table.end_place());
  ending_ -= old.ends.size();
  if (!is_system_table(table.name())) ending_bytes_ -= old.ending_bytes;
  old.ends.abandon();
  if (old.field_ends.size() > 0) field_ends_.remove(table.field_place());
  old.field_ends.abandon();
  blocks_.uncount_live(kRootBytes);
  // release: publishes the root.
  table.root_.store(make_root(revision, &old), std::memory_order_release);
  for (FrozenView* view : views_) view->keep(table, old);
  if (old.pins == 0) retire(&old);
  wrote(table, revision);
}

void Store::check_write(Revision revision) const {
  RAM_CHECK(revision.value > published_.load(std::memory_order_relaxed));  // relaxed: we wrote it
}

void Store::wrote(Table& table, Revision revision, size_t budget) {
  table.count(revision);
  newest_ = std::max(newest_, revision);
  writing_ = true;
  if (!leaving_.empty()) let_go_of_views(budget);
  reclaim_some(budget, /*poll=*/++writes_ % kPollEach == 0);
}

void Store::publish(Revision revision, LogIndex applied) {
  RAM_CHECK(revision >= newest_);
  RAM_CHECK(revision.value >= published_.load(std::memory_order_relaxed));  // relaxed: we wrote it
  // relaxed, here: before the revision is published.
  for (Table* table : new_tables_) table->since_.store(revision.value, std::memory_order_relaxed);
  new_tables_.clear();
  newest_ = revision;
  trees_.expose();
  // release: with the revision, all that was written up to it.
  published_.store(revision.value, std::memory_order_release);
  // release, and after the revision: who sees the index reads at a revision that holds it.
  applied_.store(applied.value, std::memory_order_release);
  writing_ = false;
  idle_ = false;
  if (limbo_.wants_seal()) limbo_.seal();
}

// ---- what is not needed any more ----

void Store::displaced(Table& table, Entry* old, uint64_t hash) {
  if (old->is_collection()) {
    --table.root().collections;
    --collections_;
  }
  for (FrozenView* view : views_) view->keep(table, old, hash);
  if (old->is_tree()) displaced_tree(*old);
  if (old->pins() == 0) retire(old);
}

// If it was the newest version, the tree has left the newest state, unless it is being renamed.
[[gnu::noinline]] void Store::displaced_tree(const Entry& old) {
  Tree& tree = Tree::of(old.tree());
  if (tree.newest != &old) return;
  tree.newest = nullptr;
  for (FrozenView* view : views_) view->charge(tree, old.tree_cost());
}

void Store::retire(Entry* entry) {
  if (const size_t bytes = entry->slab_bytes(); bytes != 0) [[likely]] {
    return limbo_.retire(Retired(Retired::Kind::kEntry, entry, bytes), bytes);
  }
  // What others hold does not wait for this one.
  const LargeValue* const large = entry->large();
  // Its reference counts follow its bytes, and are needed when it is freed.
  if (large != nullptr) prefetch_for_write(large->bytes.view().end(), kPrefetchStride);
  const bool shares = large != nullptr && large->holders > 1;
  size_t shared = shares ? LargeValue::cost(large->bytes.size()) : 0;
  if (entry->is_tree() && Tree::of(entry->tree()).newest != nullptr) shared = entry->tree_cost();
  limbo_.retire(Retired(Retired::Kind::kEntry, entry), entry->cost() - shared);
}

void Store::retire(Root* root) {
  limbo_.retire(Retired(Retired::Kind::kRoot, root), root->cleared_bytes);
}

void Store::let_go(Entry* entry) {
  blocks_.uncount_outside(kSavedBytes);
  entry->unpin();
  if (entry->pins() == 0) retire(entry);
}

void Store::let_go(Root* root) {
  --root->pins;
  if (root->pins == 0 && root->cleared_bytes > 0) retire(root);
}

bool Store::reclaim_some(size_t& budget, bool poll) {
  bool ready = limbo_.ready(poll);
  for (; budget > 0 && ready; ready = limbo_.ready(/*poll=*/false)) {
    budget -= std::min(budget, reclaim(limbo_.next()));
  }
  return ready;
}

size_t Store::reclaim(Retired retired) {
  if (retired.kind() != Retired::Kind::kEntry || retired.more() == 0) return reclaim_other(retired);
  Entry::free_block(blocks_, retired.as<Entry>(), retired.more());
  return 1;
}

[[gnu::noinline]] size_t Store::reclaim_other(Retired retired) {
  switch (retired.kind()) {
    case Retired::Kind::kEntry:
      Entry::free(blocks_, retired.as<Entry>());
      return 1;
    case Retired::Kind::kTombstone:
      reinterpret_cast<HashIndex*>(retired.more())->forget(retired.as<Entry>());
      return 1;
    case Retired::Kind::kOverflow:
      blocks_.release_line(retired.as<void>());
      return 1;
    case Retired::Kind::kArray:
      blocks_.release_array(retired.as<void>(), retired.more());
      return 1;
    case Retired::Kind::kRoot:
      finished_.push_back(retired.as<Root>());
      return 1;
    case Retired::Kind::kTreeBlock:
      return trees_.free(*retired.as<tree::Block>());
    case Retired::Kind::kDropped:
      forget(*retired.as<Table>(), retired.more());
      return 1;
    case Retired::Kind::kForgotten:
      free(retired.as<Table>());
      return 1;
    case Retired::Kind::kNone:
      break;
  }
  RAM_CHECK(false);
  return 0;
}

[[gnu::noinline]] bool Store::let_go_of_views(size_t& budget) {
  for (; budget > 0 && !leaving_.empty(); --budget) {
    FrozenView::Kept& kept = leaving_.front();
    if (!kept.saved.empty()) {
      let_go(kept.take_saved().entry);
    } else if (!kept.blocks.empty()) {
      blocks_.uncount_outside(sizeof(DeadBlock));
      trees_.route(kept.blocks.back());
      kept.blocks.pop_back();
    } else if (!kept.trees.empty()) {
      Trees::let_go(*kept.trees.begin()->first);
      kept.trees.erase(kept.trees.begin());
    } else if (!kept.roots.empty()) {
      let_go(kept.roots.begin()->second);
      kept.roots.erase(kept.roots.begin());
    } else if (!kept.dropped.empty()) {
      retire(*kept.dropped.back());
      kept.dropped.pop_back();
    } else {
      leaving_.pop_front();
    }
  }
  return !leaving_.empty();
}

bool Store::finish_roots(size_t& budget) {
  while (budget > 0 && !finished_.empty()) {
    Root* root = finished_.front();
    if (root->dismantle(budget)) break;
    finished_.pop_front();
    delete root;
    blocks_.uncount_outside(kRootBytes);
  }
  return !finished_.empty();
}

void Store::seal_if_idle() {
  // One batch at a time, so that an idle loop does not ask for barriers in vain.
  if (idle_ && !writing_ && !limbo_.anything_sealed()) limbo_.seal();
}

bool Store::tick(size_t budget, Seals seals) {
  if (seals == Seals::kIfIdle) seal_if_idle();
  idle_ = true;
  const bool unswept = !unswept_.empty() && sweep(budget);
  const bool views = let_go_of_views(budget);
  const bool ready = reclaim_some(budget, /*poll=*/true);
  const bool roots = finish_roots(budget);
  const bool subtrees = trees_.take_apart(budget);
  const bool arrays = blocks_.give_back(budget);
  const bool sealable = limbo_.anything_unsealed() && !limbo_.anything_sealed() && !writing_;
  return views || ready || roots || subtrees || arrays || unswept || sealable;
}

bool Store::dismantle(size_t& budget) {
  usage_.release();
  RAM_CHECK(views_.empty());
  if (let_go_of_views(budget)) return true;
  for (; !unswept_.empty(); --budget) {
    if (budget == 0) return true;
    end_sweep();
  }
  if (trees_.take_apart(budget)) return true;  // some of that goes to limbo
  while (limbo_.size() > 0) {
    if (budget == 0) return true;
    budget -= std::min(budget, reclaim(limbo_.next_at_last()));
  }
  if (finish_roots(budget)) return true;
  for (; !tables_.empty(); tables_.erase(tables_.begin())) {
    Root& root = tables_.begin()->second->root();
    if (budget == 0 || root.dismantle(budget)) return true;
    delete &root;
    blocks_.uncount_outside(kTableBytes + kRootBytes);
  }
  if (trees_.take_apart(budget)) return true;
  directory_.reset();
  return blocks_.give_back(budget, Slabs::Keeps::kNone);
}

// dismantle() frees entries in the order of their hashes, so slabs of small ones become empty only
// near its end. That walk is needed only until it has found every block outside those slabs.
bool Store::give_up(size_t& budget) {
  if (blocks_.give_back(budget, Slabs::Keeps::kNone)) return true;
  if (blocks_.can_drop() && leaving_.empty() && unswept_.empty() && limbo_.size() == 0) {
    trees_.forget_subtrees();
    if (blocks_.drop(budget)) return true;
  }
  return dismantle(budget);
}

// ---- views ----

std::unique_ptr<FrozenView> Store::freeze() {
  RAM_CHECK(!writing_);
  if (views_.size() + leaving_.size() >= kViewsMax) return nullptr;
  std::unique_ptr<FrozenView> view(new FrozenView(*this));
  views_.push_back(view.get());
  return view;
}

void Store::close(FrozenView& view) {
  std::erase(views_, &view);
  leaving_.push_back(std::move(view.kept_));
}

void Store::check_invariants() const {
  size_t entries = 0;
  size_t collections = 0;
  size_t ending = 0;
  size_t ending_bytes = 0;
  size_t ending_tables = 0;
  size_t dropped = 0;
  for (const auto& [number, one] : tables_) {
    const Table& table = *one;
    RAM_CHECK(table.number_ == number);
    RAM_CHECK(table.drop_ == 0 || size(table) == 0);
    dropped += table.drop_ == 0 ? 0 : 1;
    RAM_CHECK(find_table(table.name()) == &table);
    RAM_CHECK(table.root().cleared_bytes == 0);
    table.root().index.check_invariants();
    entries += table.root().index.size();
    collections += table.root().collections;
    const ExpiryHeap<Entry>& ends = table.root().ends;
    ends.check_invariants();
    check_field_order(table);
    ending += ends.size();
    ending_tables += ends.size() > 0 ? 1 : 0;
    RAM_CHECK(ends.size() == 0 || table.is_expiry_paused() ||
              ends_.at(table.end_place()).at == ends.at(0).at);
    size_t bytes = 0;
    for (uint32_t place = 0; place < ends.size(); ++place) {
      const Entry* entry = ends.at(place).what;
      bytes += entry->bytes();
      RAM_CHECK(!entry->is_freed());
      RAM_CHECK(entry->end()->at == ends.at(place).at);
      RAM_CHECK(find(table, key(entry->key())) == entry);
    }
    RAM_CHECK(bytes == table.root().ending_bytes);
    if (!is_system_table(table.name())) ending_bytes += bytes;
  }
  RAM_CHECK(dropped == dropped_);
  RAM_CHECK(entries == entries_);
  RAM_CHECK(collections == collections_);
  RAM_CHECK(ending == ending_);
  RAM_CHECK(ending_bytes == ending_bytes_);
  RAM_CHECK(ending_tables == ends_.size());
  ends_.check_invariants();
  field_ends_.check_invariants();
  RAM_CHECK(blocks_.live() <= blocks_.bytes());
  RAM_CHECK(newest_ >= revision());
  for (const FrozenView* view : views_) RAM_CHECK(view->revision() <= revision());
  const bool nothing_waits = limbo_.size() == 0 && views_.empty() && leaving_.empty() &&
                             finished_.empty() && !trees_.has_subtrees() && unswept_.empty();
  RAM_CHECK(!nothing_waits || limbo_bytes() == blocks_.leaving_bytes());
}

}  // namespace ram::store
