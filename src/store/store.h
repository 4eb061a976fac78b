// All tables of a node, and the one revision that readers work at.
//
// One writer, the loop. A record is applied as puts, erases and clears above the last published
// revision, then published: readers see all of it or nothing. Readers work at the revision that was
// published when they began (Reading, store_slot.h), whatever the writer does meanwhile.
//
// What is displaced waits in limbo until no reader can need it, and is freed in pieces: a few with
// each write, the rest by tick().
//
// Loop thread only, but for key(), revision(), applied() and memory_bytes(), which are for any
// thread, and for what Reading does.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/cluster_time.h"
#include "base/function_ref.h"
#include "base/ids.h"
#include "base/level.h"
#include "base/served_slots.h"
#include "store/blocks.h"
#include "store/change_stamps.h"
#include "store/compaction.h"
#include "store/entry.h"
#include "store/expiry_heap.h"
#include "store/frozen_view.h"
#include "store/hash.h"
#include "store/key_usage.h"
#include "store/limbo.h"
#include "store/logged_users.h"
#include "store/table.h"
#include "store/table_directory.h"
#include "store/trees.h"

namespace ram::store {

enum class Seals : uint8_t { kIfIdle, kNothing };

class Store {
 public:
  // The order of a table's keys for scans follows from `hash_seed`, and how well they are spread:
  // it is to be unknown to strangers, and the same for all stores that a scan may go on in.
  explicit Store(uint64_t hash_seed);
  Store(const Store&) = delete;
  // All at once; StoreSlot gives up stores in pieces. Requires: no view, and no reader, is left.
  ~Store();

  uint64_t hash_seed() const { return seed_; }
  // Requires: there was no table yet, and there is no reader.
  void set_hash_seed(uint64_t seed);

  // Any thread. Borrows `bytes`.
  Key key(std::string_view bytes) const { return {bytes, hash_of(bytes, seed_)}; }

  // Null: there is none. A table is found here at once, by readers from the next publish on.
  Table* find_table(std::string_view name) const { return directory_->find(name); }
  // Finds or creates; never null. The caller limits the number of tables.
  Table* make_table(std::string_view name);
  // The table counts no more, until make_table() asks for it again; its memory comes back when
  // neither readers nor views can want it. Requires: it has no keys; nothing is written to it.
  void drop_table(Table& table);

  // The newest version, published or not. Valid until a later publish, tick or step of compaction;
  // its tree: trees.h.
  const Entry* find(const Table& table, const Key& key) const {
    return table.root().index.find_newest(key);
  }
  void prefetch(const Table& table, Key key) const { table.root().index.prefetch(key.hash); }
  // For HashIndex::prefetch_newest().
  void start_probe(const Table& table, uint64_t hash, HashIndex::Probe& probe) const {
    table.root().index.start_probe(hash, probe);
  }

  // As HashIndex::prepare_ordered_put().
  void prepare_ordered_put(Table& table, uint64_t hash, uint64_t size_max) {
    table.root().index.prepare_ordered_put(hash, size_max);
  }

  // Hands out the newest versions in the rest of one bucket, as HashIndex::walk() does.
  uint64_t walk(const Table& table, uint64_t position, FunctionRef<void(const Entry&)> each) const {
    return table.root().index.walk(position, each);
  }

  // Writes. Each has a revision above the published one; several may share it. A new store is
  // filled with the revisions that the state says, in any order, before its first publish. `value`
  // may lie in an entry; O(1) where it is the one that the key has, however large. `type` is at
  // most Entry::kTypeMax. `end` is only kept and put in order: nothing goes by itself. Returns the
  // newest version, as find() would.
  const Entry& put(Table& table, const Key& key, std::string_view value, Revision revision,
                   uint8_t type = 0, const std::optional<End>& end = std::nullopt);
  // The same for an inline hash whose first field expires at `field_deadline`.
  const Entry& put(Table& table, const Key& key, std::string_view value, Revision revision,
                   uint8_t type, const std::optional<End>& end, ElapsedMs field_deadline);
  // The same with a tree for a value; commits `draft`. Requires: the draft is not empty, and its
  // blocks are from tree_allocator(). If it was opened from another key's entry, the same record
  // erases, overwrites or clears that key, before or after this. No tick() since it was opened.
  const Entry& put(Table& table, const Key& key, tree::Draft& draft, Revision revision,
                   uint8_t type, const std::optional<End>& end = std::nullopt);
  // Discards a draft of a new tree in O(1); tick() frees its blocks.
  void abandon(tree::Draft& draft);
  tree::Allocator& tree_allocator() { return trees_; }
  bool erase(Table& table, Key key, Revision revision);  // false: no such key
  // O(1): readers at older revisions still see all, and tick() frees it. Nothing, if it is empty.
  void clear(Table& table, Revision revision);

  // Makes all that was written visible, at once; after each whole record. `revision` is not below
  // that of any write that had an effect; without one it may be the one published before.
  void publish(Revision revision, LogIndex applied);

