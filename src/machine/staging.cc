#include "machine/staging.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "base/table_name.h"
#include "machine/key_order.h"
#include "machine/shard_table.h"
#include "machine/steps.h"
#include "store/same_bytes.h"
#include "tree/version.h"
#include "value/collections/field_ttl.h"
#include "value/keys/key_events.h"
#include "value/operation_table.h"
#include "value/strings/bit_operations.h"
#include "value/tables/ordered_tables.h"
#include "value/tables/owned_rows.h"

namespace ram::machine {
namespace {

// Up to so many tables are looked through one by one.
constexpr size_t kFew = 8;
// The same for keys.
constexpr size_t kFewKeys = 64;
// What a large transaction needed beyond this is given back.
constexpr size_t kItemsKept = 4096;

}  // namespace

// Constructs in place: to copy a cell that was just written would wait for the cache.
void Staging::load(Item& item, const store::Entry* entry) {
  item.base = entry;
  value::Cell* const cell = &item.cell;
  if (entry == nullptr) {
    std::construct_at(cell);
    return;
  }
  const Kind kind = value::kind_of(entry->type());
  if (entry->is_tree()) {
    std::construct_at(cell, kind, work_.keep(entry->tree()), entry->revision(), entry->end());
    return;
  }
  const store::LargeValue* const large = entry->large();
  std::construct_at(cell, entry->value(), entry->revision(), entry->end(),
                    large == nullptr ? nullptr : &large->bytes, kind);
}

[[gnu::noinline]] void Staging::reset_indexes() {
  if (items_.size() > kItemsKept || uses_.size() > kItemsKept) {
    items_ = decltype(items_)();
    uses_ = decltype(uses_)();
    saved_ = decltype(saved_)();
    saved_clears_ = decltype(saved_clears_)();
    item_of_name_ = decltype(item_of_name_)();
    use_of_name_ = decltype(use_of_name_)(0, NameHash{&tables_});
  } else {
    if (!item_of_name_.empty()) item_of_name_.clear();
    if (!use_of_name_.empty()) use_of_name_.clear();
  }
}

[[gnu::noinline]] void Staging::reset() {
  if (!item_of_name_.empty() || !use_of_name_.empty()) reset_indexes();
  items_.clear();
  named_.reset();
  uses_.clear();
  if (visits_.size() > kItemsKept) {
    visits_ = decltype(visits_)();
    superseded_ = decltype(superseded_)();
  }
  visits_.clear();
  superseded_.clear();
  if (deeds_.size() > kItemsKept) deeds_ = decltype(deeds_)();
  deeds_.clear();
  called_ = {};
  operation_ = 0;
  portion_at_ = 0;
  portion_ = 0;
  needs_second_run_ = false;
  all_cleared_at_ = 0;
  declares_ = false;
  step_at_ = 0;
  needs_reset_ = false;
}

// Machine::apply_each() is flattened for tests/cost. What is rare is marked noinline.
void Staging::run(ReadAhead& parts, const value::Now& now, NodeId origin, size_t& work_left,
                  value::Reply& reply) {
  changes_ = false;
  pair_.is_current = false;
  work_.fields_expired = 0;
  if (!series_.empty()) [[unlikely]]
    return run_in_series(parts, work_left, reply);
  if (needs_reset_) reset();
  work_.reset(now);
  origin_ = origin;
  parts_ = &parts;

  while (const value::Condition* const condition = parts.next_condition()) {
    if (served_.is_shard() && !is_served(served_, *condition)) [[unlikely]] {
      reply.outcome = value::Outcome::kNotServed;
      return;
    }
    if (!holds(*condition)) {
      reply.outcome = value::Outcome::kConditionFailed;
      return;
    }
  }

  value::AnswerWriter answers(reply);
  work_left_ = work_left;
  single_.table = table_if_single(parts.only_operation());
  reply.outcome = single_.table != nullptr ? run_single(parts.take_operation(), answers)
                                           : run_items(parts, answers);
  conclude(work_left, reply);
}

void Staging::conclude(size_t& work_left, value::Reply& reply) {
  const size_t work = work_.bytes() + reply.encoded_size();
  work_left -= std::min(work_left, work);
  if (reply.outcome == value::Outcome::kApplied) {
    reply.answers = parts_->operations();
  } else {
    std::string().swap(reply.answer_bytes);
    reply.first_value.reset();
    deeds_.clear();
  }
}

// Null unless `only` changes at most its own key, in a table that exists. Its failure must be the
// transaction's, and no keyspace event is wanted.
Tables::Table* Staging::table_if_single(const value::Operation* only) const {
  if (only == nullptr || notes_deeds_ || only->step == value::Step::kAlone ||
      only->kind == value::OperationKind::kOwn || value::row_of(only->kind).run == nullptr ||
      is_system_table(only->table) || tables_.has_imports()) {
    return nullptr;
  }
  if (served_.is_shard() && !is_served(served_, *only)) [[unlikely]]
    return nullptr;
  return tables_.find(only->table);
}

void Staging::look_up(Single& key, const value::Operation& operation) {
  key.table_name = operation.table;
  key.item.key = {operation.key, parts_->key_hash()};
  load(key.item, tables_.find(*key.table, key.item.key));
}

value::Outcome Staging::run_single(value::Operation& operation, value::AnswerWriter& answers) {
  Item& item = single_.item;
  look_up(single_, operation);
  operation.revision = meant_by(operation.revision);
  const value::Outcome outcome =
      value::run_operation(value::row_of(operation.kind), item.cell, operation, answers, work_);
  return conclude_single(outcome, answers);
}

value::Outcome Staging::conclude_single(value::Outcome outcome,
                                        const value::AnswerWriter& answers) {
  if (const value::Outcome left = room(answers.mark().bytes); left != value::Outcome::kApplied) {
    return left;
  }
  changes_ = outcome == value::Outcome::kApplied && single_.item.cell.is_touched();
  return outcome;
}

[[gnu::noinline, gnu::flatten]] value::Outcome Staging::run_items(ReadAhead& parts,
                                                                  value::AnswerWriter& answers) {
  if (const PairShape shape = shape_of_pair(parts.operations_left()); shape.table != nullptr) {
    single_.table = shape.table;
    pair_.is_move = shape.is_move;
    return run_pair(parts, answers);
  }
  needs_reset_ = true;
  const value::Outcome outcome = run_steps(parts, answers, *this);
  return outcome == value::Outcome::kApplied ? survey() : outcome;
}

[[gnu::noinline]] bool Staging::holds(const value::Condition& condition) {
  const value::ConditionRow& row = value::row_of(condition.kind);
  value::Condition meant = condition;
  meant.revision = meant_by(condition.revision);
  if (row.about == value::About::kRangeRows) return range_holds(meant);
  return row.holds(found(condition, row.about), meant);
}

bool Staging::range_holds(const value::Condition& guard) {
  const std::optional<KeyOrder> order = KeyOrder::of(tables_.key_order(guard.table));
  const Tables::Table* const table = tables_.find(guard.table);
  return order && order->holds(guard, [&](std::string_view key) {
    return tables_.find(*table, tables_.key(key));
  });
}

Revision Staging::found(const value::Condition& condition, value::About about) {
  if (about == value::About::kWholeTable) return tables_.changed(condition.table);
  if (about == value::About::kHistory) {
    return tables_.changed(condition.table, {condition.key, parts_->key_hash()});
  }
  const Tables::Table* table = tables_.find(condition.table);
  const store::Entry* entry =
      table == nullptr ? nullptr : tables_.find(*table, {condition.key, parts_->key_hash()});
  return entry == nullptr ? Revision() : entry->revision();
}

Revision Staging::meant_by(Revision told) const {
  return last_kept_ && told > *last_kept_ ? told + kRevisionsLostMax : told;
}

value::Outcome Staging::room(size_t answered) const {
  const size_t work = work_.bytes() + answered;
  if (work > kTransactionBytesMax) return value::Outcome::kTooLarge;
  return work > work_left_ ? value::Outcome::kOverloaded : value::Outcome::kApplied;
}

value::Outcome Staging::operate(value::Operation& operation, value::AnswerWriter& answers) {
  ++operation_;
  if (operation.step == value::Step::kPortion) {
    portion_at_ = operation_;
    if (operation_ > 1) ++portion_;
  }
  if (served_.is_shard() && !is_served(served_, operation)) [[unlikely]] {
    return value::Outcome::kNotServed;
  }
  if (tables_.has_imports()) [[unlikely]] {
    if (const auto outcome = guard_imports(operation, answers)) return *outcome;
  }
  operation.revision = meant_by(operation.revision);
  const value::OperationRow& row = value::row_of(operation.kind);
  if (row.run == nullptr) return operate_without_key(operation, answers);
  needs_second_run_ |= operation.kind == value::OperationKind::kOwn;
  value::Cell& cell = item_of(operation).cell;
  if (step_at_ == 0) work_.forget_saved();
  const value::Outcome outcome = notes_deeds_
                                     ? operate_and_note(row, cell, operation, answers)
                                     : value::run_operation(row, cell, operation, answers, work_);
  // No step of an import fails alone. Its origin then finds the reason in an attempt.
  if (outcome != value::Outcome::kApplied && work_.now().is_import)
    return value::Outcome::kReadOnly;
  return outcome;
}

[[gnu::noinline]] value::Outcome Staging::operate_without_key(const value::Operation& operation,
                                                              value::AnswerWriter& answers) {
  needs_second_run_ |= !value::is_message(operation.kind);
  if (value::is_message(operation.kind)) {
    if (operation.key == value::kCalledChannel) {
      called_ = operation.value;
    } else {
      deeds_.push_back({.operation = operation});
    }
  } else if (value::row_of(operation.kind).names == value::Names::kEverything) {
    all_cleared_at_ = operation_;
  } else if (const auto outcome = operate_on_table(operation);
             outcome != value::Outcome::kApplied) {
    return outcome;
  }
  answers.nothing();
  return value::Outcome::kApplied;
}

value::Outcome Staging::operate_on_table(const value::Operation& operation) {
  const uint32_t number = use_of(operation.table);
  TableUse& use = uses_[number];
  const bool declares = operation.kind != value::OperationKind::kClear;
  if (declares && is_system_table(use.name)) return value::Outcome::kWrongKind;
  const bool creates = operation.kind == value::kCreateOrdered;
  // A range of keys would miss those of the other shards.
  if (creates && served_.range != kAllSlots) return value::Outcome::kWrongKind;
  // Keys that this transaction has put are no obstacle: apply() writes them after the declaration.
  if (creates && use.table != nullptr && !use.table->is_ordered && cleared_at(number) == 0) {
    return value::Outcome::kExists;
  }
  if (step_at_ != 0) saved_clears_.push_back({number, use.cleared_at, use.declared});
  if (!creates) use.cleared_at = operation_;
  if (declares) use.declared = creates ? Declared::kOrdered : Declared::kUnordered;
  declares_ |= declares;
  return value::Outcome::kApplied;
}

[[gnu::noinline]] value::Outcome Staging::operate_and_note(const value::OperationRow& row,
                                                           value::Cell& cell,
                                                           const value::Operation& operation,
                                                           value::AnswerWriter& answers) {
  const bool was_there = cell.exists();
  const uint32_t touches = cell.touches();
  const value::Outcome outcome = value::run_operation(row, cell, operation, answers, work_);
  if (cell.touches() != touches) {
    if (called_.empty() && value::is_of_family(operation.kind)) called_ = work_.named_event();
    deeds_.push_back({.operation = operation,
                      .called = std::exchange(called_, {}),
                      .was_there = was_there,
                      .is_there = cell.exists()});
  }
  return outcome;
}

// ---- steps ----

void Staging::begin_step(uint32_t alone) {
  step_at_ = alone;
  called_ = {};
  all_cleared_before_ = all_cleared_at_;
  deeds_before_ = deeds_.size();
  saved_.clear();
  saved_clears_.clear();
  // After a saved point, a draft copies its paths again.
  if (alone != 0) {
    work_.save();
  } else if (!work_.is_hand_empty()) {
    work_.hand().clear();
  }
  work_.forget_saved();
}

[[gnu::noinline]] void Staging::save(Item& item, bool is_new) {
  if (item.saved_for == step_at_) return;
  item.saved_for = step_at_;
  saved_.push_back({static_cast<uint32_t>(&item - items_.data()), item});
  saved_.back().item.is_stale |= is_new;
}

[[gnu::noinline]] void Staging::undo_step(size_t answered) {
  for (const Saved& saved : saved_) {
    items_[saved.number] = saved.item;
    // A portion by itself pays for a copy in each step that is undone, and may exceed its limit.
    needs_second_run_ |= saved.item.is_revisited && saved.item.cell.has_text();
  }
  work_.undo();
  // The last first: a table may have been cleared twice.
  for (auto saved = saved_clears_.rbegin(); saved != saved_clears_.rend(); ++saved) {
    uses_[saved->use].cleared_at = saved->cleared_at;
    uses_[saved->use].declared = saved->declared;
  }
  all_cleared_at_ = all_cleared_before_;
  deeds_.resize(deeds_before_);
  // Its answers were work, though nobody gets them.
  work_.spend(answered);
}

// What is left in the end, and whether there is room for its tables.
value::Outcome Staging::survey() {
  // The other portions are those of other clients, which then run again without it.
  if (has_portions() && work_.now().is_import) return value::Outcome::kReadOnly;
  size_t new_tables = 0;
  bool has_owner = false;
  for (const Item& item : items_) {
    if (is_brief(item)) changes_ = true;
    if (is_void(item) || !item.cell.is_touched()) continue;
    if (item.base != nullptr) changes_ = true;
    if (!item.cell.exists()) continue;
    changes_ = true;
    has_owner |= item.cell.owner() != 0;
    TableUse& use = uses_[item.use];
    if (use.table == nullptr && !use.wanted) {
      use.wanted = true;
      ++new_tables;
    }
  }
  if (has_portions()) {
    // There has to be room for what only one of them leaves, too.
    new_tables = static_cast<size_t>(std::ranges::count(uses_, nullptr, &TableUse::table));
    needs_second_run_ |= new_tables > 0 || !deeds_.empty();
    has_owner = true;
  }
  if (has_owner && tables_.find(value::owned_table(origin_)) == nullptr) ++new_tables;
  for (const TableUse& use : uses_) {
    if (use.cleared_at != 0 && use.table != nullptr && tables_.size(*use.table) > 0) {
      changes_ = true;
    }
    if (use.name == value::kKeyOrdersTable || use.name == kShardsTable) {
      changes_ = false;
      return value::Outcome::kWrongKind;
    }
  }
  if (all_cleared_at_ != 0 && tables_.clients_have_some()) changes_ = true;
  const bool orders_fit = !declares_ || survey_orders(new_tables);
  if (orders_fit && (new_tables == 0 || has_room_for(new_tables))) return value::Outcome::kApplied;
  changes_ = false;
  return value::Outcome::kTooManyTables;
}

// Those of the new tables that the transaction does not name are internal.
[[gnu::noinline]] bool Staging::has_room_for(size_t new_tables) const {
  const auto of_clients = std::ranges::count_if(uses_, [this](const TableUse& use) {
    return use.table == nullptr && (use.wanted || has_portions()) && !Tables::is_internal(use.name);
  });
  return tables_.has_room(new_tables, static_cast<size_t>(of_clients), work_.now().level);
}

// False: more than kTablesMax tables would be ordered. Empty ones count towards no other limit.
[[gnu::noinline]] bool Staging::survey_orders(size_t& new_tables) {
  size_t created = 0;
  for (const TableUse& use : uses_) {
    const bool is_ordered = use.declared == Declared::kOrdered;
    if (use.declared == Declared::kNothing) continue;
    if (is_ordered == (tables_.key_order(use.name) != nullptr)) continue;
    changes_ = true;
    if (is_ordered) ++created;
  }
  if (created > 0 && tables_.ordered_count() == 0) ++new_tables;
  return tables_.ordered_count() + created <= kTablesMax;
}

// ---- what the transaction names ----

uint32_t Staging::use_of(std::string_view table) {
  const auto number = static_cast<uint32_t>(uses_.size());
  if (number > 0) {
    // Most transactions name one table; the codec then hands out the very same view.
    const std::string_view last = uses_.back().name;
    if (last.data() == table.data() && last.size() == table.size()) return number - 1;
    if (const std::optional<uint32_t> found = find_use(table)) return *found;
  }
  uses_.emplace_back(table, tables_.find(table));
  if (number >= kFew) index_last_use();
  return number;
}

[[gnu::noinline]] std::optional<uint32_t> Staging::find_use(std::string_view table) const {
  if (use_of_name_.empty()) {
    for (uint32_t i = 0; i < uses_.size(); ++i) {
      if (uses_[i].name == table) return i;
    }
  } else if (const auto found = use_of_name_.find(table); found != use_of_name_.end()) {
    return found->second;
  }
  return std::nullopt;
}

// And those before it, if the index is still empty.
[[gnu::noinline]] void Staging::index_last_use() {
  for (auto i = static_cast<uint32_t>(use_of_name_.size()); i < uses_.size(); ++i) {
    use_of_name_.emplace(uses_[i].name, i);
  }
}

Staging::Item* Staging::find_item(uint32_t use, std::string_view key, uint64_t hash) {
  if (item_of_name_.empty()) {
    // From the end, because the operations on one key mostly follow each other.
    for (auto item = items_.rbegin(); item != items_.rend(); ++item) {
      if (item->key.hash == hash && item->use == use && store::same_bytes(item->key.bytes, key)) {
        return &*item;
      }
    }
    return nullptr;
  }
  const auto found = item_of_name_.find({use, {key, hash}});
  return found == item_of_name_.end() ? nullptr : &items_[found->second];
}

[[gnu::noinline]] void Staging::index_last_item() {
  for (auto i = static_cast<uint32_t>(item_of_name_.size()); i < items_.size(); ++i) {
    item_of_name_.emplace(ItemName{items_[i].use, items_[i].key}, i);
  }
}

// Keeps a copy of what the earlier portion left. Only a second run is right if the operation may
// read the revision of that portion, which is not assigned yet, or if the copy may not last: trees
// are edited in place, and a text is reused for another key once its cell has left.
//
// The elements of a collection need not last, because apply_portions() stores only its last
// version. But a removal of due fields keeps the key's owner by its stored revision.
[[gnu::noinline]] void Staging::revisit(Item& item, const value::Operation& operation) {
  const value::Cell& cell = item.cell;
  if (cell.exists() && !cell.is_collection()) {
    needs_second_run_ |=
        cell.is_tree() || cell.has_text() ||
        (value::is_of_family(operation.kind) && operation.kind != value::kCombineBits);
  }
  needs_second_run_ |= cell.has_only_lost_fields() || operation.kind == value::kExpireFields ||
                       value::row_of(operation.kind).operands[1] == value::Operand::kRevision;
  if (needs_second_run_ || item.portion == portion_) return;
  const Visit live = visits_[item.visit];
  visits_[item.visit].copy = static_cast<uint32_t>(superseded_.size());
  superseded_.push_back(item);
  item.portion = portion_;
  item.is_revisited = true;
  item.touches_before = item.cell.touches();
  item.visit = static_cast<uint32_t>(visits_.size());
  visits_.push_back(live);
}

Staging::Item& Staging::item_of(const value::Operation& operation) {
  const uint32_t use = use_of(operation.table);
  const uint64_t hash = parts_->key_hash();
  Item* item = named_[hash % named_.size()] ? find_item(use, operation.key, hash) : nullptr;
  const bool is_new = item == nullptr;
  if (is_new) {
    item = &items_.emplace_back(use, operation.key, hash);
    named_[hash % named_.size()] = true;
    item->portion = portion_;
    item->visit = static_cast<uint32_t>(visits_.size());
    visits_.push_back({static_cast<uint32_t>(items_.size() - 1)});
    if (items_.size() > kFewKeys) index_last_item();
  } else if (item->portion != portion_ || item->is_revisited) {
    revisit(*item, operation);
  }
  if (step_at_ != 0) save(*item, is_new);
  const uint32_t cleared = cleared_at(use);
  if (is_new || item->is_stale || item->at < cleared) {
    const bool was_brief = !is_new && is_brief(*item);
    item->is_stale = false;
    const Tables::Table* table = uses_[use].table;
    load(*item, cleared != 0 || table == nullptr ? nullptr : tables_.find(*table, item->key));
    if (was_brief) item->cell.erase();  // it still counts as changed
  }
  // Each portion leaves a version of its own.
  if (item->at < portion_at_ && item->cell.is_touched()) {
    work_.spend_on_copy(item->cell.value_bytes());
  }
  item->at = operation_;
  return *item;
}

uint32_t Staging::cleared_at(uint32_t use) const {
  const TableUse& named = uses_[use];
  if (all_cleared_at_ <= named.cleared_at || is_system_table(named.name)) return named.cleared_at;
  return all_cleared_at_;
}

}  // namespace ram::machine
