// Lets other threads wake a loop. It takes a system call only if the loop is waiting.
//
// This replaces libuv's uv_async_t. Before libuv 1.45, a woken loop spins until the waking thread's
// system call has returned. On one core, that happens only after the loop has lost the CPU.
//
// ring() and is_waiting() are thread-safe; the rest is for the loop's thread.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/platform.h"

namespace ram::net {

class LoopWakeup {
 public:
  LoopWakeup();
  LoopWakeup(const LoopWakeup&) = delete;
  ~LoopWakeup();

  // Wakes the loop. The loop thread then sees everything that this thread did before the call.
  void ring();
  // Whether may_wait() has let the loop wait, and nobody has rung since. relaxed: it is a hint.
  bool is_waiting() const { return state_.load(std::memory_order_relaxed) == State::kWaiting; }

  // Call it before the loop polls fd() and its other descriptors. Returns false if ring() has been
  // called, in which case the loop must not wait.
  bool may_wait();
  int fd() const { return ends_.read_end; }
  // Drains fd(). Call it when fd() is readable.
  void silence() const;
  // Call it after the wait. Returns true if ring() was called since the last call.
  bool has_rung();

 private:
  enum class State : uint8_t { kAwake, kWaiting, kRung };

  const platform::Wakeup ends_;
  std::atomic<State> state_{State::kAwake};
};

}  // namespace ram::net
