#include "node/memory/growth.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/load_table.h"
#include "base/table_name.h"
#include "machine/dry_run.h"
#include "value/collections/editor.h"
#include "value/operation_table.h"
#include "value/tables/function_tables.h"
#include "value/tables/once_table.h"
#include "value/tables/ordered_tables.h"
#include "value/tables/staged_table.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

using value::Resize;

// The longest decimal number of 64 bits.
constexpr int64_t kNumberBytes = 20;

// What the elements in an operation's arguments take besides their bytes, at most. A sorted set
// keeps its short members twice. A computed value has no bytes in the log.
int64_t overhead_of(const value::Operation& operation) {
  constexpr int64_t kArgumentOverheadBytes = 24;
  const value::OperationRow& row = value::row_of(operation.kind);
  if (operation.count == 0) {
    const value::GrowthRule& growth = row.forecast.growth;
    return growth.resize == Resize::kComputes ? static_cast<int64_t>(growth.size(operation)) : 0;
  }
  const bool has_index = row.arguments.parts == value::parts_of_element(Kind::kSortedSet);
  return operation.count * kArgumentOverheadBytes + (has_index ? std::ssize(operation.value) : 0);
}

// Members that wait for a sweep no longer count as data.
uint64_t live_bytes_of(const tree::Version& tree) {
  return tree.memory_bytes() - tree.stale_bytes();
}

// The sizes of the values that a transaction leaves, on top of the store.
class SizeOverlay {
 public:
  explicit SizeOverlay(const store::Store& store) : store_(store) {}

  // Conditions on change stamps and ranges count as true.
  bool holds(const value::Condition& condition) {
    const value::ConditionRow& row = value::row_of(condition.kind);
    if (row.about != value::About::kEntry) return true;
    return row.holds(revision_of(use_of(condition.table), condition.key), condition);
  }

  // Returns false if the operation is a condition of its step, and does not hold.
  bool apply(const value::Operation& operation);
  void set(std::string_view table, std::string_view key, const value::Cell& cell) {
    const auto bytes =
        static_cast<int64_t>(cell.is_tree() ? live_bytes_of(cell.tree()) : cell.value_bytes());
    TableUse& use = use_of(table);
    resize(use, key, size_of(use, key), cell.exists() ? Size(Value{.bytes = bytes}) : std::nullopt);
  }
  Growth total() const;

 private:
  struct Value {
    int64_t bytes = 0;  // of memory
    int64_t slack = 0;  // the part of that by which a paged string exceeds its length
  };
  using Size = std::optional<Value>;  // nothing if the key is absent
  struct TableUse {
    const store::Table* stored = nullptr;  // null if it does not exist, or was cleared
    bool is_ordered = false;               // its keys are stored twice
    std::map<std::string_view, Size> written;
    // Changes so far.
    int64_t keys = 0;
    int64_t name_bytes = 0;
    int64_t value_bytes = 0;
  };

  TableUse& use_of(std::string_view table) {
    const auto [use, is_new] = tables_.try_emplace(table);
    if (is_new) {
      use->second.stored = store_.find_table(table);
      use->second.is_ordered = is_ordered(table);
    }
    return use->second;
  }
  bool is_ordered(std::string_view table) const {
    const store::Table* const orders = store_.find_table(value::kKeyOrdersTable);
    return orders != nullptr && store_.find(*orders, store_.key(table)) != nullptr;
  }
  const store::Entry* stored(const TableUse& use, std::string_view key) const {
    return use.stored == nullptr ? nullptr : store_.find(*use.stored, store_.key(key));
  }
  Revision revision_of(const TableUse& use, std::string_view key) const {
    const store::Entry* const entry = use.written.contains(key) ? nullptr : stored(use, key);
    return entry == nullptr ? Revision() : entry->revision();
  }
  Size size_of(const TableUse& use, std::string_view key) const {
    if (const auto written = use.written.find(key); written != use.written.end()) {
      return written->second;
    }
    const store::Entry* const entry = stored(use, key);
    if (entry == nullptr) return std::nullopt;
    if (!entry->is_tree()) return Value{.bytes = std::ssize(entry->value())};
    const auto bytes = static_cast<int64_t>(live_bytes_of(entry->tree()));
    return Value{.bytes = bytes, .slack = bytes - static_cast<int64_t>(entry->tree().bytes())};
  }
  static void resize(TableUse& use, std::string_view key, Size before, Size after) {
    const int64_t keys = (after ? 1 : 0) - (before ? 1 : 0);
    use.keys += keys;
    use.name_bytes += keys * (std::ssize(key) * (use.is_ordered ? 2 : 1) + kKeyOverheadBytes);
    use.value_bytes += after.value_or(Value()).bytes - before.value_or(Value()).bytes;
    use.written[key] = after;
  }
  bool apply_to_key(const value::Operation& operation, const value::GrowthRule& growth);
  void move_lifted(TableUse& use, std::string_view key);
  void clear(std::string_view table);
  void clear_all();

