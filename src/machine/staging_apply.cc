// The half of Staging that writes to the store what run() has computed.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/limits.h"
#include "base/table_name.h"
#include "machine/staging.h"
#include "tree/draft.h"
#include "value/tables/import_mode.h"
#include "value/tables/owned_rows.h"

namespace ram::machine {

[[gnu::noinline]] void Staging::clear(Tables::Table& table, Revision revision, ChangeSink* sink) {
  if (tables_.size(table) == 0) return;
  tables_.clear(table, revision);
  if (sink != nullptr) sink->on_cleared(revision, table.name);
}

[[gnu::noinline]] void Staging::clear_all(Revision revision, ChangeSink* sink) {
  std::vector<Tables::Table*> all;
  for (const auto& table : tables_.all()) {
    if (!is_system_table(table->name)) all.push_back(table.get());
  }
  // The order of the tables differs between nodes, so they are sorted for the sink.
  if (sink != nullptr) std::ranges::sort(all, {}, &Tables::Table::name);
  for (Tables::Table* const table : all) clear(*table, revision, sink);
}

void Staging::put(Tables::Table& table, const Item& item, Revision revision) {
  const value::Cell& cell = item.cell;
  if (!cell.is_tree()) {
    return tables_.put(table, item.key, item.base, cell.value(), revision, cell.type(), cell.end());
  }
  tree::Draft& draft = cell.draft() != nullptr ? *cell.draft() : work_.drafts().open(cell.tree());
  tables_.put(table, item.key, item.base, draft, revision, cell.type(), cell.end());
}

[[gnu::noinline]] void Staging::note_brief(std::string_view table, const Item& item,
                                           Revision revision, ChangeSink* sink) {
  tables_.mark_absent(table, item.key.bytes, revision);
  if (sink != nullptr) sink->on_changed(revision, table, item.key.bytes, value::Cell());
}

// Requires: the cell is touched.
void Staging::write(Tables::Table& table, std::string_view name, const Item& item,
                    Revision revision, ChangeSink* sink) {
  if (item.cell.exists()) {
    if (item.cell.has_only_lost_fields()) keep_owner(name, item, revision);
    put(table, item, revision);
    if (item.cell.owner() != 0) note_owner(name, item, revision);
  } else if (item.base == nullptr) {
    return note_brief(name, item, revision, sink);
  } else {
    if (item.cell.why_gone() == value::Gone::kExpired) ++expired_;
    tables_.erase(table, item.key, *item.base, revision);
  }
  if (sink != nullptr) sink->on_changed(revision, name, item.key.bytes, item.cell);
}

void Staging::count_skipped_write(const Tables::Table& table, const Item& item) {
  store::KeyUsage& usage = tables_.store().usage();
  if (usage.is_on()) usage.on_write(table.name, item.key.hash, /*is_new_key=*/false);
}

void Staging::apply_single(Revision revision, ChangeSink* sink) {
  const value::Cell& cell = single_.item.cell;
  const bool is_large = cell.is_tree() || cell.value_bytes() >= kLargeValueBytes;
  if (is_large && add_to_series(revision, sink)) return;
  Tables::Table& table = *single_.table;
  write(table, single_.table_name, single_.item, revision, sink);
  tables_.commit_orders(revision);
  if (!cell.exists() && tables_.size(table) == 0) tables_.drop(table);
}

[[gnu::noinline]] void Staging::apply_portions(Revision& revision, ChangeSink* sink) {
  changes_ = false;
  expired_fields_ += work_.fields_expired;
  std::optional<uint32_t> portion;
  for (const Visit& visit : visits_) {
    Item& last = items_[visit.number];
    Item& item = visit.copy == Visit::kLast ? last : superseded_[visit.copy];
    if (item.is_stale || item.cell.touches() == item.touches_before) continue;
    const TableUse& use = uses_[item.use];
    if (item.is_revisited) item.base = tables_.find(*use.table, item.key);
    if (!item.cell.is_touched()) continue;
    if (portion != item.portion) {
      tables_.commit_orders(revision);
      portion = item.portion;
      ++revision;
      if (sink != nullptr) sink->on_portion(item.portion);
    }
    if (item.cell.is_collection() && item.cell.touches() != last.cell.touches()) {
      // A later portion replaces it before readers can look. Any value will do to create the key.
      item.base == nullptr
          ? tables_.put(*use.table, item.key, nullptr, std::string_view(), revision)
          : count_skipped_write(*use.table, item);
      if (sink != nullptr) sink->on_changed(revision, use.name, item.key.bytes, item.cell);
    } else {
      write(*use.table, use.name, item, revision, sink);
    }
  }
  tables_.commit_orders(revision);
  drop_emptied();
}

[[gnu::noinline, gnu::flatten]] void Staging::apply_items(Revision revision, ChangeSink* sink) {
  bool removes_keys = all_cleared_at_ != 0;
  if (all_cleared_at_ != 0) clear_all(revision, sink);
  for (TableUse& use : uses_) {
    if (use.wanted) use.table = &tables_.make(use.name);
    if (use.cleared_at != 0 && use.table != nullptr) {
      clear(*use.table, revision, sink);
      removes_keys = true;
    }
    if (use.declared != Declared::kNothing) {
      tables_.set_ordered(use.name, use.declared == Declared::kOrdered, revision);
    }
  }
  for (const Item& item : items_) {
    if (is_brief(item)) {  // its table may not exist
      note_brief(uses_[item.use].name, item, revision, sink);
      continue;
    }
    if (!item.cell.is_touched() || is_void(item)) continue;
    write(*uses_[item.use].table, uses_[item.use].name, item, revision, sink);
    removes_keys |= !item.cell.exists();
  }
  tables_.commit_orders(revision);
  if (removes_keys) drop_emptied();
  if (work_.now().is_import && tables_.changed(value::kImportsTable) == revision) {
    tables_.pause_expiry_of_imports();
  }
}

[[gnu::noinline]] void Staging::note_owner(std::string_view table, const Item& item,
                                           Revision revision) {
  const std::string name = value::owned_table(origin_);
  Tables::Table* const known = tables_.find(name);
  Tables::Table& rows = known == nullptr ? tables_.make(name) : *known;
  const std::string row = value::owned_row(table, item.key.bytes);
  const store::Key key = tables_.key(row);
  tables_.put(rows, key, tables_.find(rows, key), value::owned_value(item.cell.owner()), revision);
}

// A key is ephemeral only while its row has the same revision.
[[gnu::noinline]] void Staging::keep_owner(std::string_view table, const Item& item,
                                           Revision revision) {
  if (tables_.owned().empty() ||
      table.size() + item.key.bytes.size() > value::kOwnedNamesBytesMax) {
    return;
  }
  const std::string name = value::owned_row(table, item.key.bytes);
  const store::Key key = tables_.key(name);
  for (Tables::Table* const rows : tables_.owned()) {
    const store::Entry* const row = tables_.find(*rows, key);
    if (row == nullptr || row->revision() != item.base->revision()) continue;
    tables_.put(*rows, key, row, row->value(), revision);
  }
}

[[gnu::noinline]] void Staging::drop_emptied() {
  if (all_cleared_at_ != 0) {
    tables_.drop_empty();
    return;
  }
  for (const TableUse& use : uses_) {
    if (use.table != nullptr && tables_.size(*use.table) == 0) tables_.drop(*use.table);
  }
}

}  // namespace ram::machine
