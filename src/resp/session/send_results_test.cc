// Front::send_results(): what the node's thread may do for a sleeping I/O thread.
#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <vector>

#include "base/shard_rows.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/test_listeners.h"

namespace ram::resp {
namespace {

// Visits the front. Returns whether a turn of the I/O thread is still needed afterwards.
bool visit_leaves_work(Front& front, std::atomic<size_t>& wakes) {
  wakes = 0;
  front.send_results();
  return wakes > 0;
}

class SendResultsTest : public ListenersTest {
 protected:
  // Runs the requests until they wait for the node.
  void start(TestClient& client, const std::string& lines) {
    client.type(lines + "\r\n");
    front_->turn();
  }
  bool needs_turn() {
    fake_node().run_all();
    return visit_leaves_work(*front_, wakes_);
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

TEST_F(SendResultsTest, LeavesTheLossOfEphemeralKeysToATurn) {
  start(one, "RAM.OWN lock holder");
  start(two, "SET a 1");
  ASSERT_EQ(fake_node().run_writes(), 2U);
  ASSERT_EQ(fake_node().owners->lose_all(), 1U);
  EXPECT_TRUE(needs_turn());
  EXPECT_FALSE(one.wire.closed) << "the visitor closed a connection";
  settle();
  EXPECT_TRUE(one.wire.closed);
  EXPECT_EQ(heard(one), "") << "the client was told that it has the lock";
  EXPECT_EQ(heard(two), "+OK");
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

// A split moves the key "a" (slot 15495) to the child. The key "b" (3300) stays.
class SendResultsOnShardTest : public FrontTest {
 protected:
  static constexpr uint16_t kHalf = kSlotCount / 2;

  SendResultsOnShardTest() : FrontTest({.redis_cluster = true, .shard = "left"}) {
    self_.name = "left";
    self_.range = kAllSlots;
    fake_node().cluster().set_shard(self_, {});
  }

  static ShardRow row(const std::string& name, uint16_t first) {
    return {.name = name,
            .first = first,
            .split_id = {1, 2},
            .cluster = {1, 2},
            .leader = NodeId{2},
            .members = {{NodeId{2}, static_cast<uint8_t>(MemberState::kUp), "10.0.0.2:8000",
                         "10.0.0.2:7000"}}};
  }
  void grant_slots() {
    ShardSelf granted = self_;
    granted.state = ShardState::kGranted;
    granted.split = {"right", kHalf, {1, 2}, {{NodeId{1}, "founder"}}, row("left", 0)};
    fake_node().cluster().set_shard(granted, {});
  }
  void finish_split() {
    self_.range = {0, kHalf};
    fake_node().cluster().set_shard(self_, {row("right", kHalf)});
  }
  bool next_write_needs_turn() {
    EXPECT_EQ(fake_node().run_writes(1), 1U);
    return visit_leaves_work(*front_, wakes_);
  }

  ShardSelf self_;
  TestClient& writer_ = connect();
};

TEST_F(SendResultsOnShardTest, HoldsRepliesDuringASplitAndThenRedirectsInOrder) {
  writer_.type("INCR a\r\nINCR b\r\nINCR b\r\n");
  front_->turn();
  grant_slots();
  EXPECT_TRUE(next_write_needs_turn()) << "the visitor took a failed write";
  front_->turn();

  writer_.wire.wakes_within = {};
  EXPECT_FALSE(next_write_needs_turn());
  EXPECT_EQ(writer_.replies(), "");
  EXPECT_GT(writer_.wire.wakes_within.count(), 0) << "no timer ends the hold";

  finish_split();  // no turn sees this before the visit
  EXPECT_FALSE(next_write_needs_turn());
  EXPECT_EQ(writer_.replies(), "-MOVED 15495 10.0.0.2:7000\r\n:1\r\n:2\r\n");
}

TEST_F(SendResultsOnShardTest, LeavesTheEndOfAMovedSubscriptionToATurn) {
  TestClient& subscriber = connect();
  ask(subscriber, "SSUBSCRIBE a\r\n");
  writer_.type("INCR b\r\n");
  front_->turn();
  finish_split();
  EXPECT_TRUE(next_write_needs_turn()) << "the visitor missed the split";
  EXPECT_EQ(writer_.replies(), ":1\r\n");
  EXPECT_EQ(subscriber.replies(), "");
  settle();
  EXPECT_EQ(subscriber.replies(), "*3\r\n$12\r\nsunsubscribe\r\n$1\r\na\r\n:0\r\n");
}

}  // namespace
}  // namespace ram::resp
