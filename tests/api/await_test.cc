// ram::awaitable, with the smallest coroutine library: a task type and a queue.

#include "ram/await.h"

#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <coroutine>
#include <cstdint>
#include <deque>
#include <exception>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "ram/local_cluster.h"
#include "ram/ram.h"
#include "ram/typed_table.h"

// NOLINTBEGIN(performance-unnecessary-value-param): `done...` is written as in the manual
namespace ram {
namespace {
namespace await_test {

using namespace std::chrono_literals;

class Loop {
 public:
  void post(std::coroutine_handle<> next) {
    const std::lock_guard lock(mutex_);
    ready_.push_back(next);
    has_ready_.notify_one();
  }
  auto call(auto start) {
    return awaitable(start, [this](std::coroutine_handle<> next) { post(next); });
  }
  // Runs `task` to its end, destroys it, and returns how often it was suspended.
  size_t run(std::coroutine_handle<> task) {
    size_t suspensions = 0;
    for (task.resume(); !task.done(); ++suspensions) take().resume();
    task.destroy();
    return suspensions;
  }

 private:
  std::coroutine_handle<> take() {
    std::unique_lock lock(mutex_);
    has_ready_.wait(lock, [this] { return !ready_.empty(); });
    const std::coroutine_handle<> next = ready_.front();
    ready_.pop_front();
    return next;
  }

  std::mutex mutex_;
  std::condition_variable has_ready_;
  std::deque<std::coroutine_handle<>> ready_;
};

struct Task {
  struct promise_type {
    Task get_return_object() { return {std::coroutine_handle<promise_type>::from_promise(*this)}; }
    static std::suspend_always initial_suspend() { return {}; }
    static std::suspend_always final_suspend() noexcept { return {}; }
    static void return_void() {}
    static void unhandled_exception() { std::terminate(); }
  };
  std::coroutine_handle<> handle;
};

[[gnu::noinline]] uintptr_t stack_position() {
  return reinterpret_cast<uintptr_t>(__builtin_frame_address(0));
}

Task use_every_shape_of_call(Loop& loop, Node& node) {
  const std::thread::id home = std::this_thread::get_id();
  const TypedTable<int, int> stock(*node.create_table("stock", {.ordered = true}));
  const auto put = co_await loop.call([&](auto... done) { return stock.put(1, 2, {}, done...); });
  EXPECT_TRUE(put.ok());
  EXPECT_EQ(std::this_thread::get_id(), home);

  const auto doubles = [&](Attempt& attempt) {
    stock.put(attempt, 1, 2 * **stock.get(attempt, 1));
  };
  const auto doubled =
      co_await loop.call([&](auto... done) { return node.transact(doubles, {}, done...); });
  EXPECT_GT(*doubled, *put);
  const auto rows =
      co_await loop.call([&](auto... done) { return stock.range({}, {}, {}, done...); });
  EXPECT_EQ(rows.begin()->second, 4);
  const Status fenced =
      co_await loop.call([&](auto... done) { return node.fence({Reads::kQuorum}, done...); });
  EXPECT_TRUE(fenced.ok());

  // A move-only result, and a call without a blocking form.
  const auto reserved = co_await loop.call(
      [&](auto... done) { return Reservation::request(node, {.run_time = 1ms}, done...); });
  EXPECT_TRUE(reserved.ok()) << reserved.status();
  const auto copies =
      co_await awaitable<Result<size_t>>([&](auto done) { node.wait_for_copies(0, 1s, done); },
                                         [&](std::coroutine_handle<> next) { loop.post(next); });
  EXPECT_EQ(*copies, 0U);

  (void)node.stop();
  const auto late = co_await loop.call([&](auto... done) { return stock.get(1, {}, done...); });
  EXPECT_EQ(late.status().code(), Code::kUnavailable);
}

TEST(Await, EveryShapeOfCallResumesInTheLoop) {
  const LocalCluster cluster = *LocalCluster::start(1);
  Loop loop;
  loop.run(use_every_shape_of_call(loop, cluster[0]).handle);
}

Task read_a_million_times(Loop& loop, Table table) {
  const uintptr_t first = stack_position();
  // Stale reads always call back at once.
  const auto read = [&](auto... done) { return table.contains("k", {Reads::kStale}, done...); };
  for (int i = 0; i < 1'000'000; ++i) {
    const Result<bool> found = co_await loop.call(read);
    if (*found && stack_position() == first) continue;
    ADD_FAILURE() << "read " << i;
    break;
  }
}

TEST(Await, LocalReadsNeitherSuspendNorGrowTheStack) {
  const LocalCluster cluster = *LocalCluster::start(1);
  ASSERT_TRUE(cluster[0].table("t").put("k", "v").ok());
  Loop loop;
  EXPECT_EQ(loop.run(read_a_million_times(loop, cluster[0].table("t")).handle), 0U);
}

// The callback comes from another thread: before the call returns, after it, or in a race with it.
Task race_with_the_callback(Loop& loop, int round) {
  std::jthread other;
  const auto text = std::make_shared<std::string>(100, 'x');
  const auto call = [&other, round, text](const Callback<std::string>& done) {
    other = std::jthread([done, text] { done(*text); });
    if (round % 2 == 0) other.join();
  };
  const std::string got = co_await awaitable<std::string>(
      call, [&loop](std::coroutine_handle<> next) { loop.post(next); });
  EXPECT_EQ(got, *text);
}

TEST(AwaitWithoutANode, ACallEndsWhenItHasReturnedAndCalledBack) {
  for (int round = 0; round < 200; ++round) {
    Loop loop;
    const size_t suspensions = loop.run(race_with_the_callback(loop, round).handle);
    EXPECT_LE(suspensions, static_cast<size_t>(round % 2));
  }
}

}  // namespace await_test
}  // namespace
}  // namespace ram
// NOLINTEND(performance-unnecessary-value-param)
