// Blocking wrappers for the node's callback API, for threads that have nothing else to do.
//
// Never call these on the node's thread or the loop thread.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/function_ref.h"
#include "base/waiter.h"
#include "ram/node.h"

namespace ram::resp {

// A wait that is longer than a usual round trip, as behind a long reservation, is a stall. An
// OnStall is called once in each such period.
inline constexpr std::chrono::milliseconds kStall{100};
using OnStall = FunctionRef<void()>;

// A place where a thread waits for a commit. A Waiter notifies under its lock, so the thread would
// often wake only to block on that lock. These objects are never destroyed, so they can be notified
// after the wait is over. Threads may share one.
struct CommitSignal {
  static CommitSignal& take() {
    static auto* const all = new std::array<CommitSignal, 16>;
    static std::atomic<size_t> next = 0;
    return (*all)[next++ % all->size()];
  }
  static CommitSignal& of_this_thread() {
    thread_local CommitSignal* const mine = &take();
    return *mine;
  }

  std::mutex mutex;
  std::condition_variable changed;
};

inline Result<BatchResult> committed(Node& node, Batch batch, Duration timeout, OnStall on_stall) {
  CommitSignal* const ready = &CommitSignal::of_this_thread();
  std::optional<Result<BatchResult>> done;
  const auto set = [ready, &done](Result<BatchResult> result) {
    std::unique_lock held(ready->mutex);
    done.emplace(std::move(result));
    held.unlock();
    ready->changed.notify_all();
  };
  std::vector<Node::Call> calls;
  calls.push_back({std::move(batch), set, /*restarts_timeout=*/true});
  node.commit(std::move(calls), {.timeout = timeout});
  for (;; on_stall()) {
    std::unique_lock lock(ready->mutex);
    if (done || ready->changed.wait_for(lock, kStall, [&done] { return done.has_value(); })) {
      return *std::move(done);
    }
  }
}
inline Result<BatchResult> committed(Node& node, Batch batch, Duration timeout) {
  return committed(node, std::move(batch), timeout, [] {});
}

inline Status fenced(Node& node, ReadOptions options) {
  Waiter<Status> passed;
  node.fence(options, passed.callback());
  return passed.wait();
}

}  // namespace ram::resp
