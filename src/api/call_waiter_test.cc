#include "api/call_waiter.h"

#include <gtest/gtest.h>
#include <pthread.h>

#include <atomic>
#include <csignal>
#include <memory>
#include <thread>

namespace ram {
namespace {

TEST(CallWaiter, ReturnsAValueThatWasSetBeforeTheWait) {
  CallWaiter<std::unique_ptr<int>> waiter;
  waiter.set(std::make_unique<int>(7));
  EXPECT_EQ(*waiter.wait(), 7);
}

// The sanitizers report a set() that still uses the waiter.
TEST(CallWaiter, MayBeDestroyedAsSoonAsItsWaitHasReturned) {
  for (int round = 0; round < 200; ++round) {
    auto waiter = std::make_unique<CallWaiter<int>>();
    const std::jthread setter([&target = *waiter, round] { target.set(round); });
    EXPECT_EQ(waiter->wait(), round);
    waiter.reset();
  }
}

TEST(CallWaiter, KeepsWaitingAfterASignal) {
  static std::atomic<int> signals;
  signals = 0;
  struct sigaction action {};
  struct sigaction before {};
  action.sa_handler = [](int) { ++signals; };  // without SA_RESTART
  ASSERT_EQ(sigaction(SIGUSR1, &action, &before), 0);
  CallWaiter<int> waiter;
  std::thread caller([&waiter] { EXPECT_EQ(waiter.wait(), 7); });
  while (signals < 10 && pthread_kill(caller.native_handle(), SIGUSR1) == 0 && !HasFailure()) {
    std::this_thread::yield();
  }
  waiter.set(7);
  caller.join();
  ASSERT_EQ(sigaction(SIGUSR1, &before, nullptr), 0);
}

}  // namespace
}  // namespace ram
