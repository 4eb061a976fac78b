// How other threads end a loop's wait: with a system call if it does wait, else without.
//
// Not libuv's uv_async_t: before 1.45 a loop that it has woken spins until the ringer's system call
// has returned, which on one core is after the loop has given it back.
//
// ring() is thread-safe; the rest is for the loop's thread.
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

  // Who hears it sees all that this thread did before.
  void ring();

  // The loop is about to wait, for fd() to be readable among other things. False: it must not, the
  // bell has rung.
  bool may_wait();
  int fd() const { return ends_.read_end; }
  // fd() is readable.
  void silence() const;
  // The wait is over. True: it has rung since this was last asked.
  bool has_rung();

 private:
  enum class State : uint8_t { kAwake, kWaiting, kRung };

  const platform::Wakeup ends_;
  std::atomic<State> state_{State::kAwake};
};

}  // namespace ram::net
