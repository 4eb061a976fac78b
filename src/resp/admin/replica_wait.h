// WAIT, in a form that can be cancelled.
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

#include "base/clock.h"
#include "ram/node.h"
#include "resp/protocol/reply.h"
#include "resp/push/completions.h"

namespace ram::resp {

class ReplicaWait : public std::enable_shared_from_this<ReplicaWait> {
 public:
  // An empty `timeout` means no limit. `node` and `clock` live until the reply, or until cancel().
  ReplicaWait(Node& node, const Clock& clock, size_t wanted, std::optional<Duration> timeout,
              Finish finish)
      : node_(node), clock_(clock), wanted_(wanted), left_(timeout), finish_(finish) {}

  void start() {
    const Duration slice = std::min(left_.value_or(kSlice), kSlice);
    if (left_) *left_ -= slice;
    node_.wait_for_copies(
        wanted_, slice,
        [self = shared_from_this(), asked = clock_.now()](const Result<size_t>& copies) {
          if (copies.ok() && self->continues(*copies, asked)) return;
          self->answer(copies);
        });
  }

  // Replies now: with `error`, or with the current count if that is empty.
  void interrupt(std::string_view error) {
    cancel();
    if (error.empty()) {
      node_.wait_for_copies(
          wanted_, Duration::zero(),
          [self = shared_from_this()](const Result<size_t>& copies) { self->answer(copies); });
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

  void answer(const Result<size_t>& copies) {
    if (is_answered_.exchange(true)) return;
    answer_with(finish_, [](size_t count, Reply& to) { to.integer(uint64_t{count}); })(copies);
  }

  bool continues(size_t copies, Instant asked) {
    const std::lock_guard lock(mutex_);
    if (is_cancelled_ || copies >= wanted_ || left_ == Duration::zero()) return false;
    // A node that stops, or has too many waits, answers early.
    if (clock_.now() - asked < kSlice / 2) return false;
    start();
    return true;
  }

  Node& node_;
  const Clock& clock_;
  const size_t wanted_;
  std::optional<Duration> left_;
  const Finish finish_;
  std::atomic<bool> is_answered_ = false;
  std::mutex mutex_;
  bool is_cancelled_ = false;  // under mutex_
};

}  // namespace ram::resp
