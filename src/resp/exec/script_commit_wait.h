// Lets a worker sleep through the end of a commit whose callback has answered the client. The next
// job then wakes it, so a lone script costs the worker one sleep instead of two.
//
// The node's thread takes a lock only if it has to wake the worker, and nobody holds that lock for
// more than a few instructions.
//
// Thread-safe. Only one thread may wait, for one commit at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>

#include "resp/exec/await.h"

namespace ram::resp {

class ScriptCommitWait {
 public:
  // The worker has nothing to do after its current jobs, until the next call of need_worker().
  void spare_worker() { state_.fetch_and(~kNeeded); }
  // The worker must continue as soon as no commit is in flight. That is the initial state.
  void need_worker() { set(kNeeded); }
  bool is_worker_needed() const { return (state_.load() & kNeeded) != 0; }

  // For the commit's callback, as its last step: the worker may return and destroy this at once.
  void end_commit(bool needs_worker) { set(needs_worker ? kEnded | kNeeded : kEnded); }
  // Returns after end_commit(): at once if the worker is needed, otherwise within kStall. So an
  // idle worker soon frees its last job.
  void wait(OnStall on_stall) {
    for (;; on_stall()) {
      std::unique_lock lock(signal_.mutex);
      signal_.changed.wait_for(lock, kStall, [this] { return state_.load() == kWakes; });
      if ((state_.fetch_and(~kEnded) & kEnded) != 0) return;
    }
  }

 private:
  static constexpr uint32_t kNeeded = 1;
  static constexpr uint32_t kEnded = 2;
  static constexpr uint32_t kWakes = kNeeded | kEnded;

  void set(uint32_t flags) {
    CommitSignal& signal = signal_;  // which outlives this
    const uint32_t before = state_.fetch_or(flags);
    if (before == kWakes || (before | flags) != kWakes) return;
    // After this, the worker either has yet to check the state, or is waiting.
    std::unique_lock lock(signal.mutex);
    lock.unlock();
    signal.changed.notify_all();
  }

  CommitSignal& signal_ = CommitSignal::take();
  std::atomic<uint32_t> state_ = kNeeded;
};

}  // namespace ram::resp
