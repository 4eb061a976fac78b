// Visits of a sleeping Loop. The test's thread is the visitor.
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "base/platform.h"
#include "net/clock_boot.h"
#include "net/loop.h"
#include "net/testing/test_support.h"

namespace ram::net {
namespace {

bool holds_soon(const std::function<bool()>& condition) {
  const Instant deadline = BootClock().now() + std::chrono::seconds(20);
  while (!condition()) {
    if (BootClock().now() > deadline) return false;
    std::this_thread::yield();
  }
  return true;
}

// A loop on its own thread, with one stream to `peer`.
struct VisitedLoop {
  VisitedLoop() {
    std::array<int, 2> ends{};
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
    peer = std::make_unique<RawPeer>(ends[1]);
    socket = ends[0];
    stream = Stream::adopt(loop, socket, Endpoint());
    stream->start({.on_data =
                       [this](std::string_view unread) {
                         shared_count += unread.size();
                         return unread.size();
                       },
                   .on_closed = [this](auto) { closed_on = std::this_thread::get_id(); }});
    loop.accept_visits();
    loop.on_pass([this] { ++passes; });
    owner = std::thread([this] { loop.run(); });
  }
  ~VisitedLoop() {
    loop.stop();
    owner.join();
  }
  bool visit(const std::function<void()>& work) {
    return holds_soon([&] { return loop.try_visit(work); });
  }
  bool receives(size_t bytes) const {
    return holds_soon([&] { return peer->receive() && peer->got.size() == bytes; });
  }

