#include "machine/snapshot_salvage.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "base/table_name.h"
#include "machine/snapshot_trees.h"
#include "machine/state_items.h"
#include "value/tables/ordered_tables.h"

namespace ram::machine {
namespace {

constexpr Revision kAboveAnyRevision{uint64_t{1} << 62U};
constexpr uint64_t kExpiryBytes = 2 * sizeof(int64_t);

StateItem next_item(Reader reader) {
  return static_cast<StateItem>(reader.u8());
}

bool may_follow_tree(StateItem item) {
  return item == StateItem::kTable || item == StateItem::kEntry || item == StateItem::kEnding ||
         item == StateItem::kTree || item == StateItem::kEnd;
}

// Skips the elements of a tree whose start is lost. Their layout depends on the tree's kind, so
// this tries all three. The true one always fits, so the result is right if all that fit agree.
bool skip_stray_elements(Reader& reader) {
  std::optional<std::string_view> rest;
  for (const Kind kind : {Kind::kList, Kind::kHash, Kind::kSortedSet}) {
    Reader trial = reader;
    while (trial.ok() && next_item(trial) == StateItem::kElements) {
      trial.u8();
      const uint64_t count = trial.varint();
      if (count == 0 || count > kRunElementsMax) trial.fail();
      for (uint64_t i = 0; i < count && trial.ok(); ++i) read_element(trial, kind);
    }
    if (!trial.ok() || !(trial.rest().empty() || may_follow_tree(next_item(trial)))) continue;
    if (rest && rest->size() != trial.rest().size()) return false;
    rest = trial.rest();
  }
  if (rest) reader.raw(reader.rest().size() - rest->size());
  return rest.has_value();
}

}  // namespace

void StateSalvager::add(std::string_view piece) {
  Reader reader(piece);
  reader.u8();
  const uint64_t number = reader.u64();
  if (!reader.ok() || number < next_piece_ || loader_.complete()) return;
  if (number > next_piece_) on_loss();
  next_piece_ = number + 1;
  if (losses_ ? !read_items(reader) : !loader_.add(piece).ok()) return on_loss();
  has_beginning_ |= number == 0;
}

void StateSalvager::on_loss() {
  Machine& machine = *loader_.machine_;
  if (!losses_ && !has_beginning_) {
    loader_.revision_ = kAboveAnyRevision;
    loader_.applied_ = {};
    machine.set_parameters({.level = kLevelStoredMin});
  }
  if (!losses_) losses_.emplace();
  loader_.stage_ = StateLoader::Stage::kItems;
  if (loader_.tree_) machine.tables_.store().abandon(*loader_.tree_->draft);
  loader_.tree_.reset();
  loader_.drafts_.clear();
  // Its last number still says which records of the log are repeats.
  if (Session* const session = std::exchange(loader_.session_, nullptr)) {
    while (session->last() < loader_.session_last_) session->add({});
  }
  knows_table_count_ = false;
  next_table_.reset();
}

bool StateSalvager::read_items(Reader& reader) {
  const bool has_stray_elements = !loader_.tree_ && next_item(reader) == StateItem::kElements;
  if (has_stray_elements && !skip_stray_elements(reader)) return false;
  while (reader.ok() && !reader.rest().empty()) {
    Reader ahead = reader;
    const auto item = static_cast<StateItem>(ahead.u8());
    if (item == StateItem::kEnd) return true;
    if (item == StateItem::kTable && !knows_table_count_) {
      next_table_ = ahead.bytes();
      reader = ahead;
    } else if (item == StateItem::kReply && loader_.session_ == nullptr) {
      ahead.u8();
      ahead.varint();
      ahead.varint();
      ahead.bytes();
      reader = ahead;
    } else {
      if (item == StateItem::kEntry || item == StateItem::kEnding || item == StateItem::kTree) {
        const bool has_ttl = item == StateItem::kTree ? ahead.flag() : item == StateItem::kEnding;
        if (has_ttl) ahead.raw(kExpiryBytes);
        make_tables_up_to(ahead.varint());
      }
      if (loader_.read_item(reader) != nullptr) return false;
    }
  }
  return reader.ok();
}

// A table is named right before its first entry.
void StateSalvager::make_tables_up_to(uint64_t number) {
  Tables& tables = loader_.machine_->tables_;
  const std::optional<std::string> named = std::exchange(next_table_, std::nullopt);
  while (tables.count() <= number && number < 2 * kTablesMax) {
    if (named && tables.count() == number && is_table_name(*named) &&
        tables.find(*named) == nullptr) {
      tables.make(*named);
      knows_table_count_ = true;
      return;
    }
    std::string name = "lost-table-" + std::to_string(tables.count());
    while (tables.find(name) != nullptr) name += '_';
    tables.make(name);
    if (losses_) losses_->renamed_tables.push_back(std::move(name));
  }
}

std::unique_ptr<Machine> StateSalvager::finish() {
  if (loader_.complete()) return loader_.take();
  on_loss();
  Machine& machine = *loader_.machine_;
  Tables& tables = machine.tables_;
  Losses& losses = losses_ ? *losses_ : losses_.emplace();
  if (has_beginning_) losses.keys = loader_.entries_ - std::min(loader_.entries_, tables.entries());
  std::erase_if(losses.renamed_tables,
                [&](const std::string& name) { return tables.size(*tables.find(name)) == 0; });
  machine.revision_ = loader_.revision_;
  machine.load_shard_table();
  machine.publish_with_slots(loader_.applied_);
  forget_key_orders();
  return loader_.give_up();
}

// A key order may have keys that its table lacks, and the other way round.
void StateSalvager::forget_key_orders() {
  Machine& machine = *loader_.machine_;
  Tables& tables = machine.tables_;
  for (const auto& table : tables.all()) table->is_ordered = false;
  ++machine.revision_;
  if (Tables::Table* const orders = tables.find(value::kKeyOrdersTable)) {
    std::vector<std::string> names;
    uint64_t position = 0;
    do {
      position = tables.store().walk(*orders->stored, position, [&](const store::Entry& entry) {
        names.emplace_back(entry.key());
      });
    } while (position != 0);
    for (const std::string& name : names) {
      tables.put(*orders, tables.key(name), tables.key_order(name), std::string_view(),
                 machine.revision_);
    }
  }
  tables.drop_empty();
  machine.publish(machine.applied_);
}

}  // namespace ram::machine
