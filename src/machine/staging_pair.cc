// A *pair* is a transaction of a few operations on at most two keys, without steps, such as a
// move or a rename. It needs two cells, and none of the bookkeeping of staging.cc.
//
// A *move* is a pair in one table that only takes elements from its first key. Those edits can run
// again without the second key, so the first key can be in a series (staging_series.cc).
#include <cstddef>
#include <cstdint>
#include <utility>

#include "machine/shard_table.h"
#include "machine/staging.h"
#include "store/same_bytes.h"
#include "value/collections/list.h"
#include "value/collections/set.h"
#include "value/collections/sorted_set.h"
#include "value/operation_table.h"
#include "value/tables/import_mode.h"

namespace ram::machine {
namespace {

// Each destination takes a text of Work, which is reused only after the series.
constexpr size_t kSeriesMovesMax = 64;

// If one of these changes its key, it makes the same change with an empty hand.
bool takes_elements(value::OperationKind kind) {
  return kind == value::kListPeek || kind == value::kListPop || kind == value::kSetMoveOut ||
         kind == value::kSortedSetPop;
}

bool adds_from_hand(value::OperationKind kind) {
  return kind == value::kListPushHand || kind == value::kSetMoveIn;
}

// The codec hands out the very same view for the table of the first operation.
bool have_same_table(const value::Operation& one, const value::Operation& other) {
  return one.table.data() == other.table.data() || store::same_bytes(one.table, other.table);
}

bool have_same_key(const value::Operation& one, const value::Operation& other) {
  return store::same_bytes(one.key, other.key) && have_same_table(one, other);
}

}  // namespace

[[gnu::noinline, gnu::flatten]] Staging::PairShape Staging::shape_of_pair(
    uint32_t operations) const {
  if (operations < 2 || operations > ReadAhead::kReach) return {};
  const value::Operation& first = parts_->peek(0);
  const value::Operation* second = nullptr;
  bool is_move = true;
  for (uint32_t i = 0; i < operations; ++i) {
    const value::Operation& operation = parts_->peek(i);
    if (operation.step != value::Step::kSame || operation.kind == value::OperationKind::kOwn ||
        operation.kind == value::kImport || value::row_of(operation.kind).run == nullptr ||
        (served_.is_shard() && !is_served(served_, operation))) {
      return {};
    }
    const bool is_on_first = i == 0 || have_same_key(operation, first);
    is_move &= takes_elements(operation.kind) || (!is_on_first && adds_from_hand(operation.kind));
    if (is_on_first) continue;
    if (second != nullptr && !have_same_key(operation, *second)) return {};
    second = &operation;
  }
  if (second != nullptr && !have_same_table(*second, first)) {
    if (table_if_single(second) == nullptr) return {};
    is_move = false;
  }
  return {table_if_single(&first), is_move};
}

[[gnu::noinline, gnu::flatten]] value::Outcome Staging::run_pair(ReadAhead& parts,
                                                                 value::AnswerWriter& answers) {
  Item& first = single_.item;
  pair_.is_current = true;
  pair_.has_second = false;
  pair_.first_edits.clear();
  const value::Operation& leading = parts.peek(0);
  while (parts.operations_left() > 0) {
    value::Operation& operation = parts.take_operation();
    if (&operation == &leading && series_.empty()) look_up(single_, operation);
    const bool is_on_first = &operation == &leading || (parts.key_hash() == first.key.hash &&
                                                        have_same_key(operation, leading));
    if (!is_on_first && !std::exchange(pair_.has_second, true)) {
      pair_.second.table = tables_.find(operation.table);
      look_up(pair_.second, operation);
    }
    operation.revision = meant_by(operation.revision);
    const uint32_t touches = first.cell.touches();
    const value::Outcome outcome = value::run_operation(
        value::row_of(operation.kind), (is_on_first ? first : pair_.second.item).cell, operation,
        answers, work_);
    if (const value::Outcome left = room(answers.mark().bytes); left != value::Outcome::kApplied) {
      return left;
    }
    if (outcome != value::Outcome::kApplied) return outcome;
    if (first.cell.touches() != touches) pair_.first_edits.push_back(&operation);
  }
  changes_ = first.cell.is_touched() || (pair_.has_second && pair_.second.item.cell.is_touched());
  return value::Outcome::kApplied;
}

[[gnu::noinline]] bool Staging::move_continues_series() const {
  // No other change may come between the edits of a paged string (change_sink.h).
  if (!single_.item.cell.is_collection() || series_.size() >= kSeriesMovesMax) return false;
  const PairShape next = shape_of_pair(parts_->next_operations_on(single_.item.key.hash));
  return next.is_move && next.table == single_.table &&
         store::same_bytes(parts_->peek(0).key, single_.item.key.bytes);
}

// False: the first key has to be written by itself.
bool Staging::add_move_to_series(Revision revision, ChangeSink* sink) {
  Item& item = single_.item;
  if (!series_.empty()) {
    count_skipped_write(*single_.table, item);
  } else if (!item.cell.is_tree() || !pair_.is_move || !series_continues()) {
    return false;
  }
  for (const value::Operation* const edit : pair_.first_edits) series_.push_back(*edit);
  report_in_series(revision, sink);
  return true;
}

[[gnu::noinline]] void Staging::apply_pair(Revision revision, ChangeSink* sink) {
  Tables::Table& table = *single_.table;
  if (single_.item.cell.is_touched()) {
    if (!add_move_to_series(revision, sink)) {
      write(table, single_.table_name, single_.item, revision, sink);
    }
  } else if (!series_.empty()) {
    // The table's mark must get the revisions in order.
    put(table, single_.item, series_revision_);
    series_.clear();
  }
  const Single& second = pair_.second;
  if (pair_.has_second && second.item.cell.is_touched()) {
    write(*second.table, second.table_name, second.item, revision, sink);
  }
  tables_.commit_orders(revision);
  const bool has_other_table = pair_.has_second && second.table != &table;
  if (tables_.size(table) == 0) tables_.drop(table);
  if (has_other_table && tables_.size(*second.table) == 0) tables_.drop(*second.table);
}

}  // namespace ram::machine
