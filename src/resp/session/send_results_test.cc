// Front::send_results(): what the node's thread may do for a sleeping I/O thread.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "resp/testing/test_listeners.h"

namespace ram::resp {
namespace {

class SendResultsTest : public ListenersTest {
 protected:
  // Runs the requests until they wait for the node.
  void start(TestClient& client, const std::string& lines) {
    client.type(lines + "\r\n");
    front_->turn();
  }
  // Lets the node answer. Returns whether a turn of the I/O thread is still needed afterwards.
  bool needs_turn() {
    fake_node().run_all();
    wakes_ = 0;
    front_->send_results();
    return wakes_ > 0;
  }
  void expect_left_to_a_turn(const std::string& lines, const std::string& replies) {
    start(one, lines);
    const std::string first = heard(one);
    const uint64_t commands = front_->stats().commands_processed;
    EXPECT_TRUE(needs_turn()) << lines;
    EXPECT_EQ(front_->stats().commands_processed, commands) << "the visitor ran a request";
    EXPECT_EQ(heard(one), "") << "the visitor did too much";
    settle();
    EXPECT_EQ(first + heard(one), replies);
  }
};

TEST_F(SendResultsTest, RepliesToAFewWrites) {
  start(one, "SET a 1\r\nINCR a");
  start(two, "RPUSH list x");
  EXPECT_FALSE(needs_turn());
  EXPECT_EQ(heard(one), "+OK :2");
  EXPECT_EQ(heard(two), ":1");
  EXPECT_EQ(front_->report().waiting_commands, 0U);
}

TEST_F(SendResultsTest, SendsAMessageBeforeTheReplyToItsPublish) {
  say(one, "HELLO 3");
  say(one, "SUBSCRIBE news");
  start(one, "PUBLISH news text");
  EXPECT_FALSE(needs_turn());
  EXPECT_EQ(heard(one), ">3 message news text :1");
}

TEST_F(SendResultsTest, RunsNoRequestThatWaitsBehindAWrite) {
  expect_left_to_a_turn("SET a 1\r\nECHO text", "+OK text");
}

TEST_F(SendResultsTest, RunsNoQueuedRead) {
  fake_node().lease = true;
  expect_left_to_a_turn("SET a 1\r\nGET b", "+OK $-1");
}

TEST_F(SendResultsTest, LeavesManyOrLongRepliesToATurn) {
  expect_left_to_a_turn("INCR n\r\nINCR n\r\nINCR n\r\nINCR n\r\nINCR n", ":1 :2 :3 :4 :5");
  const std::string value(size_t{32} << 10U, 'x');
  say(two, "SET long " + value);
  expect_left_to_a_turn("GETDEL long", value);
}

TEST_F(SendResultsTest, LeavesAMessageForManyClientsToATurn) {
  std::vector<TestClient*> subscribers;
  for (int i = 0; i < 5; ++i) say(*subscribers.emplace_back(&connect()), "SUBSCRIBE news");
  start(one, "PUBLISH news text");
  EXPECT_TRUE(needs_turn());
  EXPECT_EQ(heard(*subscribers.front()) + heard(one), "");
  settle();
  for (TestClient* subscriber : subscribers) EXPECT_EQ(heard(*subscriber), "*3 message news text");
  EXPECT_EQ(heard(one), ":5");
}

TEST_F(SendResultsTest, LeavesAClientWithManyTopicsToATurn) {
  for (int i = 0; i < 100; ++i) say(two, "SUBSCRIBE topic" + std::to_string(i));
  expect_left_to_a_turn("PUBLISH topic0 text", ":1");
  EXPECT_EQ(heard(two), "*3 message topic0 text");
}

TEST_F(SendResultsTest, SendsNoMessageToAClientThatHasLostItsRights) {
  fake_node().lease = true;
  say(one, "ACL SETUSER reader on nopass +@all &*");
  say(two, "AUTH reader any");
  say(two, "SUBSCRIBE news");
  start(one, "PUBLISH news text");
  fake_node().run_all();
  front_->send_results();
  EXPECT_EQ(heard(two), "*3 message news text");
  EXPECT_EQ(heard(one), ":1");

  // Both writes are applied together, so no turn of this front sees the new rights before.
  one.type("ACL SETUSER reader resetchannels\r\n");
  front_->turn();
  fake_node().run_fences();
  start(connect(), "PUBLISH news secret");
  ASSERT_EQ(fake_node().run_writes(), 2U);
  front_->send_results();
  EXPECT_EQ(heard(two), "");
  EXPECT_TRUE(two.wire.closed);
}

TEST_F(SendResultsTest, LeavesTheEndOfAConnectionToATurn) {
  start(one, "SET a 1");
  one.connection.end();
  front_->turn();
  EXPECT_TRUE(needs_turn());
  EXPECT_FALSE(one.wire.finished);
  settle();
  EXPECT_EQ(heard(one), "+OK");
  EXPECT_TRUE(one.wire.finished);
}

TEST_F(SendResultsTest, DoesNotOvertakeAWatchEvent) {
  say(two, "RAM.WATCH a");
  expect_left_to_a_turn("SET a 1", "+OK");
}

TEST_F(SendResultsTest, DoesNotOvertakeAnInvalidation) {
  say(one, "HELLO 3");
  say(one, "CLIENT TRACKING ON");
  say(one, "GET a");
  expect_left_to_a_turn("SET a 1", "+OK >2 invalidate *1 a");
}

}  // namespace
}  // namespace ram::resp
