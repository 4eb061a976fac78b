#include "cli/common/interrupt.h"

#include <atomic>
#include <csignal>
#include <cstdlib>

namespace ram::cli {
namespace {

std::atomic<int> stop_signal{0};
static_assert(std::atomic<int>::is_always_lock_free);

}  // namespace

void catch_interrupts() {
  struct sigaction action {};
  action.sa_handler = [](int number) { stop_signal.store(number); };
  action.sa_flags = static_cast<int>(SA_RESETHAND);
  for (const int number : {SIGINT, SIGTERM}) (void)sigaction(number, &action, nullptr);
}

int interrupt_signal() {
  return stop_signal.load();
}

void exit_by_interrupt() {
  const int number = stop_signal.load();
  (void)std::signal(number, SIG_DFL);
  (void)std::raise(number);
  std::_Exit(128 + number);  // the first process of a container: no signal has an effect on it
}

}  // namespace ram::cli
