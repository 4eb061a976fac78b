// Work is charged what its thread allocates. This program links jemalloc, as the server does.
#include <dlfcn.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <string>
#include <thread>

#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {
namespace measured_work_test {

using Time = std::chrono::steady_clock;  // tidy: clock: only ends a test that has failed

constexpr size_t kMiB = size_t{1} << 20U;
constexpr size_t kRoom = 32 * kMiB;

// The process is above its ceiling, so work is refused once it exceeds the pool of 2 MiB. All
// replies here are much smaller than that.
class MeasuredWork : public FrontTest {
 protected:
  static FrontOptions options() {
    FrontOptions options{.all_unread_bytes_max = 3 * kMiB / 2};
    options.memory_room = kRoom;
    options.resident_bytes = []() -> uint64_t { return kRoom; };
    return options;
  }
  MeasuredWork() : FrontTest(options()) {}

  void SetUp() override {
    if (dlsym(RTLD_DEFAULT, "mallctl") == nullptr) GTEST_SKIP() << "needs jemalloc";
    fake_node().lease = true;
    for (int member = 0; member < 80'000;) {
      std::string words = member < 40'000 ? "ZADD a" : "ZADD b";
      for (int i = 0; i < 1'000; ++i) words.append(" 1 ").append(std::to_string(member++));
      ask(client_, words.append("\r\n"));
    }
  }

  void expect_refusal(const std::string& bytes) {
    const Time::time_point deadline = Time::now() + std::chrono::seconds(60);
    client_.type(bytes + "PING\r\n");
    while (!client_.wire.received.ends_with("+PONG\r\n") && Time::now() < deadline) {
      settle();
      std::this_thread::yield();
    }
    const std::string replies = client_.replies().substr(0, 200);
    EXPECT_NE(replies.find("-OOM this command needs more memory"), std::string::npos)
        << "its working memory is not charged: " << replies;
  }

  TestClient& client_ = connect();
};

TEST_F(MeasuredWork, IsFoundToBePossible) {
  EXPECT_TRUE(are_allocations_counted());
}

TEST_F(MeasuredWork, OfALongRead) {
  expect_refusal("ZUNION 2 a b\r\n");
}

TEST_F(MeasuredWork, OfATransaction) {
  expect_refusal("MULTI\r\nZUNION 2 a b\r\nEXEC\r\n");
}

// A worker's Lua state reserves 2 MiB before its first script.
TEST_F(MeasuredWork, OfASmallScriptNeedsNoGrant) {
  const std::function<void()> wake = [] {};
  ClientMemory::Account first(server_->client_memory(), wake);
  ClientMemory::Account other(server_->client_memory(), wake);
  EXPECT_TRUE(first.cover(kRoom / 4, /*may_overdraw=*/true));
  other.set_writes(true);  // a script would pass readers
  for (size_t bytes = 1'024; other.cover(bytes, /*may_overdraw=*/false);) bytes += 1'024;
  const Time::time_point deadline = Time::now() + std::chrono::seconds(60);
  client_.type(request({"EVAL", "return 1", "0"}));
  while (client_.wire.received.empty() && !server_->client_memory().has_line() &&
         Time::now() < deadline) {
    settle();
    std::this_thread::yield();
  }
  EXPECT_EQ(client_.replies(), ":1\r\n") << "it waits for memory";
  first.close();
  other.close();
}

}  // namespace measured_work_test
}  // namespace
}  // namespace ram::resp
