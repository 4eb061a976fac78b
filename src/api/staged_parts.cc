// The parts of an Attempt's large values (value/staged_values.h).
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "api/attempt_inside.h"
#include "api/batch_access.h"
#include "api/server_port.h"
#include "base/limits.h"
#include "value/staged_values.h"

namespace ram {

bool StagedParts::has_room(const Attempt& attempt, uint64_t parts, uint64_t bytes) {
  constexpr size_t kEditOverheadBytes = 16;
  const machine::Attempt& inside = AttemptAccess::edits(attempt).attempt;
  for (const value::Operation& edit : inside.edits()) {
    bytes += kEditOverheadBytes + edit.table.size() + edit.key.size() + edit.value.size();
  }
  return parts + inside.element_parts() + inside.edits().size() <= kTransactionParts &&
         bytes <= kTransactionBytesMax;
}

bool StagedParts::has_any(const Attempt& attempt) {
  return !AttemptAccess::edits(attempt).attempt.ahead().empty();
}

Result<BatchResult> StagedParts::add(Attempt& attempt, Batch part, bool is_visible) {
  machine::Attempt& inside = AttemptAccess::edits(attempt).attempt;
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
  // The batch has grown by doubling, so an exact copy takes about half of its memory.
  inside.run_ahead(std::string(transaction->view()), is_visible, reply);
  return BatchAccess::result_of(reply, {});
}

std::vector<Batch> StagedParts::batches(Attempt& attempt, Batch& cleanup) {
  constexpr size_t kGuardsMax = 64;
  machine::Attempt& inside = AttemptAccess::edits(attempt).attempt;
  Batch guarded;
  size_t guards = 0;
  inside.for_each_guard([&](const value::Condition& guard) {
    if (++guards <= kGuardsMax) BatchAccess::condition(guarded, guard);
  });
  std::vector<Batch> parts;
  std::vector<value::Operation> renewals;  // the last edit of each value, which sets its TTL
  std::deque<std::string> names;           // that those refer to
  for (HeadroomBuffer& taken : inside.take_ahead()) {
    const HeadroomBuffer transaction = std::move(taken);  // to free it before the next is copied
    Batch& part = parts.emplace_back(guarded);
    value::TransactionReader reader(transaction.view());
    for (value::Condition own; reader.next(own);) BatchAccess::condition(part, own);
    for (value::Operation edit; reader.next(edit);) {
      BatchAccess::edit(part, edit);
      if (renewals.empty() || renewals.back().key != edit.key) {
        cleanup.erase(edit.table, edit.key);
        renewals.emplace_back();
      }
      renewals.back() = edit;
    }
    renewals.back().table = names.emplace_back(renewals.back().table);
    renewals.back().key = names.emplace_back(renewals.back().key);
    renewals.back().value = names.emplace_back(renewals.back().value);
    // The finished values must not expire while this one is sent.
    for (size_t i = 0; i + 1 < renewals.size(); ++i) BatchAccess::edit(part, renewals[i]);
  }
  return parts;
}

}  // namespace ram
