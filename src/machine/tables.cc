#include "machine/tables.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "base/load_table.h"
#include "base/random.h"
#include "base/table_name.h"
#include "machine/digest.h"
#include "tree/draft.h"
#include "value/collections/hash_fields.h"
#include "value/collections/inline_collection.h"
#include "value/collections/views.h"
#include "value/tables/import_mode.h"
#include "value/tables/ordered_tables.h"
#include "value/tables/owned_rows.h"

namespace ram::machine {
namespace {

[[gnu::noinline]] uint64_t share_of_tree(uint64_t key_digest, const store::Entry& entry,
                                         const tree::Version& tree) {
  return tree_digest(key_digest, entry.revision(), entry.type(), tree.count(), tree.digest(),
                     entry.end());
}

[[gnu::noinline]] void put_hash_with_ttls(store::Store& store, store::Table& table,
                                          const store::Key& key, std::string_view value,
                                          Revision revision, uint8_t type,
                                          const std::optional<End>& end) {
  if (const auto deadline = value::earliest_field_deadline(value::Views::of(Kind::kHash, value))) {
    store.put(table, key, value, revision, type, end, *deadline);
  } else {
    store.put(table, key, value, revision, type, end);
  }
}

// These return the share of the digest that the new entry has.
uint64_t put_and_hash(store::Store& store, store::Table& table, const store::Key& key,
                      uint64_t key_digest, std::string_view value, Revision revision, uint8_t type,
                      const std::optional<End>& end) {
  if (value.size() < kLargeValueBytes) {
    // Before the put: XXH3 waits until all earlier stores have reached the cache.
    const uint64_t share = entry_digest(key_digest, revision, type, value, end);
    if (type == static_cast<uint8_t>(Kind::kHash) && value::may_have_field_ttls(value))
        [[unlikely]] {
      put_hash_with_ttls(store, table, key, value, revision, type, end);
    } else {
      store.put(table, key, value, revision, type, end);
    }
    return share;
  }
  const store::Entry& entry = store.put(table, key, value, revision, type, end);
  store::LargeValue& large = *entry.large();
  large.share = entry_digest(key_digest, revision, type, value, end, &large.hash);
  return large.share;
}
uint64_t put_and_hash(store::Store& store, store::Table& table, const store::Key& key,
                      uint64_t key_digest, tree::Draft& draft, Revision revision, uint8_t type,
                      const std::optional<End>& end) {
  const store::Entry& entry = store.put(table, key, draft, revision, type, end);
  return share_of_tree(key_digest, entry, draft.version());
}

// The same share again.
uint64_t share_of(uint64_t key_digest, const store::Entry& entry) {
  if (entry.is_tree()) return share_of_tree(key_digest, entry, entry.tree());
  if (const store::LargeValue* const large = entry.large()) return large->share;
  return entry_digest(key_digest, entry.revision(), entry.type(), entry.value(), entry.end());
}

[[gnu::always_inline]] inline uint64_t bytes_of(const store::Entry& entry) {
  return entry.key().size() + (entry.is_tree() ? entry.tree().bytes() : entry.value().size());
}

uint64_t bytes_of(std::string_view value) {
  return value.size();
}
uint64_t bytes_of(const tree::Draft& value) {
  return value.version().bytes();
}

uint64_t mark_digest(size_t mark, Revision revision) {
  return revision ? mix64(mix64(kMarksSeed ^ mark) ^ revision.value) : 0;
}

}  // namespace

Tables::Tables(store::Store& store)
    : store_(store), by_name_(0, NameHash{&store}), drafts_(store.tree_allocator()) {
  RAM_CHECK(store.table_count() == 0);
}

[[gnu::noinline]] Tables::Table* Tables::find_other(std::string_view name) {
  if (before_last_ != nullptr && store::same_bytes(name, before_last_->name)) {
    std::swap(last_, before_last_);
    return last_;
  }
  const auto found = by_name_.find(name);
  if (found == by_name_.end()) return nullptr;
  before_last_ = std::exchange(last_, found->second);
  return last_;
}

[[gnu::noinline]] Tables::Table& Tables::make(std::string_view name) {
  store::Table* const stored = store_.make_table(name);
  const uint64_t name_hash = digest_of(name, kTableSeed);
  tables_.push_back(
      std::make_unique<Table>(Table{stored, std::string(name), name_hash, 0, 0, tables_.size()}));
  Table& table = *tables_.back();
  const bool is_new = by_name_.emplace(table.name, &table).second;
  RAM_CHECK(is_new);
  names_sum_ += name_hash;
  if (is_internal(name)) ++internal_count_;
  table.is_ordered = key_order(name) != nullptr;
  if (name == value::kKeyOrdersTable) orders_ = &table;
  if (value::is_owned_table(name)) owned_.push_back(&table);
  if (name == value::kImportsTable) imports_ = &table;
  store_.pause_expiry(*stored, is_importing(name));
  return table;
}

bool Tables::is_internal(std::string_view name) {
  return is_system_table(name) || name == kLoadTable || name == kFollowTable;
}

bool Tables::has_room(size_t more, size_t of_clients, Level level) const {
  if (!has_room_for_internal_tables(level)) return count() + more <= kTablesMax;
  return count() - internal_count_ + of_clients <= kTablesMax && count() + more <= 2 * kTablesMax;
}

template <class Value>
[[gnu::always_inline]] inline void Tables::write(Table& table, const store::Key& key,
                                                 const store::Entry* old, Value& value,
                                                 Revision revision, uint8_t type,
                                                 const std::optional<End>& end) {
  const uint64_t key_digest = digest_of(key.bytes, table.name_hash);
  const uint64_t gone = old == nullptr ? 0 : share_of(key_digest, *old);
  const uint64_t less = old == nullptr ? 0 : bytes_of(*old);
  if (old == nullptr) ++entries_;
  const uint64_t change =
      put_and_hash(store_, *table.stored, key, key_digest, value, revision, type, end) - gone;
  const uint64_t more = key.bytes.size() + bytes_of(value) - less;
  table.sum += change;
  entries_sum_ += change;
  table.bytes += more;
  bytes_ += more;
}

[[gnu::noinline, gnu::flatten]] void Tables::put(Table& table, const store::Key& key,
                                                 const store::Entry* old, std::string_view value,
                                                 Revision revision, uint8_t type,
                                                 const std::optional<End>& end) {
  mark(table.name_hash, revision);
  if (table.is_ordered && old == nullptr) add_to_order(table, key.bytes);
  write(table, key, old, value, revision, type, end);
}

[[gnu::noinline, gnu::flatten]] void Tables::put(Table& table, const store::Key& key,
                                                 const store::Entry* old, tree::Draft& draft,
                                                 Revision revision, uint8_t type,
                                                 const std::optional<End>& end) {
  mark(table.name_hash, revision);
  if (table.is_ordered && old == nullptr) add_to_order(table, key.bytes);
  write(table, key, old, draft, revision, type, end);
}

void Tables::restore(Table& table, const store::Key& key, std::string_view value, Revision revision,
                     uint8_t type, const std::optional<End>& end) {
  write(table, key, nullptr, value, revision, type, end);
}

void Tables::restore(Table& table, const store::Key& key, tree::Draft& draft, Revision revision,
                     uint8_t type, const std::optional<End>& end) {
  write(table, key, nullptr, draft, revision, type, end);
}

[[gnu::noinline, gnu::flatten]] void Tables::erase(Table& table, const store::Key& key,
                                                   const store::Entry& old, Revision revision) {
  const uint64_t key_digest = mark_hash(table.name_hash, key.bytes);  // they are the same
  store_.marks().prefetch(key_digest);
  const uint64_t gone = share_of(key_digest, old);
  table.sum -= gone;
  entries_sum_ -= gone;
  table.bytes -= bytes_of(old);
  bytes_ -= bytes_of(old);
  --entries_;
  mark(table.name_hash, revision);
  if (table.is_ordered) erase_from_order(table, key.bytes);
  const bool erased = store_.erase(*table.stored, key, revision);
  RAM_CHECK(erased);
  mark_once(key_digest, revision);
}

void Tables::clear(Table& table, Revision revision) {
  if (!is_internal(table.name)) {
    if (flushes_.empty() || flushes_.back().revision != revision) {
      flushes_.push_back({.revision = revision, .table = table.name});
    }
    ++flushes_.back().tables;
    flushes_.back().keys += size(table);
  }
  entries_sum_ -= table.sum;
  table.sum = 0;
  bytes_ -= table.bytes;
  table.bytes = 0;
  entries_ -= size(table);
  // Nobody can name the keys that go.
  if (store_.marks().all() != revision) mark_all(revision);
  store_.clear(*table.stored, revision);
  if (table.is_ordered) clear_order(table, revision);
}

// ---- marks ----

void Tables::mark(uint64_t hash, Revision revision) {
  const size_t mark = hash % store::ChangeStamps::kCount;
  if (mark != open_mark_) open_mark(mark);
  store_.marks().set(mark, revision);
}

[[gnu::noinline]] void Tables::open_mark(size_t mark) {
  const store::ChangeStamps& marks = store_.marks();
  marks_sum_ += mark_digest(open_mark_, marks.own(open_mark_)) - mark_digest(mark, marks.own(mark));
  open_mark_ = mark;
}

void Tables::mark_once(uint64_t hash, Revision revision) {
  const size_t mark = hash % store::ChangeStamps::kCount;
  if (mark != open_mark_) {
    marks_sum_ += mark_digest(mark, revision) - mark_digest(mark, store_.marks().own(mark));
  }
  store_.marks().set(mark, revision);
}

void Tables::restore_mark(size_t mark, Revision revision) {
  mark < store::ChangeStamps::kCount ? this->mark(mark, revision) : mark_all(revision);
}

void Tables::mark_all(Revision revision) {
  store_.marks().set_all(revision);
  marks_sum_ = 0;
}

uint64_t Tables::marks_digest() const {
  const store::ChangeStamps& marks = store_.marks();
  return marks_sum_ + mark_digest(open_mark_, marks.own(open_mark_)) +
         mark_digest(store::ChangeStamps::kCount, marks.all());
}

void Tables::mark_absent(std::string_view table, std::string_view key, Revision revision) {
  mark(mark_hash(digest_of(table, kTableSeed), key), revision);
}

Revision Tables::changed(std::string_view table, const store::Key& key) {
  const Table* const found = find(table);
  const store::Entry* const entry = found == nullptr ? nullptr : find(*found, key);
  if (entry != nullptr) return entry->revision();
  const uint64_t name_hash = found != nullptr ? found->name_hash : digest_of(table, kTableSeed);
  return store_.marks().at(mark_hash(name_hash, key.bytes));
}

Revision Tables::changed(std::string_view table) const {
  return store_.marks().at(digest_of(table, kTableSeed));
}

// ---- tables that go ----

[[gnu::noinline]] void Tables::drop(Table& table) {
  RAM_CHECK(size(table) == 0);
  names_sum_ -= table.name_hash;
  if (is_internal(table.name)) --internal_count_;
  by_name_.erase(table.name);
  last_ = before_last_ = nullptr;
  if (&table == orders_) orders_ = nullptr;
  std::erase(owned_, &table);
  if (&table == imports_) imports_ = nullptr;
  store_.drop_table(*table.stored);
  const size_t place = table.place;
  std::swap(tables_[place], tables_.back());
  tables_[place]->place = place;
  tables_.pop_back();
}

void Tables::drop_empty() {
  // From the end: what takes the place of one that goes was looked at.
  for (size_t place = tables_.size(); place > 0; --place) {
    if (size(*tables_[place - 1]) == 0) drop(*tables_[place - 1]);
  }
}

[[gnu::noinline]] bool Tables::clients_have_some() const {
  return std::ranges::any_of(tables_, [this](const std::unique_ptr<Table>& table) {
    return !is_system_table(table->name) && size(*table) > 0;
  });
}

bool Tables::dismantle(size_t& budget) {
  for (; !tables_.empty(); --budget) {
    if (budget == 0) return true;
    by_name_.erase(by_name_.begin());
    tables_.pop_back();
  }
  return false;
}

void Tables::check_invariants() const {
  uint64_t entries = 0;
  uint64_t bytes = 0;
  uint64_t entries_sum = 0;
  uint64_t names_sum = 0;
  size_t internal_count = 0;
  for (const auto& table : tables_) {
    entries += size(*table);
    bytes += table->bytes;
    entries_sum += table->sum;
    names_sum += table->name_hash;
    if (is_internal(table->name)) ++internal_count;
    RAM_CHECK(size(*table) != 0);
    RAM_CHECK(tables_[table->place] == table);
    RAM_CHECK(has_its_order(*table));
  }
  RAM_CHECK(entries == entries_);
  RAM_CHECK(bytes == bytes_);
  RAM_CHECK(entries_sum == entries_sum_);
  RAM_CHECK(names_sum == names_sum_);
  RAM_CHECK(internal_count == internal_count_);
  RAM_CHECK(has_room(0, 0, store_.level()));
}

}  // namespace ram::machine
