// Estimates, at the node that sends a transaction, the work of applying it. The estimate decides
// when a record is closed and bounds the records in flight, so that no pipeline fails with
// kOverloaded or stalls the nodes.
//
// It adds up the forecasts in the operation table, in the unit of value/key_work.h.
//
// The sizes of values come from the store, and from this node's earlier writes that are not applied
// yet. The unapplied writes of other nodes are unknown.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "node/memory/growth.h"
#include "store/store.h"
#include "value/key_work.h"
#include "value/operation.h"

namespace ram::node {

// A record is closed at this much work.
inline constexpr size_t kRecordWorkWanted = size_t{16} << 20;
// A node may apply the records in flight of all origins in one pass. This takes about 20 ms.
inline constexpr size_t kWorkInFlightMax = size_t{64} << 20;

struct WriteSurvey {
  size_t work = 0;
  // The rest is noted here to save other passes over the transaction.
  // growth_bound_of() less the transaction's size; 0: unknown, or it depends on the store.
  int64_t growth_overhead = 0;
  bool names_owner = false;

  bool operator==(const WriteSurvey&) const = default;
};

class WorkEstimator {
 public:
  // Call it before a group of writes. This node's writes up to `applied` are applied, and no write
  // that was surveyed so far gets a number above `last`.
  void note_progress(Sequence applied, Sequence last) {
    if (applied < last && applied < last_of_older_) return;
    generation_ += applied < last ? 1U : 2U;
    last_of_older_ = last;
  }

  // Call it for each write, in order.
  WriteSurvey survey(const store::Store& store, std::string_view transaction) {
    if (is_short_and_plain(transaction)) {
      return {.work = kPlainWork, .growth_overhead = kKeyOverheadBytes};
    }
    return survey_operations(store, transaction);
  }

 private:
  static constexpr size_t kPlainWork = 2'048;
  static constexpr size_t kSlots = 1'024;

  // Shared by all keys with the same hash. A slot covers two generations of writes; older writes
  // are already applied.
  struct Slot {
    uint64_t generation = 0;
    value::Additions all;
    value::Additions newer;  // those of `generation`
  };

  // One put, addition or deletion of level 0, without a condition.
  static bool is_short_and_plain(std::string_view bytes) {
    using enum value::OperationKind;
    if (bytes.size() < 3 || bytes.size() > kPlainWork / 2 || bytes[0] != 0 || bytes[1] != 1) {
      return false;
    }
    const auto kind = static_cast<value::OperationKind>(bytes[2]);
    return kind == kPut || kind == kAdd || kind == kErase;
  }
  WriteSurvey survey_operations(const store::Store& store, std::string_view transaction);
  Slot& slot_of(uint64_t hash);

  std::vector<Slot> slots_;  // empty until it is needed
  uint64_t generation_ = 0;
  Sequence last_of_older_;
};

}  // namespace ram::node
