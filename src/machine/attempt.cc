#include "machine/attempt.h"

#include <algorithm>
#include <new>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "base/raw_writer.h"
#include "base/table_name.h"
#include "machine/digest.h"
#include "machine/shard_table.h"
#include "machine/steps.h"
#include "value/collections/field_ttl.h"
#include "value/collections/views.h"
#include "value/keys/generic.h"

namespace ram::machine {
namespace {

using value::About;
using value::Condition;
using value::ConditionKind;
using value::Operation;
using value::Outcome;
using value::Reveals;

// No real revision reaches this value, even with the jumps that recoveries make.
constexpr Revision kNoRevision{uint64_t{1} << 63};

// If the mark is from a change that is not visible yet, the result matches no real revision but is
// still unique to that change. So two Readings that get the same result see the same state.
Revision mark_at(const store::Reading& reading, uint64_t hash) {
  const Revision mark = reading.store().marks().at(hash);
  return mark > reading.revision() ? kNoRevision + mark.value : mark;
}

const store::Entry* find(const store::Reading& reading, std::string_view table,
                         std::string_view key) {
  const store::Table* const found = reading.table(table);
  return found == nullptr ? nullptr : reading.find(*found, reading.store().key(key));
}

// Requires: `entry` is no tree.
value::Cell plain_cell(const store::Entry& entry) {
  return value::Cell(entry.value(), entry.revision(), entry.end(), nullptr,
                     value::kind_of(entry.type()));
}

value::Cell tree_cell(const store::Entry& entry, const tree::Version& tree) {
  return {value::kind_of(entry.type()), tree, entry.revision(), entry.end()};
}

Revision found_in(const store::Reading& reading, const Condition& condition, About about) {
  if (about == About::kWholeTable) return last_change(reading, condition.table);
  if (about == About::kHistory) return last_change(reading, condition.table, condition.key);
  const store::Entry* const entry = find(reading, condition.table, condition.key);
  return entry == nullptr ? Revision() : entry->revision();
}

bool holds_in(const store::Reading& reading, const Condition& guard) {
  const value::ConditionRow& row = value::row_of(guard.kind);
  if (row.about != About::kRangeRows) return row.holds(found_in(reading, guard, row.about), guard);
  const std::optional<KeyOrder> order = KeyOrder::of(reading, guard.table);
  return order &&
         order->holds(guard, [&](std::string_view key) { return find(reading, guard.table, key); });
}

bool sets_end(const value::OperationRow& row) {
  return !value::is_of_family(row.kind) &&
         std::ranges::find(row.operands, value::Operand::kUntil) != row.operands.end();
}

Asked asked_by(const value::Until& until) {
  if (until.is_same) return Asked::kBefore;
  return until.is_wall ? Asked::kAtWall : Asked::kAfter;
}

}  // namespace

Revision last_change(const store::Reading& reading, std::string_view table, std::string_view key) {
  if (const store::Entry* const entry = find(reading, table, key)) return entry->revision();
  return mark_at(reading, mark_hash(digest_of(table, kTableSeed), key));
}

Revision last_change(const store::Reading& reading, std::string_view table) {
  return mark_at(reading, digest_of(table, kTableSeed));
}

bool has_writes_outside(const store::Reading& reading, std::string_view table) {
  const store::ChangeStamps& marks = reading.store().marks();
  const auto is_set = [&](Revision mark) { return mark && mark <= reading.revision(); };
  bool found = is_set(marks.all());
  reading.tables([&](const store::Table& each) { found |= each.name() != table; });
  const size_t own = digest_of(table, kTableSeed) % store::ChangeStamps::kCount;
  for (size_t mark = 0; mark < store::ChangeStamps::kCount && !found; ++mark) {
    found = mark != own && is_set(marks.own(mark));
  }
  return found;
}

Attempt::Attempt(const store::Reading& reading, const value::Now& now)
    : reading_(&reading),
      hash_seed_(reading.store().hash_seed()),
      served_(reading.store().served_slots()) {
  work_.reset(now);
  if (served_.is_shard()) [[unlikely]]
    self_revision_ = last_change(reading, kShardsTable, kShardSelfKey);
}

// ---- reads ----

Attempt::Table& Attempt::table_of(std::string_view name) {
  const auto found = tables_.find(name);
  return found != tables_.end() ? found->second : add_table(name);
}

[[gnu::noinline]] Attempt::Table& Attempt::add_table(std::string_view name) {
  Table& table = tables_[std::string(name)];
  table.is_system = is_system_table(name);
  if (!table.is_system) table.items.reserve(std::exchange(expected_keys_, 0));
  return table;
}

Attempt::Table& Attempt::look_at(std::string_view name) {
  Table& table = table_of(name);
  if (!std::exchange(table.is_read, true)) table.changed = last_change(*reading_, name);
  return table;
}

value::Cell Attempt::cell_of(std::string_view table, const store::Key& key) {
  const store::Table* const stored = reading_->table(table);
  const store::Entry* const entry = stored == nullptr ? nullptr : reading_->find(*stored, key);
  if (entry == nullptr) return {};
  return entry->is_tree() ? tree_cell(*entry, work_.keep(entry->tree())) : plain_cell(*entry);
}

Attempt::Item& Attempt::item_of(Table& table, std::string_view name, std::string_view key) {
  const store::Key wanted = hashed(key);
  if (Item* const found = table.items.find(wanted)) return *found;
  RAM_CHECK(reading_ != nullptr);
  Item& item = table.items.add(wanted);
  // Constructed in place, because copying a cell that was just written would stall on the cache.
  new (&item.cell) value::Cell(cell_of(name, wanted));
  item.base = item.cell.revision();
  item.base_end = item.cell.end();
  if (item.cell.kind() == Kind::kHash) {
    item.base_field_deadline = value::earliest_field_deadline(value::Views::of(item.cell));
  }
  return item;
}

const Attempt::Item& Attempt::known_item(std::string_view name, std::string_view key) const {
  const Item* const item = tables_.find(name)->second.items.find(hashed(key));
  RAM_CHECK(item != nullptr);
  return *item;
}

void Attempt::refresh(const Table& table, Item& item) {
  if (!is_void(table, item)) return;
  item.cell = value::Cell();
  item.depends_on_base = false;
  item.at = operations_;
}

const value::Cell& Attempt::look(std::string_view name, std::string_view key) {
  if (served_.is_shard()) [[unlikely]]
    has_unserved_key_ |= !is_served(served_, name, key);
  Table& table = table_of(name);
  Item& item = item_of(table, name, key);
  refresh(table, item);
  item.is_read |= item.depends_on_base;
  return item.cell;
}

Asked Attempt::asked(std::string_view name, std::string_view key) const {
  return known_item(name, key).asked;
}

void Attempt::note_ttl_read(std::string_view name, std::string_view key) {
  note_ttl_read(known_item(name, key));
}

// A deadline that is only fixed at the commit reveals nothing about now().
void Attempt::note_ttl_read(const Item& item) {
  const bool is_fixed = item.asked == Asked::kBefore || item.asked == Asked::kAfterRead;
  if (is_fixed && item.cell.end()) read_end_ = item.cell.end();
  reads_ttl_ |= read_end_.has_value();
}

void Attempt::note_field_ttl_read(const End& end) {
  read_end_ = end;
  reads_ttl_ = true;
  has_read_due_field_ |= end.at <= now().elapsed;
}

uint64_t Attempt::size(std::string_view name) {
  if (const std::optional<uint64_t> known = known_size(name)) return *known;
  constexpr size_t kAtOnce = 1'024;
  uint64_t size = 0;
  uint64_t cursor = 0;
  do {
    cursor = scan(name, cursor, kAtOnce, [&size](std::string_view, const value::Cell&) { ++size; });
  } while (cursor != 0);
  return size;
}

std::optional<uint64_t> Attempt::known_size(std::string_view name) {
  Table& table = look_at(name);
  const store::Table* const stored = is_cleared(table) ? nullptr : reading_->table(name);
  std::optional<uint64_t> size = stored == nullptr ? 0 : reading_->size(*stored);
  if (!size) return std::nullopt;
  for (const auto& [key, item] : table.items) {
    if (is_void(table, item)) continue;
    if (item.cell.exists()) ++*size;
    if (stored != nullptr && item.base) --*size;
  }
  return size;
}

uint64_t Attempt::scan(std::string_view name, uint64_t cursor, size_t count,
                       FunctionRef<void(std::string_view key, const value::Cell& cell)> each) {
  Table& table = look_at(name);
  const store::Table* const stored = is_cleared(table) ? nullptr : reading_->table(name);
  if (stored != nullptr) {
    cursor = reading_->scan(*stored, cursor, count, [&](const store::Entry& entry) {
      const Item* const item = table.items.find(hashed(entry.key()));
      if (item == nullptr) {
        each(entry.key(), entry.is_tree() ? tree_cell(entry, entry.tree()) : plain_cell(entry));
      } else if (item->cell.exists()) {
        each(entry.key(), item->cell);
      }
    });
    if (cursor != 0) return cursor;
  }
  for (const auto& [key, item] : table.items.sorted()) {
    const bool was_there = stored != nullptr && item.base;
    if (!is_void(table, item) && item.cell.exists() && !was_there) each(key, item.cell);
  }
  return 0;
}

// ---- editing ----

void Attempt::run(HeadroomBuffer transaction, value::Reply& reply) {
  if (begin_run(reply)) run_kept(transactions_.emplace_back(std::move(transaction)).view(), reply);
}

void Attempt::run(const value::TransactionSections& transaction, value::Reply& reply) {
  if (!begin_run(reply)) return;
  const size_t size = transaction.size();
  char* const copy = static_cast<char*>(copies_.allocate(size, 1));
  RawWriter out(copy);
  transaction.write(out);
  run_kept({copy, size}, reply);
}

void Attempt::run_ahead(HeadroomBuffer transaction, bool is_visible, value::Reply& reply) {
  if (!begin_run(reply)) return;
  ahead_.push_back(transactions_.emplace_back(std::move(transaction)).view());
  if (!is_visible) return;
  const size_t edits = edits_.size();
  const size_t deadlines = deadlines_.size();
  const size_t bytes = work_.bytes();
  const uint64_t parts = work_.parts();
  work_.set_spent(0, 0);
  run_kept(ahead_.back(), reply);
  if (reply.outcome != Outcome::kApplied) ahead_.pop_back();
  for (const Saved& saved : saved_) {
    if (saved.item != nullptr) saved.item->is_read = saved.item->depends_on_base = false;
  }
  edits_.resize(edits);
  deadlines_.resize(deadlines);
  work_.set_spent(bytes, parts);
}

std::vector<HeadroomBuffer> Attempt::take_ahead() {
  close();
  std::vector<HeadroomBuffer> taken;
  for (HeadroomBuffer& transaction : transactions_) {
    if (taken.size() < ahead_.size() && transaction.view().data() == ahead_[taken.size()].data()) {
      taken.push_back(std::move(transaction));
    }
  }
  return taken;
}

bool Attempt::begin_run(value::Reply& reply) {
  reply = value::Reply();
  saved_.clear();
  work_.forget_saved();
  if (is_spent()) reply.outcome = Outcome::kTooLarge;
  return !is_spent();
}

void Attempt::run_kept(std::string_view transaction, value::Reply& reply) {
  value::TransactionReader reader(transaction);
  for (Condition condition; reader.next(condition);) {
    if (holds(condition)) continue;
    reply.outcome = Outcome::kConditionFailed;
    return;
  }

  const Point begin = point();
  begin_step(0);
  value::AnswerWriter answers(reply.answer_bytes);
  reply.outcome = run_steps(reader, answers, *this);
  if (reply.outcome != Outcome::kApplied) {
    // Trees can return only to the start of the last step.
    is_broken_ = step_.saved > begin.saved && work_.has_edited_trees();
    back_to(begin);
    work_.keep_superseded();
    reply.answer_bytes.clear();
    return;
  }
  RAM_CHECK(reader.finished());
  reply.answers = reader.operations();
}

Outcome Attempt::room(size_t answered) const {
  return work_.bytes() + answered > kTransactionBytesMax ? Outcome::kTooLarge : Outcome::kApplied;
}

bool Attempt::holds(const Condition& condition) {
  const value::ConditionRow& row = value::row_of(condition.kind);
  if (row.about == About::kRangeRows) return false;  // that is the guard of another attempt
  if (!row.holds(found(condition, row.about), condition)) return false;
  if (row.about == About::kHistory) histories_.push_back(condition);
  return true;
}

Revision Attempt::found(const Condition& condition, About about) {
  if (about == About::kWholeTable) {
    const bool is_edited = std::ranges::any_of(edits_, [&](const Operation& edit) {
      if (edit.kind == value::OperationKind::kClearAll) return !is_system_table(condition.table);
      return value::names_table(edit.kind) && edit.table == condition.table;
    });
    return is_edited ? kNoRevision : look_at(condition.table).changed;
  }
  const value::Cell& cell = look(condition.table, condition.key);
  if (cell.exists()) return cell.revision() ? cell.revision() : kNoRevision;
  if (about == About::kEntry) return {};
  const Item& item = known_item(condition.table, condition.key);
  const bool was_there = item.base || item.is_written;
  return was_there ? kNoRevision : last_change(*reading_, condition.table, condition.key);
}

Outcome Attempt::operate(const Operation& operation, value::AnswerWriter& answers) {
  ++operations_;
  if (served_.is_shard()) [[unlikely]]
    has_unserved_key_ |= !is_served(served_, operation);
  const value::OperationRow& row = value::row_of(operation.kind);
  Operation edit = operation;
  edit.rule = value::EndRule::kAlways;  // the rule is decided here, by one clock
  edit.until.expires_after_commit =
      edit.until.is_wall;  // later operations of this attempt saw the key
  if (value::is_message(operation.kind)) {
    add(edit);
    answers.nothing();
    return Outcome::kApplied;
  }
  if (row.run == nullptr) {
    // An attempt neither creates nor drops tables.
    if (value::is_of_family(operation.kind)) return Outcome::kWrongKind;
    uint64_t& cleared_at = row.names == value::Names::kEverything
                               ? all_cleared_at_
                               : table_of(operation.table).cleared_at;
    saved_.push_back({.cleared_at = &cleared_at, .cleared_before = cleared_at});
    cleared_at = operations_;
    add(edit);
    answers.nothing();
    return Outcome::kApplied;
  }
  Table& table = table_of(operation.table);
  Item& item = item_of(table, operation.table, operation.key);
  saved_.push_back({.item = &item,
                    .cell = item.cell,
                    .depends_on_base = item.depends_on_base,
                    .is_written = item.is_written,
                    .at = item.at,
                    .asked = item.asked});
  refresh(table, item);
  if (row.reveals == Reveals::kPreviousValue) item.is_read |= item.depends_on_base;
  item.cell.settle();
  // A blind write may have an effect at the commit, even if it changes nothing here.
  bool is_edit = row.reveals != Reveals::kPreviousValue;
  const Outcome outcome = value::is_of_family(operation.kind)
                              ? operate_on(item, operation, answers, edit, is_edit)
                              : row.run(item.cell, operation, answers, work_);
  if (row.reveals == Reveals::kNothing) item.depends_on_base = false;
  item.at = operations_;
  item.is_written |= item.cell.is_touched();
  if (operation.kind == value::OperationKind::kTimeLeft) note_ttl_read(item);
  if (item.cell.is_touched() && sets_end(row)) {
    item.asked = asked_by(operation.until);
    if (item.asked == Asked::kAfter && read_end_ && item.cell.end()) {
      note_deadline(item, saved_.back().cell.end());
    }
  }
  is_edit |= item.cell.is_touched();
  // An expiry time that is past here is also past at the commit.
  if (edit.until.is_wall && !item.cell.exists()) {
    edit = {.kind = value::OperationKind::kErase, .table = operation.table, .key = operation.key};
  }
  if (outcome == Outcome::kApplied && is_edit) add(edit);
  return outcome;
}

// Runs an operation of a family. The log gets neither the steps nor the operations that changed
// nothing, but its hand (cell.h) must hold the same as here. So an operation that fills the hand
// counts as an edit, and one that found the hand empty is marked as such.
Outcome Attempt::operate_on(Item& item, const Operation& operation, value::AnswerWriter& answers,
                            Operation& edit, bool& is_edit) {
  const bool was_empty = work_.is_hand_empty() || (operation.flags & value::kEmptiesHand) != 0;
  const uint64_t fills = work_.hand_fills();
  const Outcome outcome = work_.run(item.cell, operation, answers);
  is_edit |= work_.hand_fills() != fills;
  if (const Operation* const instead = work_.sent_instead()) edit = *instead;
  if (was_empty && value::has_arguments(value::row_of(edit.kind)))
    edit.flags |= value::kEmptiesHand;
  sets_field_ttl_ |= value::sets_field_deadlines(operation) && item.cell.is_touched();
  if (operation.kind == value::kLift) lifted_ = item.asked;
  if (operation.kind == value::kPlace) item.asked = lifted_;
  return outcome;
}

// For the edit that is added next. A deadline that stays the same keeps its wall time, too.
void Attempt::note_deadline(Item& item, const std::optional<End>& before) {
  End end = *item.cell.end();
  if (before && before->at == end.at) {
    end = *before;
  } else if (read_end_->at == end.at) {
    end = *read_end_;
  }
  item.cell.set_end(end);
  item.asked = Asked::kAfterRead;
  deadlines_.emplace_back(edits_.size(), end);
}

void Attempt::fix_deadlines() {
  const auto exactly = [](const End& end) {
    return value::Until{.ms = static_cast<int64_t>(end.at),
                        .is_same = true,
                        .same_wall_ms = static_cast<int64_t>(end.wall)};
  };
  for (const auto& [edit, end] : deadlines_) edits_[edit].until = exactly(end);
  if (!sets_field_ttl_ || !reads_ttl_) return;
  for (Operation& edit : edits_) {
    if (!value::sets_field_deadlines(edit) || edit.until.is_wall || edit.until.ms <= 0) continue;
    if (const std::optional<End> end = value::end_of(edit.until, now())) edit.until = exactly(*end);
  }
}

void Attempt::add(Operation edit) {
  const bool begins_portion = !edits_.empty() && edits_.size() == portion_at_;
  edit.step = begins_portion ? value::Step::kPortion : value::Step::kSame;
  edits_.push_back(edit);
}

// Reads stay guarded, because the caller has seen the failure.
void Attempt::back_to(const Point& point) {
  for (; saved_.size() > point.saved; saved_.pop_back()) {
    const Saved& saved = saved_.back();
    if (saved.item == nullptr) {
      *saved.cleared_at = saved.cleared_before;
    } else {
      saved.item->cell = saved.cell;
      saved.item->depends_on_base = saved.depends_on_base;
      saved.item->is_written = saved.is_written;
      saved.item->at = saved.at;
      saved.item->asked = saved.asked;
    }
  }
  work_.undo();
  edits_.resize(point.edits);
  while (!deadlines_.empty() && deadlines_.back().first >= point.edits) deadlines_.pop_back();
}

bool Attempt::withdraw_portion() {
  if (is_spent() || wrong_kind || has_unserved_key_ || !ahead_.empty()) return false;
  edits_.resize(portion_at_);
  while (!deadlines_.empty() && deadlines_.back().first >= portion_at_) deadlines_.pop_back();
  return true;
}

// The log would refuse them, and with them the edits that follow the undo.
void Attempt::drop_unserved_guards() {
  std::erase_if(histories_, [this](const Condition& guard) { return !is_served(served_, guard); });
  for (auto& [name, table] : tables_) {
    for (auto& [key, item] : table.items) item.is_read &= is_served(served_, name, key);
  }
}

void Attempt::undo() {
  if (std::exchange(has_unserved_key_, false)) drop_unserved_guards();
  edits_.clear();
  ahead_.clear();
  deadlines_.clear();
  portion_at_ = 0;
  is_broken_ = false;
  sets_field_ttl_ = false;
  work_.reset(value::Now(work_.now()));
  work_.set_import(false);
  all_cleared_at_ = 0;
  if (reading_ == nullptr) return;  // after close(), only the guards are of use
  for (auto& [name, table] : tables_) {
    table.cleared_at = 0;
    for (auto& [key, item] : table.items) {
      item.cell = cell_of(name, hashed(key));
      item.depends_on_base = true;
      item.is_written = false;
      item.at = 0;
      item.asked = Asked::kBefore;
    }
  }
}

// ---- commit ----

bool Attempt::guard_unchanged_tables(Revision revision) {
  constexpr size_t kManyGuards = 8;
  bool has_replaced = false;
  for (auto& [name, table] : tables_) {
    size_t guards = 0;
    for (const auto& [key, item] : table.items) {
      if (item.is_read && ++guards == kManyGuards) break;
    }
    if (table.is_read || guards < kManyGuards) continue;
    const Revision changed = last_change(*reading_, name);
    if (changed > revision) continue;
    table.is_read = has_replaced = true;
    table.changed = changed;
  }
  return has_replaced;
}

void Attempt::for_each_guard(FunctionRef<void(const Condition&)> each) const {
  if (served_.is_shard()) [[unlikely]] {
    each({.kind = ConditionKind::kUnchanged,
          .table = kShardsTable,
          .key = kShardSelfKey,
          .revision = self_revision_});
  }
  for (const auto& [name, table] : tables_) {
    if (table.is_read) {
      each({.kind = ConditionKind::kTableUnchanged, .table = name, .revision = table.changed});
      continue;
    }
    for (const RangeGuard& range : table.ranges) {
      each({.kind = ConditionKind::kRangeIs,
            .table = name,
            .key = range.lower,
            .revision = range.newest,
            .upper = range.upper,
            .count = range.count});
    }
    for (const auto& [key, item] : table.items) {
      // Most often the rows of the last range are edited. They need no second guard.
      if (!item.is_read || (!table.ranges.empty() && table.ranges.back().covers(key))) continue;
      const ConditionKind kind = item.base ? ConditionKind::kRevisionIs : ConditionKind::kAbsent;
      each({.kind = kind, .table = name, .key = key, .revision = item.base});
    }
  }
  for (const Condition& history : histories_) each(history);
}

void Attempt::for_each_overdue(
    ElapsedMs time, FunctionRef<void(std::string_view table, std::string_view key)> each) const {
  for (const auto& [name, table] : tables_) {
    for (const auto& [key, item] : table.items) {
      if (item.is_read && item.base_end && item.base_end->at < time) each(name, key);
    }
  }
}

void Attempt::for_each_overdue_hash(
    ElapsedMs time, FunctionRef<void(std::string_view table, std::string_view key)> each) const {
  for (const auto& [name, table] : tables_) {
    for (const auto& [key, item] : table.items) {
      if (item.is_read && item.base_field_deadline.value_or(time) < time) each(name, key);
    }
  }
}

bool Attempt::holds(const store::Reading& later) const {
  bool all = true;
  for_each_guard([&](const Condition& guard) { all = all && holds_in(later, guard); });
  return all;
}

}  // namespace ram::machine