  const store::Store& store_;
  std::map<std::string_view, TableUse> tables_;
  bool has_cleared_all_ = false;
  bool removes_elements_ = false;
  // The key whose value is being moved. The value counts towards that key until it is stored at its
  // destination, because its step may fail.
  struct Lifted {
    TableUse* use = nullptr;  // null: there is none
    std::string_view key;
    bool may_fail = false;
  };
  Lifted lifted_;
  // By table and key. An edit of a collection may or may not have created or emptied them.
  std::set<std::pair<std::string_view, std::string_view>> edited_;
};

bool SizeOverlay::apply(const value::Operation& operation) {
  const value::GrowthRule& growth = value::row_of(operation.kind).forecast.growth;
  if (growth.resize == Resize::kClears)
    value::names_table(operation.kind) ? clear(operation.table) : clear_all();
  return !value::names_key(operation.kind) || apply_to_key(operation, growth);
}

bool SizeOverlay::apply_to_key(const value::Operation& operation, const value::GrowthRule& growth) {
  TableUse& use = use_of(operation.table);
  const std::string_view key = operation.key;
  const Size before = size_of(use, key);
  const Value old = before.value_or(Value());
  const auto grow = [&](int64_t added) {
    resize(use, key, before, Value{.bytes = old.bytes + added, .slack = old.slack});
  };
  const auto is_edited = [&] { return edited_.contains({operation.table, key}); };
  const auto size = [&] { return static_cast<int64_t>(growth.size(operation)); };
  switch (growth.resize) {
    case Resize::kNo:
    case Resize::kClears:
      break;
    case Resize::kAdds:
      if ((operation.flags & growth.flags) == growth.flags)
        grow(std::ssize(operation.value) + overhead_of(operation));
      break;
    case Resize::kReplaces:
      resize(use, key, before, Value{.bytes = std::ssize(operation.value)});
      break;
    case Resize::kComputes:
      resize(use, key, before, Value{.bytes = size()});
      break;
    case Resize::kExtends:
      if (const int64_t added = size() - (old.bytes - old.slack); added > 0) grow(added);
      break;
    case Resize::kCounts:
      grow(before ? 0 : kNumberBytes);
      break;
    case Resize::kErases:
      resize(use, key, before, std::nullopt);
      break;
    case Resize::kLifts:
      lifted_ = {before ? &use : nullptr, key, is_edited()};
      break;
    case Resize::kPlaces:
      move_lifted(use, key);
      break;
    case Resize::kLends:  // so deleting this key afterwards may free nothing
      if (before) use.written[key] = Value();
      break;
    case Resize::kOwns:
      if (before) use.value_bytes += std::ssize(key) + kKeyOverheadBytes;
      break;
    case Resize::kIfAbsent:
      // If the step goes on, the key is gone, and there is nothing left to free by replacing it.
      if (before && is_edited()) use.written[key] = Value();
      return !before || is_edited();
    case Resize::kIfPresent:
      return before || is_edited();
    case Resize::kIfRevision:
      return before && revision_of(use, key) == operation.revision;
  }
  if (value::is_of_family(operation.kind) && value::may_change(operation.kind)) {
    edited_.emplace(operation.table, key);
    removes_elements_ |= !value::may_grow(operation.kind);
  }
  return true;
}

void SizeOverlay::move_lifted(TableUse& use, std::string_view key) {
  const Lifted from = std::exchange(lifted_, {});
  if (from.use == nullptr) return;
  const Size moved = size_of(*from.use, from.key);
  resize(*from.use, from.key, moved, std::nullopt);
  Size replaced = size_of(use, key);
  if (from.may_fail && replaced) replaced = Value();
  resize(use, key, replaced, moved);
}

void SizeOverlay::clear(std::string_view table) {
  const store::Table* const stored = store_.find_table(table);
  tables_[table] = {.stored = nullptr,
                    .is_ordered = is_ordered(table),
                    .written = {},
                    .keys = stored == nullptr ? 0 : -static_cast<int64_t>(store_.size(*stored)),
                    .name_bytes = 0,
                    .value_bytes = -table_bytes(store_, table)};
}

