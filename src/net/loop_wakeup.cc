#include "net/loop_wakeup.h"

#include <unistd.h>

#include <cerrno>

#include "base/check.h"

namespace ram::net {

LoopWakeup::LoopWakeup() : ends_(platform::open_wakeup()) {
  RAM_CHECK(fd() >= 0);  // Loop::check_room
}

LoopWakeup::~LoopWakeup() {
  ::close(ends_.read_end);
  if (ends_.write_end != ends_.read_end) ::close(ends_.write_end);
}

void LoopWakeup::ring() {
  // release, and an exchange even if the state is kRung already, so that has_rung() synchronizes
  // with every caller.
  if (state_.exchange(State::kRung, std::memory_order_release) != State::kWaiting) return;
  const uint64_t one = 1;
  // A full pipe is readable already.
  RAM_CHECK(::write(ends_.write_end, &one, sizeof one) > 0 || errno == EAGAIN);
}

bool LoopWakeup::may_wait() {
  State before = State::kAwake;
  // relaxed: nothing is handed over here.
  state_.compare_exchange_strong(before, State::kWaiting, std::memory_order_relaxed);
  return before != State::kRung;
}

void LoopWakeup::silence() const {
  uint64_t rings = 0;
  (void)!::read(ends_.read_end, &rings, sizeof rings);
}

bool LoopWakeup::has_rung() {
  return state_.exchange(State::kAwake, std::memory_order_acquire) == State::kRung;
}

}  // namespace ram::net
