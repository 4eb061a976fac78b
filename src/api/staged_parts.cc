// StagedParts (value/staged_values.h).
#include <string>
#include <utility>

#include "api/attempt_inside.h"
#include "api/batch_access.h"
#include "value/staged_values.h"

namespace ram {

uint64_t StagedParts::counted(const Attempt& attempt) {
  return attempt.edits_->attempt.element_parts() + attempt.edits_->attempt.edits().size();
}

bool StagedParts::has_any(const Attempt& attempt) {
  return !attempt.edits_->attempt.ahead().empty();
}

Result<BatchResult> StagedParts::add(Attempt& attempt, Batch part, bool is_visible) {
  machine::Attempt& inside = attempt.edits_->attempt;
  if (inside.wrong_kind) return attempt_met_collection();
  Result<HeadroomBuffer> transaction = BatchAccess::take(std::move(part));
  if (!transaction.ok()) return transaction.status();
  size_t bytes = transaction->size();
  for (const std::string_view earlier : inside.ahead()) bytes += earlier.size();
  if (bytes > kStagedBytesMax) {
    return Status::invalid("the results of one transaction can take " +
                           std::to_string(kStagedBytesMax) + " bytes; nothing was applied");
  }
  value::Reply reply;
  inside.run_ahead(*std::move(transaction), is_visible, reply);
  return BatchAccess::result_of(reply, {});
}

std::vector<Batch> StagedParts::batches(const Attempt& attempt, Batch& cleanup) {
  constexpr size_t kGuardsMax = 64;
  const machine::Attempt& inside = attempt.edits_->attempt;
  Batch guarded;
  size_t guards = 0;
  inside.for_each_guard([&](const value::Condition& guard) {
    if (++guards <= kGuardsMax) BatchAccess::condition(guarded, guard);
  });
  std::vector<Batch> parts;
  std::string_view key;
  for (const std::string_view transaction : inside.ahead()) {
    Batch& part = parts.emplace_back(guarded);
    value::TransactionReader reader(transaction);
    for (value::Condition own; reader.next(own);) BatchAccess::condition(part, own);
    for (value::Operation edit; reader.next(edit);) {
      BatchAccess::edit(part, edit);
      if (std::exchange(key, edit.key) != edit.key) cleanup.erase(edit.table, key);
    }
  }
  return parts;
}

}  // namespace ram
