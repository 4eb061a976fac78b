// The result of a blocking call: made on the caller's stack, set by the node's thread, and waited
// for without a time limit, because the core enforces deadlines.
//
// A Waiter notifies under its mutex. On a busy machine the woken caller often runs at once, finds
// that mutex locked, and sleeps a second time. A semaphore takes one system call on each side.
//
// set() is called exactly once, by any thread. The waiter may be destroyed once wait() has
// returned, even if set() has not: POSIX allows that for a semaphore on which no thread is blocked.
#pragma once

#include <semaphore.h>

#include <cerrno>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/waiter.h"

namespace ram {

#ifdef __APPLE__

// macOS has no unnamed semaphores.
template <class T>
using CallWaiter = Waiter<T>;

#else

template <class T>
class CallWaiter {
 public:
  CallWaiter() { RAM_CHECK(sem_init(&is_set_, /*pshared=*/0, 0) == 0); }
  CallWaiter(const CallWaiter&) = delete;
  CallWaiter& operator=(const CallWaiter&) = delete;
  ~CallWaiter() { sem_destroy(&is_set_); }

  void set(T value) {
    value_.emplace(std::move(value));
    RAM_CHECK(sem_post(&is_set_) == 0);
  }

  T wait() {
    while (sem_wait(&is_set_) != 0) RAM_CHECK(errno == EINTR);
    return std::move(*value_);
  }

 private:
  sem_t is_set_;
  std::optional<T> value_;
};

#endif

}  // namespace ram
