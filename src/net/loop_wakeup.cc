#include "net/loop_wakeup.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include "base/check.h"

namespace ram::net {

LoopWakeup::LoopWakeup() : fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  RAM_CHECK(fd_ >= 0);  // Loop::check_room
}

LoopWakeup::~LoopWakeup() {
  ::close(fd_);
}

void LoopWakeup::ring() {
  // release, and an exchange even if it has rung: has_rung() reads from the last of all ringers.
  if (state_.exchange(State::kRung, std::memory_order_release) != State::kWaiting) return;
  RAM_CHECK(eventfd_write(fd_, 1) == 0);
}

bool LoopWakeup::may_wait() {
  State before = State::kAwake;
  // relaxed: nothing is handed over here.
  state_.compare_exchange_strong(before, State::kWaiting, std::memory_order_relaxed);
  return before != State::kRung;
}

void LoopWakeup::silence() const {
  eventfd_t rings = 0;
  (void)eventfd_read(fd_, &rings);
}

bool LoopWakeup::has_rung() {
  return state_.exchange(State::kAwake, std::memory_order_acquire) == State::kRung;
}

}  // namespace ram::net