  // As last published. Any thread. A reader that must see entry i asks applied() *before* it begins
  // to read.
  Revision revision() const { return Revision(published_.load(std::memory_order_acquire)); }
  LogIndex applied() const { return LogIndex(applied_.load(std::memory_order_acquire)); }

  // The cluster's, as the store's owner last set it; until then, kLevelServedMin. Any thread.
  // relaxed: once the store has readers it only rises, and a reader that sees an older one does
  // what is safe at both.
  Level level() const { return level_.load(std::memory_order_relaxed); }
  void set_level(Level level) { level_.store(level, std::memory_order_relaxed); }

  // As the store's owner last set them. Any thread. release and acquire: a reader that sees a wider
  // range also sees what was published before it.
  ServedSlots served_slots() const { return served_slots_.load(std::memory_order_acquire); }
  void set_served_slots(ServedSlots slots) {
    served_slots_.store(slots, std::memory_order_release);
  }

  // False: this stands in for a store that was dropped, and has only some system tables. It must
  // not be taken for an empty one. Any thread; it is set before there is a reader.
  bool has_data() const { return has_data_; }
  void set_has_no_data() { has_data_ = false; }

  // What the tables cannot tell; its owner's to keep.
  ChangeStamps& marks() { return marks_; }
  const ChangeStamps& marks() const { return marks_; }
  LoggedUsers& logged_users() { return logged_users_; }
  const LoggedUsers& logged_users() const { return logged_users_; }
  // For eviction. It is off until its owner turns it on.
  KeyUsage& usage() { return usage_; }
  const KeyUsage& usage() const { return usage_; }
  // For sampling: it has every key of `table` that has a TTL.
  const ExpiryHeap<Entry>& expiry_heap(const Table& table) const { return table.root().ends; }

  // Keys that exist, unpublished writes included.
  size_t size(const Table& table) const { return table.root().index.size(); }
  // How many of them have an end.
  size_t ending(const Table& table) const { return table.root().ends.size(); }
  size_t hashes_with_field_ttls(const Table& table) const { return table.root().field_ends.size(); }
  // The memory that its keys, its index and its headers take.
  size_t bytes(const Table& table) const { return kTableBytes + kRootBytes + table.root().bytes(); }
  size_t entries() const { return entries_; }
  // Those of them that are collections.
  size_t collections() const { return collections_; }
  size_t collections(const Table& table) const { return table.root().collections; }
  // Those of them that have an end.
  size_t ending() const { return ending_; }
  // That those of clients take.
  size_t ending_bytes() const { return ending_bytes_; }
  // Whether a key or a hash field has a TTL.
  bool has_deadlines() const { return ending_ > 0 || field_ends_.size() > 0; }
  // The earliest of their deadlines, or the largest time.
  ElapsedMs next_deadline() const;
  // Those that were not dropped.
  size_t table_count() const { return tables_.size() - dropped_; }
  // The same, in order of creation.
  void for_each_table(FunctionRef<void(const Table&)> each) const;

  // Hides the table's deadlines from due() and next_deadline(), or shows them again. O(log tables).
  void pause_expiry(Table& table, bool is_paused);

  enum class Whose : uint8_t { kAll, kClients };  // the second: of no system table

  // Hands out the keys that end at or before `until`, nearest first, at most `count`; returns how
  // many. Of the newest versions, published or not. `each` must not touch the store.
  // Cost: grows with what is handed out, whatever else is there.
  size_t due(ElapsedMs until, size_t count, FunctionRef<void(const Table&, const Entry&)> each,
             Whose whose = Whose::kAll) const;

  // Visits the hashes that have a field with a deadline before `time`, until `each` returns false.
  // The earliest comes first, and the others in any order. `each` must not touch the store.
  void for_each_due_hash(ElapsedMs time, FunctionRef<bool(const Table&, const Entry&)> each) const;

  // All that the store takes. Any thread.
  size_t memory_bytes() const { return blocks_.bytes(); }
  // Of that, what the newest state does not need: it waits for readers, views or tick().
  size_t limbo_bytes() const { return blocks_.bytes() - blocks_.live(); }
  // What memory_bytes() really takes, with the holes of slabs and the rounding of blocks. O(1).
  size_t held_bytes() const { return blocks_.held_bytes() + limbo_.size() * sizeof(Retired); }

  // A view as of the published revision, between records. O(1). Null: kViewsMax are open, or
  // closed and not yet let go.
  std::unique_ptr<FrozenView> freeze();

  // Bounded upkeep; call it between writes, also when idle. `budget` counts blocks freed and
  // buckets looked at, some 100 ns each. True: more to do at once. (While limbo_bytes() is not 0
  // there may be more to do once readers are gone.)
  bool tick(size_t budget, Seals seals = Seals::kIfIdle);
  // What waits in limbo, and is less than writes seal by themselves, can be freed from now on;
  // unless something was published since the last tick. Cost: a barrier of all cores.
  void seal_if_idle();

