// Everything as of one revision: lookups in any tables of a store see one state.
//
// Takes no lock, waits for nothing, registers nothing, allocates nothing (but for the first of a
// thread), and writes no memory that other readers need. While it lives, what writers displace is
// kept: keep it short.
//
// Any thread; to be used and destroyed in the thread that made it. Readings may nest and overlap: a
// later one has a later revision.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/function_ref.h"
#include "base/ids.h"
#include "store/entry.h"
#include "store/epoch.h"
#include "store/hash.h"
#include "store/store.h"
#include "store/store_slot.h"
#include "store/table.h"

namespace ram::store {

class Reading {
 public:
  explicit Reading(const StoreSlot& slot)
      : epoch_(epochs.enter()),
        // acquire: pairs with the release of replace(). Within the epoch: it will not be given up.
        store_(*slot.current_.load(std::memory_order_acquire)),
        // acquire: pairs with publish(); every write up to it is visible. Within the epoch: what
        // was sealed before has nothing that this revision needs.
        revision_(store_.revision()) {}
  Reading(const Reading&) = delete;
  ~Reading() { epochs.exit(epoch_); }

  // For a reading that stays while its thread begins others: they no longer share its epoch, and so
  // do not prolong it. O(1).
  void keep_long() const { EpochDomain::set_apart(epoch_); }

  const Store& store() const { return store_; }
  // Whether readers that begin now read the same store.
  bool is_current(const StoreSlot& slot) const {
    // acquire: what was noted by the hashes of another store was noted after that came.
    return slot.current_.load(std::memory_order_acquire) == &store_;
  }
  Revision revision() const { return revision_; }

  // Null: there is none at this revision.
  [[gnu::always_inline]] const Table* table(std::string_view name) const {
    const Table* table = store_.find_table(name);
    return table != nullptr && table->exists_at(revision_) ? table : nullptr;
  }

  // All that there are at this revision, some without keys among them, in no order.
  void tables(FunctionRef<void(const Table&)> each) const {
    store_.directory_->for_each([&](const Table& table) {
      if (table.exists_at(revision_)) each(table);
    });
  }

  // Null: absent. Valid while this lives.
  const Entry* find(const Table& table, const Key& key) const {
    return table.index_at(revision_).find(key, revision_);
  }
  // Have the memory fetched that find() will look at: where the key is, and some time later that.
  void prefetch(const Table& table, Key key) const { table.index_at(revision_).prefetch(key.hash); }
  void prefetch_entry(const Table& table, Key key) const {
    table.index_at(revision_).prefetch_entries(key.hash);
    if (store_.usage().is_on()) [[unlikely]]
      store_.usage().prefetch(table.name(), key.hash);
  }

  // How many keys there are; nothing: the table has been changed since, and scan() finds out.
  std::optional<size_t> size(const Table& table) const { return table.size_at(revision_); }

  // Hands out about `count` entries from `cursor` on (0: from the start), and returns the cursor to
  // go on from; 0: that was all. Bounded even if there are few entries among many that were erased.
  //
  // What exists throughout a sequence of scans, in whatever Readings, is handed out at least once,
  // whatever the writer does meanwhile, and in whatever stores that have the same hash seed.
  //
  // A cursor is a position with its bits reversed, and so smaller than the number of buckets (or
  // the next power of two): it passes through whoever keeps it as a signed or a shorter number.
  uint64_t scan(const Table& table, uint64_t cursor, size_t count,
                FunctionRef<void(const Entry&)> each) const {
    return reversed(table.index_at(revision_).scan(reversed(cursor), count, revision_, each));
  }

  // As HashIndex::sample().
  const Entry* sample(const Table& table, uint64_t chance) const {
    return table.index_at(revision_).sample(chance, revision_);
  }

 private:
  EpochDomain::Slot& epoch_;
  const Store& store_;
  const Revision revision_;
};

}  // namespace ram::store
