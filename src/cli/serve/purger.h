// Returns the allocator's free pages to the system before they make the process larger.
//
// jemalloc keeps freed pages for seconds, while slabs and other arenas map new ones. Purging always
// would cost a quarter more CPU time, because the pages then fault in again. So the purger acts
// only if they exceed an allowance, or after a large release.
//
// A process grows only by page faults. While there are some, a thread watches the allocator and
// purges it. Otherwise that thread sleeps, and free pages are reused or decay.
//
// One thread calls look().
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>

#include "base/clock.h"
#include "base/sized_thread.h"

namespace ram::cli {

class Purger {
 public:
  static constexpr size_t kNoAllowance = SIZE_MAX;  // there is plenty of room

  // Starts no thread, and never purges, without jemalloc.
  Purger();
  Purger(const Purger&) = delete;
  ~Purger();

  // Call it in each turn of the node's loop. It costs a comparison, and at most one cheap system
  // call in 2 ms.
  void look(Instant now, size_t allowance_bytes) {
    if (now >= next_look_) look_for_faults(now, allowance_bytes);
  }

 private:
  void look_for_faults(Instant now, size_t allowance_bytes);
  void run();

  Instant next_look_ = kNever;
  // relaxed, both: a stale value delays a purge by one interval.
  std::atomic<size_t> allowance_bytes_{kNoAllowance};
  std::atomic<int64_t> faults_seen_{0};  // when the thread last read the allocator's figures

  std::mutex mutex_;
  std::condition_variable changed_;
  std::atomic<bool> is_watching_{false};  // written under the mutex
  bool is_stopping_ = false;
  SizedThread thread_;
};

}  // namespace ram::cli
