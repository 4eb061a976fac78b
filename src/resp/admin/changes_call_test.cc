// RAM.CHANGES.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <string_view>

#include "resp/testing/test_listeners.h"

namespace ram::resp {
namespace {

class ChangesCallTest : public ListenersTest {
 protected:
  // Positions without their cluster.
  std::string_view told(std::string_view line) const override {
    return line.substr(0, line.find('@'));
  }

  // Advances the time and wakes the connection, as the network layer's timer does.
  void wake_after(std::chrono::milliseconds time) {
    pass(time);
    front_->mark(one.connection);
    settle();
  }
};

TEST_F(ChangesCallTest, ReturnsTheChangesAfterAPositionInBothProtocols) {
  EXPECT_EQ(say(one, "RAM.CHANGES a"), "*2 0 *0");
  say(two, "SET a 1");
  say(two, "SET ab 2");
  say(two, "DEL a");
  for (const char* const hello : {"HELLO 2", "HELLO 3"}) {
    say(one, hello);
    EXPECT_EQ(say(one, "RAM.CHANGES a AFTER 0"), "*2 3 *2 *5 1 put 0 a 1 *4 3 erased 0 a");
    EXPECT_EQ(say(one, "ram.changes a after 1 prefix count 1"), "*2 2 *1 *5 2 put 0 ab 2");
    EXPECT_EQ(say(one, "RAM.CHANGES a"), "*2 3 *0");
  }
  say(one, "SELECT 7");
  EXPECT_EQ(say(one, "RAM.CHANGES a AFTER 0"), "*2 3 *0");
}

TEST_F(ChangesCallTest, CountEndsAReplyInsideATransaction) {
  say(two, "MSET k1 x k2 y k3 z");
  EXPECT_EQ(say(one, "RAM.CHANGES k PREFIX AFTER 0 COUNT 2"),
            "*2 1-1 *2 *5 1-2 put 0 k1 x *5 1-1 put 0 k2 y");
  EXPECT_EQ(say(one, "RAM.CHANGES k PREFIX AFTER 1-1 COUNT 2"), "*2 1 *1 *5 1 put 0 k3 z");
}

TEST_F(ChangesCallTest, FindsAChangeBehindManyOthers) {
  std::string others = "MSET";
  for (int i = 0; i < 5'000; ++i) others += " o" + std::to_string(i) + " v";
  EXPECT_EQ(say(two, others), "+OK");
  say(two, "SET a 1");
  EXPECT_EQ(say(one, "RAM.CHANGES a AFTER 0"), "*2 2 *1 *5 2 put 0 a 1");
  EXPECT_EQ(say(one, "RAM.CHANGES a AFTER 0 BLOCK 0"), "*2 2 *1 *5 2 put 0 a 1");
}

TEST_F(ChangesCallTest, BlocksUntilItsKeyChanges) {
  EXPECT_EQ(say(one, "RAM.CHANGES b PREFIX BLOCK 0\r\nPING"), "");
  EXPECT_EQ(front_->blocked_clients(), 1U);
  say(two, "SET a 1");
  EXPECT_EQ(heard(one), "");
  say(two, "MSET a 2 b1 x b2 y");
  EXPECT_EQ(heard(one), "*2 2 *2 *5 2-1 put 0 b1 x *5 2 put 0 b2 y +PONG");
  EXPECT_EQ(front_->blocked_clients(), 0U);
}

TEST_F(ChangesCallTest, ATimeoutReturnsAFreshPosition) {
  EXPECT_EQ(say(one, "RAM.CHANGES b BLOCK 100"), "");
  say(two, "SET a 1");
  wake_after(std::chrono::milliseconds(99));
  EXPECT_EQ(heard(one), "");
  EXPECT_EQ(one.wire.wakes_within, std::chrono::milliseconds(1));
  wake_after(std::chrono::milliseconds(1));
  EXPECT_EQ(heard(one), "*2 1 *0");
}

TEST_F(ChangesCallTest, UnblockingAndStoppingReturnAFreshPosition) {
  const std::string unblock = "CLIENT UNBLOCK " + std::to_string(one.connection.client().id);
  say(one, "RAM.CHANGES b BLOCK 0");
  say(two, "SET a 1");
  EXPECT_EQ(say(two, unblock), ":1");
  EXPECT_EQ(heard(one), "*2 1 *0");
  say(one, "RAM.CHANGES b BLOCK 0");
  say(two, unblock + " ERROR");
  EXPECT_THAT(heard(one), testing::StartsWith("-UNBLOCKED"));
  say(one, "RAM.CHANGES b BLOCK 0");
  front_->stop();
  settle();
  EXPECT_EQ(heard(one), "*2 1 *0");
  EXPECT_TRUE(one.wire.finished);
}

TEST_F(ChangesCallTest, AClientThatGoesAwayGetsNoReply) {
  say(one, "RAM.CHANGES b BLOCK 0");
  one.connection.end();
  settle();
  EXPECT_TRUE(one.wire.finished);
  EXPECT_EQ(front_->blocked_clients(), 0U);
  say(two, "SET b 1");
  EXPECT_EQ(heard(one), "");
}

TEST_F(ChangesCallTest, HasAReadBarrierInEveryReadMode) {
  say(one, "RAM.READS stale");
  fake_node().fence_status = [] { return Status::unavailable("no quorum"); };
  EXPECT_THAT(say(one, "RAM.CHANGES a"), testing::StartsWith("-CLUSTERDOWN"));
  EXPECT_EQ(fake_node().fenced_as, Reads::kLocal);
}

TEST_F(ChangesCallTest, NeedsTheRightToReadAlsoWhileItBlocks) {
  say(two, "ACL SETUSER app on >pw ~app:* +@read");
  say(one, "AUTH app pw");
  EXPECT_THAT(say(one, "RAM.CHANGES other"), testing::StartsWith("-NOPERM"));
  EXPECT_THAT(say(one, "RAM.CHANGES app PREFIX"), testing::StartsWith("-NOPERM"));
  EXPECT_EQ(say(one, "RAM.CHANGES app: PREFIX BLOCK 0"), "");
  say(two, "ACL SETUSER app resetkeys");
  EXPECT_THAT(heard(one), testing::StartsWith("-NOPERM"));
}

TEST_F(ChangesCallTest, RefusesWhatIsInvalid) {
  EXPECT_THAT(say(one, "RAM.CHANGES a AFTER 99"), testing::StartsWith("-GONE"));
  EXPECT_THAT(say(one, "RAM.CHANGES a AFTER 99 BLOCK 0"), testing::StartsWith("-GONE"));
  EXPECT_THAT(say(one, "RAM.CHANGES a AFTER x"),
              testing::StartsWith("-ERR invalid watch position"));
  EXPECT_EQ(say(one, "RAM.CHANGES a COUNT 0"), "-ERR COUNT must be positive");
  EXPECT_EQ(say(one, "RAM.CHANGES a BLOCK -1"), "-ERR timeout is negative");
  EXPECT_EQ(say(one, "RAM.CHANGES a BLOCK"), "-ERR syntax error");
  EXPECT_EQ(say(one, "RAM.CHANGES a PROGRESS"), "-ERR syntax error");
  say(one, "MULTI");
  say(one, "RAM.CHANGES a");
  EXPECT_EQ(say(one, "EXEC"), "*1 -ERR RAM.CHANGES is not allowed inside MULTI");
}

}  // namespace
}  // namespace ram::resp
