// The inside of a Batch: what only this library may see.
//
// As thread-safe as the Batch.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/headroom_buffer.h"
#include "base/level.h"
#include "base/limits.h"
#include "channels/subscriptions.h"
#include "ram/batch.h"
#include "ram/status.h"
#include "value/answer.h"
#include "value/operation.h"
#include "value/transaction_sections.h"

namespace ram {

// In the place of an Ending's cluster time, which is never so low, while an attempt has set the end
// and the log has not worked it out: it is what the Ending has `left`, or when it is `at`.
inline constexpr std::chrono::milliseconds kEndsAfterLeft{0};
inline constexpr std::chrono::milliseconds kEndsAtWall{-1};

// As kForever, or more than any unit can say. Clients of the Redis protocol mean what is between:
// some set keys to end in 9999999999 s, and want to see that.
inline bool is_for_ever(const Until& end) {
  if (end.is_wall() || end.same()) return false;
  return end.time() == Until(kForever).time() || end.time() == std::chrono::milliseconds::max();
}

inline Status range_hid_keys(const std::string& table) {
  return Status::invalid("the transaction read a range of " + table +
                         ", which has keys but is not ordered, so the range looked empty; not "
                         "applied; declare the table with Node::create_table() before its first "
                         "write");
}

class BatchAccess {
 public:
  // One more part, at the end of its sort.
  static Batch& condition(Batch& batch, const value::Condition& part);
  static Batch& edit(Batch& batch, const value::Operation& part);
  // The forms that the log has.
  static value::Until logged(const Until& end);
  static value::EndRule logged(EndRule rule);
  // Something in it is beyond a limit.
  static void refuse(Batch& batch) { batch.too_large_ = true; }
  static void refuse_for_hidden_keys(Batch& batch) { batch.misuse_ = Batch::Misuse::kHiddenKeys; }
  static bool allows_oom(const Batch& batch) { return batch.allows_oom_; }

  // As owners::Writers.
  static std::vector<uint64_t>& writers_of(Batch& batch) { return batch.writers_; }

  // As in FlushedBy; usually null.
  static std::shared_ptr<const std::string>& flushed_by(Batch& batch) { return batch.flushed_by_; }

  // What is known of the answers to a batch before it is committed.
  struct Expected {
    std::vector<Batch::Step> steps;  // into which they fall
    // How many subscribers it reaches, which the log does not know: by the number of the edit.
    std::vector<std::pair<uint32_t, uint64_t>> reached;

    bool empty() const { return steps.empty() && reached.empty(); }
  };
  // Whether expected_of() is not empty.
  static bool has_expectations(const Batch& batch) {
    return !batch.steps_.empty() || !batch.published_.empty();
  }
  // To be asked before it is taken.
  static Expected expected_of(const Batch& batch, const channels::Subscriptions& audience);
  // The same, in the memory of `expected`.
  static void expect(const Batch& batch, const channels::Subscriptions& audience,
                     Expected& expected);
  // What `reply` says to who sent that batch. Not applied: kInvalid, kOverloaded.
  static Result<BatchResult> result_of(const value::Reply& reply, const Expected& expected);
  // The same, in the memory of `result`.
  static Status read(const value::Reply& reply, const Expected& expected, BatchResult& result);

  // The transaction that `batch` describes, as bytes (value/transaction_codec.h); the batch is
  // spent. Not applied: kInvalid, something in it is beyond its limit.
  static Result<HeadroomBuffer> take(Batch batch);

  // The parts of take(), for a caller that copies short transactions.
  static value::TransactionSections sections_of(const Batch& batch) {
    std::string_view edits = batch.edit_bytes_;
    edits.remove_prefix(std::min(HeadroomBuffer::kRoom, edits.size()));
    return {batch.conditions_, batch.condition_bytes_, batch.edits_, edits, Level{batch.level_}};
  }
  static bool is_valid(const Batch& batch) {
    return batch.misuse_ == Batch::Misuse::kNone && !batch.too_large_ &&
           parts_of(batch) <= kTransactionParts &&
           sections_of(batch).size() <= kTransactionBytesMax;
  }
  // Requires: !is_valid().
  static Status why_invalid(const Batch& batch);
  // Requires: is_valid().
  static HeadroomBuffer take_valid(Batch& batch);
  // Makes `batch` empty. It keeps its memory if its bytes take at most `kept_max`.
  static void clear(Batch& batch, size_t kept_max);

 private:
  static size_t parts_of(const Batch& batch) {
    return batch.conditions_ + batch.edits_ + batch.element_parts_;
  }
  static void require(Batch& batch, Level level);
  static bool add(Batch& batch, const value::Operation& part);
  // Adds a condition or an edit to the last step.
  static bool add_to_step(Batch& batch, value::Operation part);
  // For an operation of a family. False: it is beyond a limit, or malformed.
  static bool count_arguments(Batch& batch, const value::Operation& part);
  static Batch& step_condition(Batch& batch, const value::Condition& part);
};

}  // namespace ram
