// Recognizes transactions that would change nothing because a key is absent or present, and
// computes their replies: a pop of an absent list, say, or a put-if-absent of an existing key.
//
// It looks only at whether keys exist. So it costs a lookup for each key, and no reply depends on
// the time. What depends on a value, such as the consumers of a stream, is not recognized.
//
// Valid until the store changes. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/cluster_time.h"
#include "base/served_slots.h"
#include "store/store.h"
#include "tree/allocator.h"
#include "value/answer.h"
#include "value/cell.h"
#include "value/operation.h"

namespace ram::machine {

class NoOpCheck {
 public:
  // A key that expires by `horizon` may be gone when a commit would be applied, so a transaction
  // that names one is not recognized. `store` outlives this object.
  NoOpCheck(const store::Store& store, ServedSlots served, ElapsedMs horizon);

  // The reply that applying `transaction` would give, or nullopt if it is not recognized.
  // Requires: it is well formed.
  std::optional<value::Reply> reply_to(std::string_view transaction);

 private:
  template <class Operations, class Worker>
  friend value::Outcome run_steps(Operations& transaction, value::AnswerWriter& answers,
                                  Worker& worker);
  void begin_step(uint32_t /*alone*/) {}
  value::Outcome operate(const value::Operation& operation, value::AnswerWriter& answers);
  value::Outcome room(size_t /*answered*/) const {
    return has_given_up_ ? value::Outcome::kTooLarge : value::Outcome::kApplied;
  }
  void undo_step(size_t /*answered*/) {}

  // Null if the key is absent. It gives up if a commit might see the key differently.
  const store::Entry* find(std::string_view table, std::string_view key);

  const store::Store& store_;
  const ServedSlots served_;
  const ElapsedMs horizon_;
  const bool has_imports_;
  tree::HeapAllocator heap_;  // without an allocator, operations would run as in an attempt
  value::Work work_{&heap_};
  bool has_given_up_ = false;  // on the current transaction
};

}  // namespace ram::machine
