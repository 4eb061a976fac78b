// Clients that watch keys.
#include "resp/push/watchers.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/limits.h"
#include "resp/testing/test_listeners.h"

namespace ram::resp {
namespace {

class WatchersTest : public ListenersTest {
  // Removes the cluster from each position.
  std::string_view told(std::string_view line) const override {
    return line.substr(0, line.find('@'));
  }
};

TEST_F(WatchersTest, AClientHearsWhatChanges) {
  say(one, "HELLO 3");
  EXPECT_EQ(say(two, "SET a 0"), "+OK");
  EXPECT_EQ(say(one, "RAM.WATCH a"), "1");
  EXPECT_EQ(say(one, "ram.watch b prefix"), "1");
  EXPECT_EQ(say(two, "SET a 1"), "+OK");
  EXPECT_EQ(heard(one), ">3 ram.change a *5 2 put 0 a 1");
  EXPECT_EQ(say(two, "MSET b1 x b2 y"), "+OK");
  EXPECT_EQ(heard(one), ">3 ram.change b *5 3-1 put 0 b1 x >3 ram.change b *5 3 put 0 b2 y");
  EXPECT_EQ(say(one, "DEL a"), ">3 ram.change a *4 4 erased 0 a :1");
  EXPECT_EQ(say(one, "GET a"), "_");
  EXPECT_EQ(say(two, "FLUSHDB"), "+OK");
  EXPECT_EQ(heard(one).substr(0, 36), ">3 ram.change a *4 5 cleared 0  >3 r");
  EXPECT_EQ(say(one, "RAM.UNWATCH a"), ":1");
  EXPECT_EQ(say(one, "RAM.UNWATCH a"), ":0");
  EXPECT_EQ(say(two, "SET a 1"), "+OK");
  EXPECT_EQ(heard(one), "");
  EXPECT_EQ(say(one, "RAM.UNWATCH"), ":1");
}

TEST_F(WatchersTest, TheirLimitFollowsTheMemoryLimit) {
  const auto set_memory_limit = [this](uint64_t bytes) {
    fake_node().status.memory_bytes_max = bytes;
    front_->sweep();
    settle();
  };
  const auto watch = [this](int number) {
    return ask(one, request({"RAM.WATCH", std::to_string(number) + std::string(65'000, 'k')}));
  };
  say(one, "HELLO 3");
  set_memory_limit(kMemoryBytesMin);
  int watches = 0;
  while (watches < 2'000 && watch(watches).starts_with("$")) ++watches;
  EXPECT_GT(watches, 1'000);
  EXPECT_EQ(brief(watch(watches)),
            "-ERR this node has too many watches for the memory limit; end some, use another node, "
            "or raise --max-memory on all nodes");
  set_memory_limit(uint64_t{1} << 30);
  EXPECT_TRUE(watch(watches).starts_with("$"));
}

TEST_F(WatchersTest, GoesOnAfterAPlace) {
  const std::string begin = ask(one, "RAM.WATCH a\r\n");
  say(two, "SET a 1");
  say(two, "SET other 2");
  say(two, "SET a 3");
  EXPECT_EQ(heard(one), "*3 ram.change a *5 1 put 0 a 1 *3 ram.change a *5 3 put 0 a 3");
  const std::string place =
      begin.substr(begin.find('\n') + 1, begin.rfind('\r') - begin.find('\n') - 1);
  EXPECT_EQ(say(two, "RAM.WATCH a AFTER " + place),
            "0 *3 ram.change a *5 1 put 0 a 1 *3 ram.change a *5 3 put 0 a 3");
  EXPECT_EQ(say(two, "RAM.WATCH a AFTER 1"), "1 *3 ram.change a *5 3 put 0 a 3");
}

TEST_F(WatchersTest, WhatCannotBeIsRefused) {
  EXPECT_TRUE(say(one, "RAM.WATCH a AFTER 99").starts_with("-GONE this watch position"));
  EXPECT_TRUE(say(one, "RAM.WATCH a AFTER x").starts_with("-ERR invalid watch position"));
  EXPECT_EQ(say(one, "RAM.WATCH a AFTER"), "-ERR syntax error");
  EXPECT_EQ(say(one, "RAM.UNWATCH a b"), "-ERR syntax error");
  say(one, "MULTI");
  say(one, "RAM.WATCH a");
  EXPECT_EQ(say(one, "EXEC"), "*1 -ERR RAM.WATCH is not allowed inside MULTI");
  // In RESP2, a client with a watch cannot send ordinary commands.
  say(one, "RAM.WATCH a");
  EXPECT_TRUE(say(one, "GET a").starts_with("-ERR Can't execute 'get'"));
  EXPECT_EQ(say(one, "RESET"), "+RESET");
  EXPECT_EQ(say(one, "GET a"), "$-1");
}

TEST_F(WatchersTest, OfTheTableThatTheClientSelected) {
  say(one, "SELECT 7");
  say(one, "RAM.WATCH a");
  say(two, "SET a 1");
  EXPECT_EQ(heard(one), "");
  say(two, "SELECT 7");
  say(two, "SET a 2");
  EXPECT_EQ(heard(one), "*3 ram.change a *5 2 put 7 a 2");
}

TEST_F(WatchersTest, TakesTheRightToReadWhatIsWatched) {
  constexpr std::string_view kNoKey =
      "-NOPERM this user has no permissions to access one of the keys used as arguments";
  say(two, "ACL SETUSER app on >pw ~app:* +@all");
  say(one, "AUTH app pw");
  EXPECT_EQ(say(one, "RAM.WATCH other"), kNoKey);
  EXPECT_EQ(say(one, "RAM.WATCH app PREFIX"), kNoKey);
  EXPECT_EQ(say(one, "RAM.WATCH app:x PREFIX"), "1");
  EXPECT_EQ(say(one, "RAM.WATCH app:y"), "1");
  say(two, "SET app:y 1");
  EXPECT_EQ(heard(one), "*3 ram.change app:y *5 2 put 0 app:y 1");
  // After its right is revoked, the client gets no more changes.
  say(two, "ACL SETUSER app resetkeys ~other");
  say(two, "SET app:y 2");
  EXPECT_EQ(heard(one), "");
  EXPECT_TRUE(one.wire.closed);
}

size_t changes_in(std::string_view output) {
  size_t count = 0;
  for (size_t at = 0; (at = output.find("ram.change", at)) != std::string_view::npos; ++at) ++count;
  return count;
}

TEST_F(WatchersTest, ASlowClientGetsEveryChangeInOrderAtItsOwnPace) {
  front_->change_options(
      [](FrontOptions& options) { options.output_limits.pubsub.hard_bytes = 1'000; });
  TestClient& quick = connect();
  for (TestClient* const each : {&one, &quick}) {
    say(*each, "RAM.WATCH a");
    say(*each, "RAM.WATCH \"\" PREFIX");
  }
  one.wire.reads = false;
  for (int i = 0; i < 50; ++i) say(two, "MSET b 1 a " + std::to_string(i));
  const std::string all = quick.replies();
  EXPECT_EQ(changes_in(all), 150U);
  for (int i = 0; i < 150; ++i) {
    EXPECT_LE(one.wire.unsent, 1'000U);
    one.wire.unsent = 0;
    settle();
  }
  EXPECT_EQ(one.replies(), all);
  EXPECT_FALSE(one.wire.closed || one.wire.finished);
}

TEST_F(WatchersTest, AClientThatFallsBehindTheHistoryIsClosedAlone) {
  front_->change_options(
      [](FrontOptions& options) { options.output_limits.pubsub.hard_bytes = 1'000; });
  TestClient& quick = connect();
  say(one, "RAM.WATCH a");
  say(quick, "RAM.WATCH a");
  one.wire.reads = false;
  for (int i = 0; i < 30; ++i) ask(two, request({"SET", "a", std::string(50'000, 'x')}));
  front_->sweep();
  settle();
  EXPECT_TRUE(one.wire.finished);
  EXPECT_FALSE(one.wire.closed) << "which would throw away what it is told";
  EXPECT_NE(heard(one).find("x *2 ram.end the client fell behind"), std::string::npos);
  EXPECT_FALSE(quick.wire.closed || quick.wire.finished);
  EXPECT_EQ(changes_in(quick.replies()), 30U);
}

TEST_F(WatchersTest, ABurstDoesNotDelayWatchersOfOtherKeys) {
  front_->change_options([](FrontOptions& options) { options.turn_bytes_max = 2'000; });
  std::vector<TestClient*> crowd;
  for (int i = 0; i < 20; ++i) say(*crowd.emplace_back(&connect()), "RAM.WATCH cfg: PREFIX");
  say(one, "RAM.WATCH quiet");
  std::string burst = "MSET";
  for (int i = 0; i < 100; ++i) burst += " cfg:" + std::to_string(i) + " v";
  two.type(burst + "\r\nSET quiet 1\r\n");
  front_->turn();
  fake_node().run_writes();
  front_->turn();
  EXPECT_EQ(changes_in(one.replies()), 1U);
  EXPECT_LT(changes_in(crowd[0]->wire.received), 10U);
  settle();
  for (TestClient* const each : crowd) EXPECT_EQ(changes_in(each->replies()), 100U);
  say(two, "SET cfg:0 w");
  for (TestClient* const each : crowd) EXPECT_EQ(changes_in(each->replies()), 1U);
}

TEST_F(WatchersTest, ResumingOneWatchRepeatsNothingOfAnother) {
  say(one, "RAM.WATCH a");
  say(two, "MSET a 1 b 1");
  EXPECT_EQ(heard(one), "*3 ram.change a *5 1-1 put 0 a 1");
  EXPECT_EQ(say(one, "RAM.WATCH b AFTER 0"), "0 *3 ram.change b *5 1 put 0 b 1");
}

TEST_F(WatchersTest, ProgressGoesOnlyToClientsThatAskForIt) {
  TestClient& plain = connect();
  say(one, "RAM.WATCH quiet PROGRESS");
  say(plain, "RAM.WATCH quiet");
  say(two, "SET other 1");
  front_->sweep();
  front_->sweep();
  EXPECT_EQ(heard(one), "*3 ram.progress quiet 1");
  say(two, "SET other 2");
  front_->stop();
  const std::string end = "*2 ram.end this node is stopping; resume the watch at another node";
  EXPECT_EQ(heard(one), "*3 ram.progress quiet 2 " + end);
  EXPECT_EQ(heard(plain), end);
}

TEST_F(WatchersTest, AChangeCountsOnceForAllWatchers) {
  const std::string value(size_t{1} << 20, 'x');
  std::vector<TestClient*> crowd;
  while (crowd.size() * value.size() <= kMessagesWaitingBytesMax) {
    crowd.push_back(&connect());
    say(*crowd.back(), "RAM.WATCH a");
    crowd.back()->wire.reads = false;
  }
  say(one, "SUBSCRIBE news");
  EXPECT_EQ(ask(two, "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1048576\r\n" + value + "\r\n"), "+OK\r\n");
  for (TestClient* const each : crowd) {
    ASSERT_TRUE(heard(*each) == "*3 ram.change a *5 1 put 0 a " + value);
  }
  EXPECT_GT(front_->report().unread_bytes, value.size());
  EXPECT_LT(front_->report().unread_bytes, 2 * value.size());
  EXPECT_FALSE(one.wire.closed);
}

TEST_F(WatchersTest, EachHearsAChangeByItsOwnNameAndInItsProtocol) {
  TestClient& prefix = connect();
  TestClient& newer = connect();
  say(newer, "HELLO 3");
  say(one, "RAM.WATCH ab");
  say(newer, "RAM.WATCH ab");
  say(prefix, "RAM.WATCH a PREFIX");
  for (TestClient* const each : {&one, &newer, &prefix}) each->wire.reads = false;
  say(two, "SET ab 1");
  EXPECT_EQ(heard(one), "*3 ram.change ab *5 1 put 0 ab 1");
  EXPECT_EQ(heard(newer), ">3 ram.change ab *5 1 put 0 ab 1");
  EXPECT_EQ(heard(prefix), "*3 ram.change a *5 1 put 0 ab 1");
}

TEST_F(WatchersTest, AWatchThatEndsSaysWhy) {
  say(one, "RAM.WATCH a");
  fake_node().miss_messages();
  settle();
  EXPECT_EQ(heard(one), "*2 ram.end changes were missed");
  EXPECT_TRUE(one.wire.closed);
  EXPECT_FALSE(two.wire.closed);
}

}  // namespace
}  // namespace ram::resp