  Compaction& compaction() { return compaction_; }

  // O(entries).
  void check_invariants() const;

 private:
  friend class Compaction;
  friend class FrozenView;
  friend class Reading;
  friend class StoreSlot;
  friend struct StorePeer;  // of tests

  using Tables = std::map<size_t, std::unique_ptr<Table>>;  // by number
  // With what the map takes for it.
  static constexpr size_t kTableBytes =
      Blocks::cost(sizeof(Table)) + Blocks::cost(4 * sizeof(void*) + sizeof(Tables::value_type));
  static constexpr size_t kRootBytes = Blocks::cost(sizeof(Root));
  static constexpr size_t kSavedBytes = sizeof(FrozenView::Saved);
  static constexpr size_t kWriteBudget = 4;  // blocks freed with each write
  static constexpr size_t kPollEach = 16;    // writes between two looks at the readers
  // While less than this waits, a put frees only one block. The next put finds that in the cache.
  static constexpr size_t kPacedLimboBytes = size_t{256} << 10;
  // Freed with each new table: as much as one that was dropped leaves.
  static constexpr size_t kTableBudget = 32;

  // `entry` takes the place of `old` in the order of ends; either may be null.
  void order(Table& table, Entry* entry, const Entry* old);
  // The nearest end of the table may be another than before. `is_placed`: it had one.
  void order(Table& table, bool is_placed);
  // The same two for the deadlines of hash fields.
  void order_fields(Table& table, Entry* entry, const Entry* old);
  void order_fields(Table& table, bool is_placed);
  void check_field_order(const Table& table) const;
  // `field_deadline` is given exactly if the tag has kFieldTtls.
  const Entry& add(Table& table, uint64_t hash, const Entry::Parts& parts,
                   std::optional<ElapsedMs> field_deadline = std::nullopt);
  void check_write(Revision revision) const;
  void wrote(Table& table, Revision revision, size_t budget = kWriteBudget);
  Root* make_root(Revision since, const Root* older);
  void displaced(Table& table, Entry* old, uint64_t hash);
  void displaced_tree(const Entry& old);
  void retire(Entry* entry);
  void retire(Root* root);
  void retire(Table& table);
  void forget(Table& table, uint64_t drop);
  void free(Table* table);
  void let_go(Entry* entry);
  void let_go(Root* root);
  void close(FrozenView& view);
  // Returns the work that it was.
  size_t reclaim(Retired retired);
  size_t reclaim_other(Retired retired);
  // Frees what no reader holds; true: there is more.
  bool reclaim_some(size_t& budget, bool poll);
  bool let_go_of_views(size_t& budget);
  bool finish_roots(size_t& budget);
  void queue_sweep(Tree& tree, uint64_t edits);
  void end_sweep();  // of the first in the queue
  // True: more to do at once.
  bool sweep(size_t budget);
  void commit_sweep(Tree& tree, tree::Draft& draft);
  // Frees everything in pieces; true: more to do. Requires: no reader is left. Afterwards only
  // dismantle() and the destructor are to be called.
  bool dismantle(size_t& budget);
  // The same as dismantle(), but memory returns to the system from the first call on, if it can.
  bool give_up(size_t& budget);

  uint64_t seed_;
  // Written once per record, read by everyone.
  alignas(kNoSharing) std::atomic<uint64_t> published_{0};
  std::atomic<uint64_t> applied_{0};
  std::atomic<Level> level_{kLevelServedMin};
  bool has_data_ = true;
  std::atomic<ServedSlots> served_slots_{ServedSlots()};
  LoggedUsers logged_users_;
  alignas(kNoSharing) ChangeStamps marks_;

  // The loop's own.
  alignas(kNoSharing) Revision newest_;  // of any write
  bool writing_ = false;                 // there are writes that were not published
  bool idle_ = false;                    // nothing was published since the last tick
  uint64_t writes_ = 0;
  size_t entries_ = 0;
  size_t collections_ = 0;
  size_t ending_ = 0;
  size_t ending_bytes_ = 0;
  Blocks blocks_;
  Limbo limbo_{blocks_};
  Tables tables_;
  size_t numbers_ = 0;               // of tables, that were given
  size_t dropped_ = 0;               // of tables_
  uint64_t drops_ = 0;               // ever
  std::vector<Table*> new_tables_;   // that were not published
  ExpiryHeap<Table> ends_{blocks_};  // of tables with keys that end, by the nearest
  FieldExpiryHeap<Table> field_ends_{blocks_};
  std::unique_ptr<TableDirectory> directory_;
  std::vector<FrozenView*> views_;
  std::deque<FrozenView::Kept> leaving_;  // of views that were closed
  std::deque<Root*> finished_;            // cleared, and no reader is left
  Trees trees_{blocks_, limbo_, views_};
  std::deque<Tree*> unswept_;
  size_t sweep_credit_ = 0;
  KeyUsage usage_{blocks_};
  Compaction compaction_{*this};
};

}  // namespace ram::store
