#include "base/home_process.h"

#include <pthread.h>

#include "base/check.h"

namespace ram {

HomeProcess::HomeProcess() {
  // Registered once, because child processes inherit the handler. It fails only if memory is
  // exhausted.
  static const int failed = pthread_atfork(nullptr, nullptr, count_fork);
  RAM_CHECK(failed == 0);
  forks_at_creation_ = forks_.load(std::memory_order_relaxed);
}

}  // namespace ram
