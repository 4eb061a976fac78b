#include "machine/dry_run.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "machine/steps.h"
#include "tree/allocator.h"

namespace ram::machine {
namespace {

// A worker for run_steps().
class DryRun {
 public:
  explicit DryRun(const store::Store& store) : store_(store) {
    work_.reset({.level = store.level()});
  }

  void begin_step(uint32_t alone) {
    can_undo_ = alone != 0;
    work_.save();
    forget_saved();
  }

  value::Outcome operate(const value::Operation& operation, value::AnswerWriter& answers) {
    const value::OperationRow& row = value::row_of(operation.kind);
    if (row.run == nullptr) {
      names_table_ |= !value::is_message(operation.kind);
      answers.nothing();
      return value::Outcome::kApplied;
    }
    if (!can_undo_) forget_saved();
    value::Cell& cell = cell_for(operation.table, operation.key);
    saved_.emplace_back(&cell, cell);
    return value::run_operation(row, cell, operation, answers, work_);
  }

  value::Outcome room(size_t answered) const {
    const bool stops = names_table_ || work_.bytes() + answered > kTransactionBytesMax;
    return stops ? value::Outcome::kTooLarge : value::Outcome::kApplied;
  }

  void undo_step(size_t answered) {
    for (; !saved_.empty(); saved_.pop_back()) *saved_.back().first = saved_.back().second;
    work_.undo();
    work_.spend(answered);
  }

  void for_each_written(OnWritten each) const {
    for (const auto& [name, cell] : cells_) {
      if (cell.is_touched()) each(name.first, name.second, cell);
    }
  }

 private:
  void forget_saved() {
    saved_.clear();
    work_.forget_saved();
  }

  value::Cell& cell_for(std::string_view table, std::string_view key) {
    const auto [found, is_new] = cells_.try_emplace({table, key});
    value::Cell& cell = found->second;
    const store::Table* const stored = is_new ? store_.find_table(table) : nullptr;
    const store::Entry* const entry =
        stored == nullptr ? nullptr : store_.find(*stored, store_.key(key));
    if (entry == nullptr) return cell;
    const Kind kind = value::kind_of(entry->type());
    cell = entry->is_tree()
               ? value::Cell(kind, work_.keep(entry->tree()), entry->revision(), entry->end())
               : value::Cell(entry->value(), entry->revision(), entry->end(), nullptr, kind);
    return cell;
  }

  const store::Store& store_;
  // With an allocator, searches have the limits of the log, and not those of an attempt.
  tree::HeapAllocator heap_;
  value::Work work_{&heap_};
  std::map<std::pair<std::string_view, std::string_view>, value::Cell> cells_;
  std::vector<std::pair<value::Cell*, value::Cell>> saved_;  // as they were before this step
  bool can_undo_ = false;
  bool names_table_ = false;
};

}  // namespace

bool dry_run(const store::Store& store, std::string_view transaction, OnWritten each) {
  DryRun run(store);
  value::TransactionReader reader(transaction);
  std::string answer_bytes;
  value::AnswerWriter answers(answer_bytes);
  if (run_steps(reader, answers, run) != value::Outcome::kApplied) return false;
  run.for_each_written(each);
  return true;
}

}  // namespace ram::machine
