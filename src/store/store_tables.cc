// Creating and dropping tables.
//
// A dropped table stays in the table directory until no reader or view can find keys in it. It is
// then freed once no reader that found it remains. If it is created again before it leaves the
// directory, the same object is reused. So, like a tombstone, it passes through limbo twice: first
// to be unlinked, then to be freed. The first table of a store is never freed.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/table_name.h"
#include "store/store.h"

namespace ram::store {

Table* Store::make_table(std::string_view name) {
  Table* found = find_table(name);
  if (found != nullptr && found->drop_ == 0) return found;
  if (found != nullptr) {
    found->drop_ = 0;
    --dropped_;
    return found;
  }
  RAM_CHECK(is_table_name(name));
  size_t budget = kTableBudget;
  reclaim_some(budget, /*poll=*/false);
  finish_roots(budget);
  const size_t number = numbers_++;
  Root* root = make_root(Revision(), nullptr);
  Table* table = new Table(name, number, root);
  tables_.emplace_hint(tables_.end(), number, std::unique_ptr<Table>(table));
  blocks_.count_outside(kTableBytes);
  blocks_.count_live(kTableBytes);
  new_tables_.push_back(table);
  directory_->add(*table);
  return table;
}

Root* Store::make_root(Revision since, const Root* older) {
  blocks_.count_outside(kRootBytes);
  blocks_.count_live(kRootBytes);
  return new Root(seed_, blocks_, limbo_, since, older);
}

void Store::for_each_table(FunctionRef<void(const Table&)> each) const {
  for (const auto& [_, table] : tables_) {
    if (table->drop_ == 0) each(*table);
  }
}

void Store::drop_table(Table& table) {
  RAM_CHECK(size(table) == 0 && table.drop_ == 0);
  table.drop_ = ++drops_;
  ++dropped_;
  if (table.number_ != 0 && !table.waits_) retire(table);
}

void Store::retire(Table& table) {
  table.waits_ = true;
  limbo_.retire(Retired(Retired::Kind::kDropped, &table, table.drop_),
                kTableBytes + kRootBytes + table.root().index.bytes());
}

// By now no reader from before `drop` remains, and limbo holds nothing that belonged to the table
// then.
void Store::forget(Table& table, uint64_t drop) {
  table.waits_ = false;
  if (table.drop_ == 0) return;
  if (table.drop_ != drop) {
    retire(table);
    return;
  }
  const auto view = std::find_if(views_.begin(), views_.end(),
                                 [&](const FrozenView* each) { return each->needs(table); });
  if (view != views_.end()) {
    table.waits_ = true;
    (*view)->kept_.dropped.push_back(&table);
    return;
  }
  directory_->remove(table);
  --dropped_;
  Root& root = table.root();
  root.index.abandon();
  root.ends.abandon();
  root.field_ends.abandon();
  blocks_.uncount_live(kTableBytes + kRootBytes);
  const auto place = tables_.find(table.number_);
  limbo_.retire(Retired(Retired::Kind::kForgotten, place->second.release()),
                kTableBytes + kRootBytes + root.index.bytes());
  tables_.erase(place);
}

void Store::free(Table* table) {
  finished_.push_back(&table->root());
  delete table;
  blocks_.uncount_outside(kTableBytes);
}

}  // namespace ram::store
