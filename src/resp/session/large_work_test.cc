// What a write's reply is expected to take, and what stops long work at the ceiling.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "resp/registry/command_table.h"
#include "resp/session/expected_reply.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {
namespace large_work_test {

constexpr size_t kMiB = size_t{1} << 20U;
constexpr size_t kLarge = 600'000;

class ExpectedReply : public FrontTest {
 protected:
  size_t expected(const std::vector<std::string_view>& words) {
    return expected_reply_bytes(node_->moment(), "0", *find_command(words[0]), words);
  }
  // Runs `start` + number + `end` for the numbers from 1 to `count`.
  void repeat(int count, const std::string& start, const std::string& end = "") {
    std::string all;
    for (int i = 1; i <= count; ++i) {
      all.append(start).append(std::to_string(i)).append(end).append("\r\n");
    }
    ask(client_, all);
  }

  TestClient& client_ = connect();
  const std::string large_ = std::string(kLarge, 'l');
};

TEST_F(ExpectedReply, CoversTheLargestElementAndAtMostTheCollection) {
  repeat(2'000, "HSET h ", " v");
  EXPECT_LT(expected({"hget", "h", "1"}), 100U);
  ask(client_, request({"HSET", "h", "doc", large_}));
  EXPECT_GE(expected({"hget", "h", "doc"}), kLarge) << "the estimate is too low";
  EXPECT_LT(expected({"hgetex", "h", "EX", "9", "FIELDS", "1", "doc"}), kLarge + 20'000);
}

TEST_F(ExpectedReply, CoversEachFieldThatIsNamed) {
  ask(client_, request({"HSET", "h", "a", large_, "b", large_}));
  EXPECT_GE(expected({"hmget", "h", "count", "a", "b"}), 2 * kLarge);
  EXPECT_GE(expected({"hgetex", "h", "FIELDS", "3", "count", "0", "a"}), kLarge);
  EXPECT_GE(expected({"hgetex", "h", "FIELDS", "4", "a", "a", "a", "a"}), 4 * kLarge);
}

TEST_F(ExpectedReply, FallsOnceTheLargeElementHasLeftTheQueue) {
  repeat(100, "RPUSH l ");
  ask(client_, request({"RPUSH", "l", large_}));
  repeat(5'000, "RPUSH l ");
  EXPECT_GE(expected({"lpop", "l"}), kLarge);
  ask(client_, "LPOP l 101\r\n");
  EXPECT_LT(expected({"lpop", "l"}), 2'000U);
}

TEST_F(ExpectedReply, OfAStreamCountsTheEntriesAfterThePosition) {
  repeat(200, "XADD s ", " field " + std::string(5'000, 'v'));
  ask(client_, "XGROUP CREATE s behind 100\r\nXGROUP CREATE s idle $\r\n");
  const size_t behind = expected({"xreadgroup", "GROUP", "behind", "c", "STREAMS", "s", ">"});
  EXPECT_GE(behind, 500'000U) << "the estimate is too low";
  EXPECT_LT(behind, 600'000U) << "it counts entries that were delivered";
  EXPECT_EQ(expected({"xread", "BLOCK", "0", "STREAMS", "s", "absent", "100", "0"}), behind);
  EXPECT_EQ(expected({"xread", "COUNT", "50", "STREAMS", "s", "100"}), behind / 2);
  EXPECT_EQ(expected({"xread", "BLOCK", "0", "STREAMS", "s", "$"}), 0U);
  EXPECT_EQ(expected({"xreadgroup", "GROUP", "idle", "c", "STREAMS", "s", ">"}), 0U);
  EXPECT_EQ(expected({"xreadgroup", "GROUP", "behind", "c", "STREAMS", "s", "0"}), 0U);
  ask(client_, "XREADGROUP GROUP behind c STREAMS s >\r\n");
  EXPECT_EQ(expected({"xreadgroup", "GROUP", "behind", "c", "STREAMS", "s", "0"}), behind);
}

TEST_F(ExpectedReply, OfAStreamIncludesTheNamesThatItsEntriesShare) {
  repeat(1'000, "XADD s ", " " + std::string(500, 'n') + " 1");
  EXPECT_GE(expected({"xread", "STREAMS", "s", "0"}), 500'000U);
}

std::atomic<uint64_t> resident = 0;

// The program takes the whole room, so the pool is 2 MiB.
class Ceiling : public FrontTest {
 protected:
  static constexpr size_t kRoom = 32 * kMiB;

  static FrontOptions options() {
    FrontOptions options{.all_unread_bytes_max = 3 * kMiB / 2};
    options.memory_room = kRoom;
    options.resident_bytes = [] { return resident.load(); };
    return options;
  }
  Ceiling() : FrontTest(options()) {
    resident = kRoom / 2;
    fake_node().lease = true;
    const std::string push = request({"RPUSH", "l", std::string(kMiB, 'v')});
    for (int i = 0; i < 8; ++i) ask(client_, push);
  }

  // `bytes` is refused above the ceiling, and applies nothing. It is served below it.
  void expect_refusal(const std::string& bytes, uint64_t resident_bytes = kRoom) {
    resident = resident_bytes;
    const std::string refused = run(bytes).substr(0, 200);
    EXPECT_NE(refused.find("-OOM this command needs more memory"), std::string::npos)
        << "it passes the ceiling: " << refused;
    EXPECT_EQ(ask(client_, "EXISTS c\r\n"), ":0\r\n");
    EXPECT_EQ(server_->client_memory().granted(), 0U);
    resident = kRoom / 4;
    EXPECT_EQ(run(bytes).find('-'), std::string::npos);
  }
  std::string run(const std::string& bytes) {
    using Time = std::chrono::steady_clock;  // tidy: clock: only ends a test that has failed
    const Time::time_point deadline = Time::now() + std::chrono::seconds(60);
    clock_.pass(std::chrono::milliseconds(1));
    client_.type(bytes + "PING\r\n");
    while (!client_.wire.received.ends_with("+PONG\r\n") && Time::now() < deadline) {
      settle();
      std::this_thread::yield();
    }
    return client_.replies();
  }

  TestClient& client_ = connect();
};

TEST_F(Ceiling, StopsALongRead) {
  expect_refusal("LRANGE l 0 -1\r\n");
}

TEST_F(Ceiling, StopsATransaction) {
  expect_refusal("MULTI\r\nLRANGE l 0 -1\r\nEXEC\r\n");
}

TEST_F(Ceiling, StopsACopy) {
  expect_refusal("COPY l c\r\n");
}

TEST_F(Ceiling, StopsACopyWhoseCommitWouldPassIt) {
  expect_refusal("COPY l c\r\n", kRoom / 2);
}

TEST_F(Ceiling, StopsCopiesWhoseCommitWouldPassItTogether) {
  ask(client_, request({"RPUSH", "short", std::string(kMiB, 'v')}));
  std::string copies = "COPY short c\r\n";
  for (int i = 1; i < 8; ++i) copies += "COPY short c" + std::to_string(i) + "\r\n";
  expect_refusal("MULTI\r\n" + copies + "EXEC\r\n", kRoom / 2);
}

TEST_F(Ceiling, StopsAScriptThatIgnoresErrors) {
  expect_refusal(
      request({"EVAL", "redis.call('SET', 'c', 1) pcall(string.rep, 'x', 9000000) return 1", "0"}));
}

// The pool is 2 MiB, as above. These commands have short replies, and much working memory.
class UnmeasuredWork : public FrontTest {
 protected:
  static constexpr size_t kRoom = 32 * kMiB;

  static FrontOptions options() {
    FrontOptions options{.all_unread_bytes_max = 3 * kMiB / 2};
    options.keys_per_turn = 100;
    options.memory_room = kRoom;
    options.resident_bytes = [] { return resident.load(); };
    options.are_allocations_counted = false;
    return options;
  }
  UnmeasuredWork() : FrontTest(options()) {
    resident = kRoom / 4;
    fake_node().lease = true;
    std::string members;
    for (int i = 0; i < 1'000; ++i) members.append(" 1 ").append(std::to_string(i));
    ask("ZADD a" + members + "\r\nZADD b" + members);
  }

  const std::string read_ = "ZUNION 2 a b\r\n";
  const std::string transaction_ = "MULTI\r\n" + read_ + "EXEC\r\n";
};

TEST_F(UnmeasuredWork, LongCommandsTakeTurnsAndShortOnesDoNotWait) {
  for (const std::string& command : {read_, transaction_}) {
    const std::string expected = ask(connect(), command);
    const std::vector<TestClient*> clients = {&connect(), &connect(), &connect()};
    for (TestClient* const client : clients) client->type(command);
    for (int turn = 0; turn < 4; ++turn) front_->turn();
    EXPECT_EQ(front_->report().clients_waiting_for_memory, 2U) << "they run side by side";
    TestClient& other = connect();
    other.type("ZRANGE a 0 0\r\n");
    front_->turn();
    EXPECT_EQ(other.replies(), "*1\r\n$1\r\n0\r\n");
    settle();
    for (TestClient* const client : clients) EXPECT_EQ(client->replies(), expected);
    EXPECT_EQ(server_->client_memory().granted(), 0U);
  }
}

TEST_F(UnmeasuredWork, TheCeilingStopsIt) {
  resident = kRoom;
  for (const std::string& command : {read_, transaction_}) {
    clock_.pass(std::chrono::milliseconds(1));
    EXPECT_NE(ask(connect(), command).find("-OOM this command needs more"), std::string::npos)
        << "it passes the ceiling";
  }
}

}  // namespace large_work_test
}  // namespace
}  // namespace ram::resp
