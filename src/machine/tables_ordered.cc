// The part of Tables (tables.h) that keeps the key order of each ordered table.
#include <algorithm>

#include "base/check.h"
#include "machine/digest.h"
#include "machine/tables.h"
#include "value/kind.h"
#include "value/tables/ordered_tables.h"

namespace ram::machine {
namespace {

constexpr uint8_t kKeyOrderType = value::type_of(Kind::kKeyOrder, /*is_apart=*/true);

}  // namespace

const store::Entry* Tables::key_order(std::string_view name) const {
  return orders_ == nullptr ? nullptr : find(*orders_, key(name));
}

[[gnu::noinline]] void Tables::set_ordered(std::string_view name, bool is_ordered,
                                           Revision revision) {
  const store::Entry* const old = key_order(name);
  if ((old != nullptr) == is_ordered) return;
  if (Table* const table = find(name)) {
    RAM_CHECK(size(*table) == 0);
    table->is_ordered = is_ordered;
  }
  // The guard of an attempt that found the table unordered is its mark.
  mark(digest_of(name, kTableSeed), revision);
  if (is_ordered) {
    Table& orders = orders_ != nullptr ? *orders_ : make(value::kKeyOrdersTable);
    put(orders, key(name), nullptr, std::string_view(), revision);
    return;
  }
  erase(*orders_, key(name), *old, revision);
  if (size(*orders_) == 0) drop(*orders_);
}

tree::Draft& Tables::order_draft(Table& table) {
  if (table.order == nullptr) {
    const store::Entry& old = *key_order(table.name);
    table.order = old.is_tree() ? &drafts_.open(old.tree()) : &drafts_.create(tree::Order::kBytes);
    reordered_.push_back(&table);
  }
  return *table.order;
}

[[gnu::noinline]] void Tables::add_to_order(Table& table, std::string_view key) {
  const bool is_new = order_draft(table).put(key);
  RAM_CHECK(is_new);
}

[[gnu::noinline]] void Tables::erase_from_order(Table& table, std::string_view key) {
  const bool was_there = order_draft(table).erase(key);
  RAM_CHECK(was_there);
}

void Tables::clear_order(const Table& table, Revision revision) {
  put(*orders_, key(table.name), key_order(table.name), std::string_view(), revision);
}

[[gnu::noinline]] void Tables::commit_order_drafts(Revision revision) {
  for (Table* const table : reordered_) {
    tree::Draft& draft = *std::exchange(table->order, nullptr);
    if (draft.version().empty()) {
      clear_order(*table, revision);
    } else {
      put(*orders_, key(table->name), key_order(table->name), draft, revision, kKeyOrderType,
          std::nullopt);
    }
  }
  reordered_.clear();
  drafts_.clear();
}

bool Tables::has_its_order(const Table& table) const {
  const store::Entry* const order = key_order(table.name);
  if (order == nullptr) return !table.is_ordered;
  if (!table.is_ordered || order->ends()) return false;
  if (!order->is_tree()) return size(table) == 0;
  return order->type() == kKeyOrderType && order->tree().count() == size(table);
}

bool Tables::restore_orders() {
  if (orders_ == nullptr) return true;
  size_t trees = 0;
  for (const auto& table : tables_) {
    table->is_ordered = key_order(table->name) != nullptr;
    if (!has_its_order(*table) || (table->is_ordered && table.get() == orders_)) return false;
    if (table->is_ordered) ++trees;
  }
  return trees == store_.collections(*orders_->stored);
}

}  // namespace ram::machine
