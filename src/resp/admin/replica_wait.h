// WAIT and WAITAOF, in a form that can be cancelled.
//
// The node cannot cancel a wait, so a long wait is split into slices, and a cancelled one ends with
// its current slice. A later slice also waits for later writes, so it never counts too many
// replicas.
//
// Thread-safe. Shared with the node's callback.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "ram/node.h"
#include "resp/protocol/reply.h"
#include "resp/push/completions.h"

namespace ram::resp {

class ReplicaWait : public std::enable_shared_from_this<ReplicaWait> {
 public:
  enum class Goal : uint8_t { kReceived, kSynced };

  // An empty `timeout` means no limit. `node` and `clock` live until the reply, or until cancel().
  ReplicaWait(Node& node, const Clock& clock, Goal goal, SyncedNodes wanted,
              std::optional<Duration> timeout, Finish finish)
      : node_(node), clock_(clock), goal_(goal), wanted_(wanted), left_(timeout), finish_(finish) {}

  void start() {
    const Duration slice = std::min(left_.value_or(kSlice), kSlice);
    if (left_) *left_ -= slice;
    ask(slice,
        [self = shared_from_this(), asked = clock_.now()](const Result<SyncedNodes>& copies) {
          if (copies.ok() && self->continues(*copies, asked)) return;
          self->answer(copies);
        });
  }

  // Replies now: with `error`, or with the current count if that is empty.
  void interrupt(std::string_view error) {
    cancel();
    if (error.empty()) {
      ask(Duration::zero(),
          [self = shared_from_this()](const Result<SyncedNodes>& copies) { self->answer(copies); });
    } else if (!is_answered_.exchange(true)) {
      finish_([line = std::string(error)](Reply& reply) { reply.error(line); });
    }
  }

  void cancel() {
    const std::lock_guard lock(mutex_);
    is_cancelled_ = true;
  }

 private:
  static constexpr Duration kSlice = std::chrono::seconds(10);

  void ask(Duration timeout, Callback<Result<SyncedNodes>> done) const {
    if (goal_ == Goal::kSynced) return node_.wait_for_syncs(wanted_, timeout, std::move(done));
    node_.wait_for_copies(
        wanted_.others, timeout, [done = std::move(done)](const Result<size_t>& copies) {
          copies.ok() ? done(SyncedNodes{.others = *copies}) : done(copies.status());
        });
  }

  void answer(const Result<SyncedNodes>& copies) {
    if (is_answered_.exchange(true)) return;
    answer_with(finish_, [goal = goal_](SyncedNodes reached, Reply& to) {
      if (goal == Goal::kSynced) {
        to.array(2);
        to.integer(static_cast<uint64_t>(reached.local));
      }
      to.integer(uint64_t{reached.others});
    })(copies);
  }

  bool continues(SyncedNodes copies, Instant asked) {
    const std::lock_guard lock(mutex_);
    const bool is_enough = copies.others >= wanted_.others && (copies.local || !wanted_.local);
    if (is_cancelled_ || is_enough || left_ == Duration::zero()) return false;
    // A node that stops, or has too many waits, answers early.
    if (clock_.now() - asked < kSlice / 2) return false;
    start();
    return true;
  }

  Node& node_;
  const Clock& clock_;
  const Goal goal_;
  const SyncedNodes wanted_;
  std::optional<Duration> left_;
  const Finish finish_;
  std::atomic<bool> is_answered_ = false;
  std::mutex mutex_;
  bool is_cancelled_ = false;  // under mutex_
};

}  // namespace ram::resp
