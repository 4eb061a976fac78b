// The store as the machine writes it: tables by name, each with its share of the digest.
//
// What an entry has in the digest is taken out before the store is told, while it is there to be
// read. How many tables there are decides a reply (kTooManyTables), so which there are is part
// of the state and of the digest: those that have a key.
//
// It keeps the store's marks, too (store/change_stamps.h): of each table, and of the keys that go.
// And it keeps the key order of each ordered table (value/tables/ordered_tables.h).
//
// Nothing else may write to the store. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "base/level.h"
#include "machine/flush.h"
#include "store/same_bytes.h"
#include "store/store.h"
#include "tree/draft.h"

namespace ram::machine {

class Tables {
 public:
  struct Table {
    store::Table* stored;
    std::string name;
    uint64_t name_hash;  // seeds the digests of its entries
    uint64_t sum;        // of them
    uint64_t bytes;      // of its keys and values
    size_t place;        // in all()
    bool is_ordered = false;
    tree::Draft* order = nullptr;  // the edits of its key order, until commit_orders()
  };

  // `store` has no tables yet.
  explicit Tables(store::Store& store);

  // Null: there is none.
  Table* find(std::string_view name) {
    if (last_ == nullptr || name.size() != last_->name.size()) return find_other(name);
    // The number of a Redis database is mostly one digit.
    const bool is_last =
        name.size() == 1 ? name[0] == last_->name[0] : store::same_bytes(name, last_->name);
    return is_last ? last_ : find_other(name);
  }
  // Requires: there is none, and has_room() for it.
  Table& make(std::string_view name);
  // Whether the table is ram's own: a system table, or one with the positions of `ram load`.
  static bool is_internal(std::string_view name);
  // Whether `more` tables fit, of which `of_clients` are not internal. Only those count towards
  // kTablesMax if has_room_for_internal_tables(), and all together may then be twice as many.
  bool has_room(size_t more, size_t of_clients, Level level) const;

  store::Key key(std::string_view bytes) const { return store_.key(bytes); }
  // The newest version, published or not.
  const store::Entry* find(const Table& table, const store::Key& key) const {
    return store_.find(*table.stored, key);
  }
  size_t size(const Table& table) const { return store_.size(*table.stored); }

  // `old`: what find() says of `key` now.
  void put(Table& table, const store::Key& key, const store::Entry* old, std::string_view value,
           Revision revision, uint8_t type = 0, const std::optional<End>& end = std::nullopt);
  // The same for a tree, whose draft is committed.
  void put(Table& table, const store::Key& key, const store::Entry* old, tree::Draft& draft,
           Revision revision, uint8_t type, const std::optional<End>& end);
  // From a state, which brings its marks itself. There is no such key yet.
  void restore(Table& table, const store::Key& key, std::string_view value, Revision revision,
               uint8_t type, const std::optional<End>& end);
  void restore(Table& table, const store::Key& key, tree::Draft& draft, Revision revision,
               uint8_t type, const std::optional<End>& end);
  void erase(Table& table, const store::Key& key, const store::Entry& old, Revision revision);
  void clear(Table& table, Revision revision);
  // What clear() has done to the tables of clients, until the caller empties this list.
  std::vector<Flush>& flushes() { return flushes_; }
  const std::vector<Flush>& flushes() const { return flushes_; }

  // Ordered tables. One that has no keys is not among all(), and is still ordered.
  //
  // The entry with the order of its keys, for KeyOrder. Null: the table is not ordered.
  const store::Entry* key_order(std::string_view name) const;
  size_t ordered_count() const { return orders_ == nullptr ? 0 : size(*orders_); }
  // Requires: the table has no keys, unless this changes nothing. For the first ordered table there
  // is room for an internal table.
  void set_ordered(std::string_view name, bool is_ordered, Revision revision);
  // Writes the key orders that put() and erase() have changed. It follows a transaction's last put
  // or erase, and no clear(), set_ordered() or drop() comes between the first of those and this.
  void commit_orders(Revision revision) {
    if (!reordered_.empty()) commit_order_drafts(revision);
  }
  // After the last restore(). False: the key orders do not fit the tables.
  [[nodiscard]] bool restore_orders();