  Loop loop;
  Timer timer{loop};
  std::unique_ptr<RawPeer> peer;
  int socket = -1;  // of `stream`
  std::unique_ptr<Stream> stream;
  size_t shared_count = 0;  // only the loop's lock protects it
  std::atomic<int> passes = 0;
  std::atomic<std::thread::id> closed_on;
  std::atomic<std::thread::id> timer_ran_on;
  std::thread owner;
};

TEST(LoopVisit, SendsWithoutAPassOfTheOwner) {
  VisitedLoop host;
  int passes = 0;
  ASSERT_TRUE(host.visit([&] {
    passes = host.passes;
    host.stream->write("hello");
  }));
  EXPECT_TRUE(host.receives(5));
  ASSERT_TRUE(host.visit([&] { EXPECT_EQ(host.passes, passes); }));
}

TEST(LoopVisit, ExcludesTheOwner) {
  constexpr size_t kRounds = 200;
  VisitedLoop host;
  for (size_t i = 0; i < kRounds; ++i) {
    ASSERT_TRUE(host.visit([&] {
      const size_t before = host.shared_count;
      EXPECT_EQ(host.peer->send("x"), 1U);  // wakes the owner
      std::this_thread::yield();
      EXPECT_EQ(host.shared_count++, before);
    }));
    size_t seen = 0;
    ASSERT_TRUE(holds_soon([&] {
      return host.loop.try_visit([&] { seen = host.shared_count; }) && seen == 2 * (i + 1);
    }));
  }
}

TEST(LoopVisit, IsRefusedAtOnceWhileTheOwnerOrAnotherVisitorWorks) {
  VisitedLoop host;
  const auto expect_refusal = [&] {
    std::thread([&] { EXPECT_FALSE(host.loop.try_visit([] {})); }).join();
  };
  ASSERT_TRUE(host.visit(expect_refusal));
  std::atomic<bool> has_run = false;
  host.loop.post([&] {
    expect_refusal();
    has_run = true;
  });
  EXPECT_TRUE(holds_soon([&] { return has_run.load(); }));
}

TEST(LoopVisit, LeavesAFullSocketToTheOwner) {
  constexpr size_t kBytes = size_t{8} << 20U;
  VisitedLoop host;
  ASSERT_TRUE(host.visit([&] { host.stream->write(std::string(kBytes, 'x')); }));
  EXPECT_TRUE(host.receives(kBytes));
}

TEST(LoopVisit, LeavesAFailedSocketToTheOwner) {
  VisitedLoop host;
  ASSERT_TRUE(host.visit([&] {
    EXPECT_EQ(::shutdown(host.socket, SHUT_WR), 0);  // no event: only the visitor can tell
    host.stream->write("hello");
  }));
  ASSERT_TRUE(holds_soon([&] { return host.closed_on.load() != std::thread::id(); }));
  EXPECT_EQ(host.closed_on.load(), host.owner.get_id());
}

TEST(LoopVisit, WakesTheOwnerForAnEarlierTimer) {
  VisitedLoop host;
  ASSERT_TRUE(host.visit([&] {
    host.timer.start(Duration::zero(), [&] { host.timer_ran_on = std::this_thread::get_id(); });
  }));
  EXPECT_TRUE(holds_soon([&] { return host.timer_ran_on.load() == host.owner.get_id(); }))
      << "the timer did not run";
}

TEST(LoopVisit, ATimerOfAVisitorRunsOnTheOwnerAndNotEarly) {
  VisitedLoop host;
  ASSERT_TRUE(host.visit([&] {
    const Instant due = host.loop.now() + std::chrono::milliseconds(5);
    host.timer.start(due, [&host, due] {
      EXPECT_GE(host.loop.now(), due);
      host.timer_ran_on = std::this_thread::get_id();
    });
  }));
  EXPECT_TRUE(holds_soon([&] { return host.timer_ran_on.load() == host.owner.get_id(); }));
}

TEST(LoopVisit, ADistantTimerDoesNotWakeTheOwner) {
  const std::optional<int> timer_fd = platform::open_timer();
  if (!timer_fd) return;  // only the owner can set libuv's timer
  ::close(*timer_fd);
  VisitedLoop host;
  int passes = 0;
  ASSERT_TRUE(host.visit([&] {
    passes = host.passes;
    host.timer.start(std::chrono::hours(1), [] {});
  }));
  EXPECT_TRUE(host.loop.try_visit([&] { EXPECT_EQ(host.passes, passes); }));
}

TEST(LoopVisit, ABusyLoopIsNotVisitedUntilItHasCalmedDown) {
  VisitedLoop host;
  int busy_at = 0;
  ASSERT_TRUE(host.visit([&] {
    busy_at = host.passes;
    host.loop.count_events(Loop::kCalmEventsMax + 1);
  }));
  for (bool is_visited = false; !is_visited;) {
    const int before = host.passes;
    ASSERT_LT(before, busy_at + 1'000);
    host.loop.wake();
    ASSERT_TRUE(holds_soon([&] { return host.passes > before; }));
    for (int i = 0; i < 100 && !is_visited; ++i) {
      std::this_thread::yield();
      is_visited = host.loop.try_visit([] {});
    }
    if (before > busy_at + static_cast<int>(Loop::kBusyPasses)) is_visited = host.visit([] {});
  }
  EXPECT_GT(host.passes - busy_at, static_cast<int>(Loop::kBusyPasses)) << "visited while busy";
}

TEST(LoopVisit, OnlyACalmLoopThatWasAskedToMakesVisits) {
  Loop loop;
  const auto visitor_after = [&](size_t events) {
    Loop* visitor = nullptr;
    loop.post([&] {
      loop.count_events(events);
      visitor = Loop::visitor_of_this_thread();
      loop.stop();
    });
    loop.run();
    return visitor;
  };
  EXPECT_EQ(visitor_after(0), nullptr);
  loop.make_visits();
  EXPECT_EQ(visitor_after(1), &loop);
  EXPECT_EQ(Loop::visitor_of_this_thread(), nullptr);
  EXPECT_EQ(visitor_after(Loop::kCalmEventsMax + 1), nullptr);
  EXPECT_EQ(visitor_after(0), nullptr);
}

}  // namespace
}  // namespace ram::net
