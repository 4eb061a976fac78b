// Keeps the memory that the stores hold below a ceiling, by making writes pay for compaction.
//
// Memory is *short* within a sixteenth of the ceiling. A pass then starts as soon as it can free
// something. Its slabs become empty only near its end, so each byte of growth buys a share of the
// pass, such that the pass ends before half of the remaining room is gone.
//
// `held` is StoreSlot::held_bytes() throughout.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>

#include "store/compaction.h"

namespace ram::store {

class CompactionCeiling {
 public:
  static constexpr size_t kNone = SIZE_MAX;
  // Some 20 ms. Only a turn that has written megabytes beside many small keys owes that much.
  static constexpr size_t kBudgetMax = 200'000;

  // Call it regularly: deletes make a pass worthwhile without changing what is held.
  void set(size_t bytes);
  bool is_set() const { return bytes_ != kNone; }
  bool is_short(size_t held) const { return held > short_from_; }

  // Whether to start a pass at once. Requires: none is running.
  bool wants_pass(size_t held, const Compaction& compaction);
  // Charges for the growth since the last call. Returns the budget of a step, or 0 if none is due.
  // What exceeds kBudgetMax stays owed. Requires: is_short(held).
  size_t charge(size_t held, Compaction& compaction);

 private:
  size_t bytes_ = kNone;
  size_t short_from_ = kNone;
  size_t held_at_look_ = 0;  // when wants_pass() last added up the holes
  size_t held_at_payment_ = 0;
  size_t owed_ = 0;  // in units of a step's budget
};

}  // namespace ram::store