  // Import mode (value/tables/import_mode.h). A table without keys can be in it, too.
  bool has_imports() const { return imports_ != nullptr; }
  bool is_importing(std::string_view name) const;
  // Call it after the rows of import mode have changed, or were restored. O(tables).
  void pause_expiry_of_imports();

  // Requires: it has no keys. A table that a transaction has emptied is dropped at its end.
  void drop(Table& table);
  void drop_empty();

  // The last revision that changed `key`; if there is none, perhaps that of another that is gone.
  Revision changed(std::string_view table, const store::Key& key);
  // The last one that changed anything in `table`; perhaps that of another.
  Revision changed(std::string_view table) const;
  // One of store::Marks::kCount, or, as the number after the last, what stands for all.
  void restore_mark(size_t mark, Revision revision);
  // What there is may have changed, nobody knows when.
  void mark_all(Revision revision);
  // The key is absent, and counts as erased at `revision`.
  void mark_absent(std::string_view table, std::string_view key, Revision revision);
  // Of the marks; not part of digest().
  uint64_t marks_digest() const;

  // In the order in which they were made, until one is dropped.
  const std::vector<std::unique_ptr<Table>>& all() const { return tables_; }
  // Those that list the ephemeral keys of a node (value/tables/owned_rows.h).
  const std::vector<Table*>& owned() const { return owned_; }
  size_t count() const { return tables_.size(); }
  // Entries in all tables.
  uint64_t entries() const { return entries_; }
  // Whether there is a key in any that clients can name.
  bool clients_have_some() const;
  // Of their keys and values.
  uint64_t bytes() const { return bytes_; }
  uint64_t digest() const { return names_sum_ + entries_sum_; }

  store::Store& store() { return store_; }
  const store::Store& store() const { return store_; }

  // Frees everything but what the store has, as Sessions::dismantle(). Does not touch the store.
  bool dismantle(size_t& budget);

  void check_invariants() const;

 private:
  // Clients name tables: the hash is seeded. It is not noexcept, so the map stores each hash, and
  // erases by iterator without the name or the store.
  struct NameHash {
    const store::Store* store;
    size_t operator()(std::string_view name) const { return store->key(name).hash; }
  };

  Table* find_other(std::string_view name);
  // `value`: a string or a draft.
  template <class Value>
  void write(Table& table, const store::Key& key, const store::Entry* old, Value& value,
             Revision revision, uint8_t type, const std::optional<End>& end);
  void mark(uint64_t hash, Revision revision);
  void open_mark(size_t mark);
  // As mark(), but the open mark stays open.
  void mark_once(uint64_t hash, Revision revision);

  tree::Draft& order_draft(Table& table);
  void add_to_order(Table& table, std::string_view key);
  void erase_from_order(Table& table, std::string_view key);
  void clear_order(const Table& table, Revision revision);
  void commit_order_drafts(Revision revision);
  bool has_its_order(const Table& table) const;

  store::Store& store_;
  std::vector<std::unique_ptr<Table>> tables_;
  std::unordered_map<std::string_view, Table*, NameHash> by_name_;
  Table* last_ = nullptr;  // found: most calls ask for the same again
  Table* before_last_ = nullptr;
  Table* orders_ = nullptr;  // value::kKeyOrdersTable; null: no table is ordered
  std::vector<Table*> owned_;
  Table* imports_ = nullptr;  // value::kImportsTable
  tree::Drafts drafts_;
  std::vector<Table*> reordered_;  // those that have a draft
  std::vector<Flush> flushes_;
  size_t internal_count_ = 0;
  uint64_t entries_ = 0;
  uint64_t bytes_ = 0;
  uint64_t names_sum_ = 0;
  uint64_t entries_sum_ = 0;
  // Most writes set the same mark as the one before. So the last one set is left out of the sum.
  size_t open_mark_ = 0;
  uint64_t marks_sum_ = 0;
};

}  // namespace ram::machine
