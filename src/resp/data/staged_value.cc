#include "resp/data/staged_value.h"

#include <chrono>
#include <random>
#include <utility>

#include "api/detail.h"
#include "api/server_port.h"
#include "base/hex.h"
#include "base/limits.h"
#include "resp/registry/run_memory.h"
#include "value/keys/generic.h"
#include "value/keys/key_events.h"
#include "value/operation_table.h"
#include "value/tables/staged_table.h"

namespace ram::resp {
namespace {

// Each part renews this TTL, so the value of a node that has died expires. If it expires too early,
// the next part fails like a conflict.
constexpr std::chrono::seconds kStagedTtl{10};

std::string new_staged_key() {
  std::random_device device;  // tidy: chance: it must differ from the keys of all other nodes
  std::uniform_int_distribution<uint64_t> any;
  return hex_of(any(device)) + hex_of(any(device));
}

}  // namespace

bool EditSize::fits(const Attempt* attempt) const {
  // For the guards, and for a few more commands.
  constexpr EditSize kSpare{.parts = 4'096, .bytes = size_t{256} << 10};
  // Smaller results are not worth a pass over the attempt's edits, or a round trip each.
  if (attempt != nullptr && (parts >= kSpare.parts || bytes >= kSpare.bytes)) {
    return StagedParts::has_room(*attempt, parts + kSpare.parts, bytes + kSpare.bytes);
  }
  return parts + kSpare.parts <= kTransactionParts && bytes + kSpare.bytes <= kTransactionBytesMax;
}

StagedValue::StagedValue(UpdateCall& call, bool is_computed)
    : call_(call), is_computed_(is_computed), key_(new_staged_key()) {}

bool StagedValue::finish_part() {
  if (!may_go_on(call_.memory)) {
    call_.over_limit = kNoClientMemory;
    return false;
  }
  // This must be the last edit: the parts of later values repeat it.
  part_.expire(value::kStagedTable, key_, kStagedTtl);
  // Without the first part, the attempt would have nothing to move.
  const bool is_visible = std::exchange(is_first_, false) || is_computed_;
  const Result<BatchResult> added =
      StagedParts::add(call_.attempt, std::exchange(part_, Batch()), is_visible);
  part_.if_present(value::kStagedTable, key_);
  if (!added.ok()) call_.over_limit = error_line(added.status());
  return added.ok() && added->outcome == Outcome::kApplied;
}

void StagedValue::move_to(Batch& batch, std::string_view table, std::string_view to,
                          std::string_view event) const {
  Detail::add(batch, {.kind = value::kLift, .table = value::kStagedTable, .key = key_});
  if (call_.names_events()) batch.publish(value::kCalledChannel, event);
  Detail::add(batch, {.kind = value::kPlace, .table = table, .key = to});
  if (call_.names_events()) batch.publish(value::kCalledChannel, value::kNoEvent);
  batch.persist(table, to);
}

}  // namespace ram::resp
