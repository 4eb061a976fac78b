// A client whose input ends while it is blocked.
#include "resp/session/blocked_command.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "resp/testing/test_listeners.h"

namespace ram::resp {
namespace {

class BlockedCommandTest : public ListenersTest {
 protected:
  // The node answers writes, and no WAIT.
  void send_and_end(const std::string& commands) {
    one.type(commands);
    one.connection.end();
    for (int i = 0; i < 3; ++i) {
      front_->turn();
      fake_node().run_writes();
    }
  }
  void acknowledge() {
    ASSERT_NE(one.wire.on_acknowledged, nullptr);
    std::exchange(one.wire.on_acknowledged, nullptr)();
    settle();
  }
  void pass_the_grace() {
    clock_.pass(BlockedCommand::kGrace);
    front_->mark(one.connection);
    front_->turn();
  }
};

TEST_F(BlockedCommandTest, AnUnboundedWaitIsCancelledWithAllBehindIt) {
  send_and_end("WAIT 5 0\r\nSET a 1\r\n");
  EXPECT_FALSE(one.wire.finished);
  EXPECT_EQ(one.wire.wakes_within, BlockedCommand::kGrace);
  pass_the_grace();
  EXPECT_TRUE(heard(one).starts_with("-UNBLOCKED "));
  EXPECT_TRUE(one.wire.finished);
  EXPECT_EQ(say(two, "GET a"), "$-1");
}

TEST_F(BlockedCommandTest, BlockedClientsAreCountedUntilTheyAreAnsweredOrGone) {
  for (TestClient* client : {&one, &two, &connect()}) client->type("WAIT 2 0\r\n");
  front_->turn();
  EXPECT_EQ(front_->report().blocked_clients, 3U);
  clients_.pop_back();
  EXPECT_EQ(front_->report().blocked_clients, 2U);
  settle();
  EXPECT_EQ(heard(one), ":2");
  EXPECT_EQ(front_->report().blocked_clients, 0U);
}

TEST_F(BlockedCommandTest, TheBuffersOfClientsAreMeasuredInEachSweep) {
  one.wire.reads = false;
  EXPECT_EQ(say(one, "PING"), "+PONG");
  ask(two, "GET a");
  front_->sweep();
  const FrontReport report = front_->report();
  EXPECT_EQ(report.output_bytes_max, 7U);
  EXPECT_EQ(report.input_bytes_max, 5U);
  EXPECT_EQ(report.buffered_bytes, 12U);
}

TEST_F(BlockedCommandTest, AWaitThatEndsSoonIsAnswered) {
  send_and_end("WAIT 2 0\r\nSET a 1\r\n");
  settle();
  EXPECT_EQ(heard(one), ":2 +OK");
  EXPECT_TRUE(one.wire.finished);
}

TEST_F(BlockedCommandTest, APopThatNeedNotWaitIsAnswered) {
  say(two, "RPUSH q a b");
  send_and_end("BLPOP q 0\r\nBLPOP q 0\r\nLLEN q\r\n");
  settle();
  acknowledge();
  acknowledge();
  EXPECT_EQ(heard(one), "*2 q a *2 q b :0");
  EXPECT_TRUE(one.wire.finished);
}

TEST_F(BlockedCommandTest, APopThatHasToWaitIsCancelledAtOnce) {
  send_and_end("BLPOP q 0\r\nSET a 1\r\n");
  EXPECT_EQ(heard(one), "");
  EXPECT_TRUE(one.wire.finished);
}

TEST_F(BlockedCommandTest, APopThatTheClusterDelaysIsAnswered) {
  say(two, "RPUSH q a");
  one.type("BLPOP q 0\r\n");
  front_->turn();
  pass_the_grace();
  one.connection.end();
  front_->turn();
  settle();
  acknowledge();
  EXPECT_EQ(heard(one), "*2 q a");
  EXPECT_TRUE(one.wire.finished);
}

TEST_F(BlockedCommandTest, AnElementIsSentOnlyAfterTheClientHasAcknowledgedAByte) {
  say(two, "RPUSH q a");
  send_and_end("PING\r\nBLPOP q 0\r\nSET done 1\r\n");
  settle();
  EXPECT_EQ(one.replies(), "+PONG\r\n*");
  EXPECT_EQ(say(two, "EXISTS done"), ":0");
  EXPECT_FALSE(one.wire.finished);
  acknowledge();
  EXPECT_EQ(one.replies(), "2\r\n$1\r\nq\r\n$1\r\na\r\n+OK\r\n");
  EXPECT_TRUE(one.wire.finished);
}

TEST_F(BlockedCommandTest, APopWithoutAReplyNeedsNoAcknowledgement) {
  say(two, "RPUSH q a");
  send_and_end("CLIENT REPLY OFF\r\nBLPOP q 0\r\n");
  settle();
  EXPECT_EQ(one.replies(), "");
  EXPECT_TRUE(one.wire.finished);
}

TEST_F(BlockedCommandTest, AShortTimeoutIsWaitedOut) {
  send_and_end("WAIT 5 3000\r\n");
  pass_the_grace();
  settle();
  EXPECT_EQ(heard(one), ":2");
}

TEST_F(BlockedCommandTest, AnOwnerWaitsOutNoTimeout) {
  send_and_end("RAM.OWN lock me\r\nWAIT 5 3000\r\n");
  pass_the_grace();
  EXPECT_TRUE(one.wire.finished);
}

TEST_F(BlockedCommandTest, AWaitOutlastsItsSlices) {
  one.type("WAIT 5 25000\r\n");
  front_->turn();
  for (int slice = 0; slice < 3; ++slice) {
    EXPECT_EQ(heard(one), "");
    clock_.pass(std::chrono::seconds(10));
    EXPECT_EQ(fake_node().run_calls(), 1U);
    front_->turn();
  }
  EXPECT_EQ(heard(one), ":2");
}

TEST_F(BlockedCommandTest, ACancelledWaitIsNotRenewedAtTheNode) {
  send_and_end("WAIT 5 0\r\n");
  pass_the_grace();
  clock_.pass(std::chrono::seconds(10));
  EXPECT_EQ(fake_node().run_calls(), 1U);
  EXPECT_EQ(fake_node().run_calls(), 0U);
}

}  // namespace
}  // namespace ram::resp