// A second call is ignored, which errs towards more growth.
void SizeOverlay::clear_all() {
  if (has_cleared_all_) return;
  has_cleared_all_ = true;
  std::erase_if(tables_, [](const auto& use) { return !is_system_table(use.first); });
  store_.for_each_table([this](const store::Table& table) {
    if (!is_system_table(table.name())) clear(table.name());
  });
}

Growth SizeOverlay::total() const {
  Growth growth{.edits_collections = !edited_.empty(), .removes_elements = removes_elements_};
  int64_t keys = 0;
  int64_t value_bytes = 0;
  for (const auto& [name, use] : tables_) {
    if (name == value::kOnceTable) growth.replies = use.name_bytes + use.value_bytes;
    if (name == value::kStagedTable) growth.staged = use.name_bytes + use.value_bytes;
    growth.is_load |= name == kBootstrapTable;
    if (is_system_table(name) && name != value::kLibrariesTable) continue;
    growth.is_load |= name == kLoadTable ||
                      (name == value::kLibrariesTable && table_bytes(store_, kLoadTable) > 0);
    growth.data += use.name_bytes + use.value_bytes;
    keys += use.keys;
    value_bytes += use.value_bytes;
  }
  if (keys <= 0 && value_bytes <= 0) growth.data = std::min<int64_t>(growth.data, 0);
  return growth;
}

}  // namespace

Growth growth_of(const store::Store& store, std::string_view transaction) {
  const Growth none{.stores = value::may_grow(transaction)};
  SizeOverlay overlay(store);
  value::TransactionReader reader(transaction);
  for (value::Condition condition; reader.next(condition);) {
    if (!overlay.holds(condition)) return none;
  }
  bool fails_alone = false;
  bool has_failed = false;
  for (value::Operation operation; reader.next(operation);) {
    if (operation.step != value::Step::kSame) {
      fails_alone = operation.step == value::Step::kAlone;
      has_failed = false;
    }
    if (has_failed || overlay.apply(operation)) continue;
    if (!fails_alone) return none;
    has_failed = true;
  }
  Growth growth = overlay.total();
  growth.stores = none.stores || growth.data > 0 || growth.staged > 0;
  return growth;
}

std::optional<int64_t> measure_growth(const store::Store& store, std::string_view transaction) {
  SizeOverlay overlay(store);
  const auto set = [&](std::string_view table, std::string_view key, const value::Cell& cell) {
    overlay.set(table, key, cell);
  };
  if (!machine::dry_run(store, transaction, set)) return std::nullopt;
  return overlay.total().data;
}

// Every operation that stores a value carries that value or its size, except for a patch.
int64_t growth_bound_of(const store::Store& store, std::string_view transaction) {
  value::TransactionReader reader(transaction);
  int64_t bound = std::ssize(transaction) + reader.operations() * kKeyOverheadBytes;
  if (reader.level() < kLevelTwo) return bound;
  bool has_renamed = false;  // then a key may have lost its stored value without freeing it
  for (value::Operation operation; reader.next(operation);) {
    bound += overhead_of(operation);
    const value::GrowthRule& growth = reader.row().forecast.growth;
    // While this is in flight, a later patch of the old key still counts on the stored string.
    if (growth.resize == Resize::kLifts) {
      has_renamed = true;
      bound += static_cast<int64_t>(string_bytes(store, operation.table, operation.key));
    }
    if (growth.resize != Resize::kExtends) continue;
    const uint64_t size = growth.size(operation);
    const uint64_t stored = has_renamed ? 0 : string_bytes(store, operation.table, operation.key);
    bound += static_cast<int64_t>(size - std::min(size, stored));
  }
  return bound;
}

int64_t growth_overhead_of(const value::Operation& operation) {
  return kKeyOverheadBytes + overhead_of(operation);
}

uint64_t string_bytes(const store::Store& store, std::string_view table, std::string_view key) {
  const store::Table* const stored = store.find_table(table);
  const store::Entry* const entry =
      stored == nullptr ? nullptr : store.find(*stored, store.key(key));
  if (entry == nullptr || entry->is_collection()) return 0;
  return entry->is_tree() ? entry->tree().bytes() : entry->value().size();
}

int64_t table_bytes(const store::Store& store, std::string_view table) {
  const store::Table* const stored = store.find_table(table);
  if (stored == nullptr || store.size(*stored) == 0) return 0;
  return static_cast<int64_t>(store.bytes(*stored));
}

size_t data_bytes(const store::Store& store) {
  const size_t live = store.memory_bytes() - store.limbo_bytes();
  return live - std::min(live, static_cast<size_t>(table_bytes(store, value::kStagedTable)));
}

}  // namespace ram::node
