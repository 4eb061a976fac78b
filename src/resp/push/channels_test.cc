// Pub/sub: which clients of a server receive a published message.
#include "resp/push/channels.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "base/limits.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/test_listeners.h"

namespace ram::resp {
namespace {

class ChannelsTest : public ListenersTest {};

TEST_F(ChannelsTest, AMessageReachesThoseThatSubscribe) {
  EXPECT_EQ(say(one, "SUBSCRIBE news weather"), "*3 subscribe news :1 *3 subscribe weather :2");
  EXPECT_EQ(say(one, "PSUBSCRIBE n*"), "*3 psubscribe n* :3");
  EXPECT_EQ(say(one, "SSUBSCRIBE news"), "*3 ssubscribe news :1");
  EXPECT_EQ(say(two, "PUBLISH news hello"), ":2");
  EXPECT_EQ(heard(one), "*3 message news hello *4 pmessage n* news hello");
  EXPECT_EQ(say(two, "SPUBLISH news hello"), ":1");
  EXPECT_EQ(heard(one), "*3 smessage news hello");
  EXPECT_EQ(say(two, "PUBLISH other hello"), ":0");
  EXPECT_EQ(heard(one), "");
  EXPECT_EQ(say(one, "UNSUBSCRIBE news never"), "*3 unsubscribe news :2 *3 unsubscribe never :2");
  EXPECT_EQ(say(two, "PUBLISH news hello"), ":1");
  EXPECT_EQ(heard(one), "*4 pmessage n* news hello");
  EXPECT_EQ(say(one, "PUNSUBSCRIBE"), "*3 punsubscribe n* :1");
  EXPECT_EQ(say(one, "PUNSUBSCRIBE"), "*3 punsubscribe $-1 :1");
}

TEST_F(ChannelsTest, OnlyListensInResp2AndSaysAnythingInResp3) {
  say(one, "SUBSCRIBE a");
  EXPECT_EQ(say(one, "GET a"),
            "-ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / "
            "RESET are allowed in this context");
  EXPECT_EQ(ask(one, "PING\r\n"), "*2\r\n$4\r\npong\r\n$0\r\n\r\n");
  EXPECT_EQ(say(one, "PING x"), "*2 pong x");
  say(one, "UNSUBSCRIBE");
  EXPECT_EQ(say(one, "PING"), "+PONG");

  say(two, "HELLO 3");
  EXPECT_EQ(say(two, "SUBSCRIBE a"), ">3 subscribe a :1");
  EXPECT_EQ(say(two, "GET a"), "_");
  EXPECT_EQ(say(two, "PING"), "+PONG");
  EXPECT_EQ(say(two, "PUBLISH a b"), ">3 message a b :1") << "its own, too, and before the answer";
  EXPECT_EQ(say(two, "RESET"), "+RESET");
  EXPECT_EQ(say(one, "PUBLISH a b"), ":0");
}

TEST_F(ChannelsTest, PublishStandsInTransactions) {
  say(one, "SUBSCRIBE a");
  EXPECT_EQ(say(two, "MULTI"), "+OK");
  say(two, "SET k v");
  say(two, "PUBLISH a 1");
  EXPECT_EQ(heard(one), "");
  EXPECT_EQ(say(two, "EXEC"), "*2 +OK :1");
  EXPECT_EQ(heard(one), "*3 message a 1");
  // PUBLISH as the only effect of a transaction, and in a transaction that conflicts.
  say(two, "WATCH k");
  say(two, "MULTI");
  say(two, "GET k");
  say(two, "PUBLISH a 2");
  EXPECT_EQ(say(two, "EXEC"), "*2 v :1");
  EXPECT_EQ(heard(one), "*3 message a 2");
  say(two, "WATCH k");
  say(connect(), "SET k w");
  say(two, "MULTI");
  say(two, "PUBLISH a 3");
  EXPECT_EQ(say(two, "EXEC"), "*-1");
  EXPECT_EQ(heard(one), "");
}

TEST_F(ChannelsTest, NoMessageComesBeforeTheReplyOfExec) {
  fake_node().lease = true;  // or SUBSCRIBE would first wait for the current users
  one.type("MULTI\r\nSUBSCRIBE a\r\nRAM.STATUS\r\nEXEC\r\n");
  front_->turn();
  front_->turn();
  two.type("PUBLISH a 1\r\n");
  front_->turn();
  fake_node().run_writes();
  front_->turn();
  EXPECT_EQ(heard(one), "");
  settle();
  EXPECT_TRUE(heard(one).starts_with("+OK +QUEUED +QUEUED *2 *3 subscribe a :1 "));
  EXPECT_EQ(heard(two), ":0");
  EXPECT_EQ(say(two, "PUBLISH a 2"), ":1");
  EXPECT_EQ(heard(one), "*3 message a 2");
}

TEST_F(ChannelsTest, PubsubReportsSubscriptions) {
  say(one, "SUBSCRIBE news weather");
  say(one, "PSUBSCRIBE n* m*");
  say(one, "SSUBSCRIBE shard");
  TestClient& three = connect();
  say(three, "SUBSCRIBE news");
  EXPECT_TRUE(say(two, "PUBSUB CHANNELS").starts_with("*2 "));
  EXPECT_EQ(say(two, "PUBSUB CHANNELS w*"), "*1 weather");
  EXPECT_EQ(say(two, "PUBSUB NUMSUB news never weather"), "*6 news :2 never :0 weather :1");
  EXPECT_EQ(say(two, "PUBSUB NUMSUB"), "*0");
  EXPECT_EQ(say(two, "PUBSUB NUMPAT"), ":2");
  EXPECT_EQ(say(two, "PUBSUB SHARDCHANNELS"), "*1 shard");
  EXPECT_EQ(say(two, "PUBSUB SHARDNUMSUB shard news"), "*4 shard :1 news :0");
  EXPECT_NE(say(two, "PUBSUB HELP").find("NUMPAT"), std::string::npos);
  EXPECT_NE(say(two, "CLIENT LIST TYPE pubsub").find(" flags=P db=0 sub=2 psub=2 ssub=1 "),
            std::string::npos);
  EXPECT_EQ(say(two, "CLIENT KILL TYPE pubsub"), ":2");
  clients_.erase(clients_.begin());
  clients_.pop_back();
  EXPECT_EQ(say(two, "PUBSUB CHANNELS"), "*0");
}

TEST_F(ChannelsTest, OnlyTheSlowSubscriberIsDisconnected) {
  front_->change_options(
      [](FrontOptions& options) { options.output_limits.pubsub.hard_bytes = 1'000; });
  say(one, "SUBSCRIBE a");
  TestClient& other = connect();
  say(other, "SUBSCRIBE a");
  one.wire.reads = false;
  for (int i = 0; i < 4; ++i) {
    EXPECT_EQ(say(two, "PUBLISH a " + std::string(300, 'x')), ":2");
  }
  EXPECT_TRUE(one.wire.closed);
  EXPECT_FALSE(other.wire.closed);
  EXPECT_EQ(other.replies().size(), 4 * 332U);
  front_->sweep();
  EXPECT_TRUE(log_.lines.back().starts_with("closed subscribers=1 that did not read"))
      << log_.lines.back();
}

TEST_F(ChannelsTest, WhatManyHaveNotReadCountsOnceForAllTogether) {
  front_->change_options([](FrontOptions& options) { options.all_unread_bytes_max = 500'000; });
  std::vector<TestClient*> deaf;
  for (int i = 0; i < 5; ++i) {
    deaf.push_back(&connect());
    say(*deaf.back(), "SUBSCRIBE a");
    deaf.back()->wire.reads = false;
  }
  const auto closed = [&deaf] {
    return std::ranges::count_if(deaf, [](const TestClient* each) { return each->wire.closed; });
  };
  const auto publish = [this] {
    for (int i = 0; i < 4; ++i) say(two, "PUBLISH a " + std::string(50'000, 'x'));
    for (int i = 0; i < 5; ++i) {
      clock_.pass(std::chrono::milliseconds(100));
      front_->sweep();
    }
  };
  publish();
  publish();
  EXPECT_GT(front_->report().unread_bytes, 400'000U);
  EXPECT_LT(front_->report().unread_bytes, 410'000U);
  EXPECT_EQ(closed(), 0);
  publish();
  EXPECT_EQ(closed(), 5) << "nothing is given back before the last of them is gone";
  EXPECT_EQ(front_->report().unread_bytes, 0U);
}

TEST_F(ChannelsTest, ClientReplyOffStillConfirmsSubscriptions) {
  EXPECT_EQ(say(one, "CLIENT REPLY OFF"), "");
  EXPECT_EQ(say(one, "SUBSCRIBE a"), "*3 subscribe a :1");
  EXPECT_EQ(say(two, "PUBLISH a 1"), ":1");
  EXPECT_EQ(heard(one), "*3 message a 1");
  EXPECT_EQ(say(one, "PING"), "");
}

TEST_F(ChannelsTest, ManyMessagesTakeTurnsWithOtherClients) {
  front_->change_options([](FrontOptions& options) { options.turn_bytes_max = 200; });
  say(one, "SUBSCRIBE a");
  std::string all;
  std::string wanted;
  for (int i = 100; i < 140; ++i) {
    all += "PUBLISH a " + std::to_string(i) + "\r\n";
    wanted += (wanted.empty() ? "*3 message a " : " *3 message a ") + std::to_string(i);
  }
  two.type(all);
  front_->turn();
  fake_node().run_writes();
  TestClient& other = connect();
  other.type("PING\r\n");
  for (int turn = 0; turn < 3; ++turn) {
    front_->turn();
    fake_node().run_all();
  }
  EXPECT_EQ(heard(other), "+PONG");
  const std::string first = heard(one);
  EXPECT_FALSE(first.empty());
  EXPECT_LT(first.size(), wanted.size());
  settle();
  EXPECT_EQ(first + " " + heard(one), wanted);
}

TEST_F(ChannelsTest, AMessageGapDisconnectsSubscribers) {
  say(one, "SUBSCRIBE a");
  TestClient& sentinels = connect();
  say(sentinels, "SUBSCRIBE +switch-master");
  TestClient& calls = connect();
  say(calls, "SUBSCRIBE +49170");
  fake_node().miss_messages();
  settle();
  EXPECT_TRUE(one.wire.closed);
  EXPECT_TRUE(calls.wire.closed) << "no channel of Sentinel's";
  EXPECT_FALSE(two.wire.closed);
  EXPECT_FALSE(sentinels.wire.closed);
  front_->sweep();
  EXPECT_TRUE(log_.lines.back().starts_with("closed subscribers=2, so that")) << log_.lines.back();
  clients_.erase(clients_.begin());
  EXPECT_EQ(say(two, "SUBSCRIBE a"), "*3 subscribe a :1");
  EXPECT_EQ(say(connect(), "PUBLISH a 1"), ":1");
  EXPECT_EQ(heard(two), "*3 message a 1");
  std::vector<Node::Call> publish;  // clients may not publish there
  publish.push_back({Batch().publish("+switch-master", "1"), [](const Result<BatchResult>&) {}});
  node_->commit(std::move(publish), {});
  settle();
  EXPECT_EQ(heard(sentinels), "*3 message +switch-master 1") << "it subscribed again by itself";
}

TEST_F(ChannelsTest, ARightThatIsTakenAwayEndsWhatItAllowed) {
  say(two, "ACL SETUSER bob on nopass resetchannels &news +@all");
  EXPECT_EQ(say(one, "AUTH bob x"), "+OK");
  EXPECT_EQ(say(one, "SUBSCRIBE weather"),
            "-NOPERM this user has no permissions to access one of the channels used as arguments");
  EXPECT_EQ(say(one, "SUBSCRIBE news"), "*3 subscribe news :1");
  EXPECT_EQ(say(two, "PUBLISH news 1"), ":1");
  EXPECT_EQ(heard(one), "*3 message news 1");
  say(two, "ACL SETUSER bob resetchannels");
  EXPECT_TRUE(one.wire.closed) << "before anything is published";
  EXPECT_EQ(heard(one), "");
}

// The right is revoked through another node.
TEST_F(ChannelsTest, ARightThatIsTakenAwayElsewhereIsMissedWithinASecond) {
  say(one, "SUBSCRIBE news");
  front_->acl().users().set_passwords({std::string(64, '0')});
  front_->sweep();
  EXPECT_TRUE(one.wire.closed);
  EXPECT_FALSE(two.wire.closed) << "it listens to nothing";
}

TEST_F(ChannelsTest, AConfirmationWaitsUntilTheOtherNodesCountIt) {
  channels::Subscriptions& audience = fake_node().cluster().audience();
  audience.set_wake([] {});
  const auto count = [&] {
    for (const auto& done : audience.take_waiters()) done();
    settle();
  };
  EXPECT_EQ(say(one, "SUBSCRIBE a b"), "");
  EXPECT_EQ(say(two, "PUBLISH a early"), ":1");
  EXPECT_EQ(say(one, "UNSUBSCRIBE a"), "");
  count();
  EXPECT_EQ(heard(one), "*3 subscribe a :1 *3 subscribe b :2 *3 message a early");
  count();
  EXPECT_EQ(heard(one), "*3 unsubscribe a :1");
}

TEST_F(ChannelsTest, ListenersAreClosedWhenTheQuorumStaysLost) {
  const auto seconds_in = [this](NodeState state, int seconds) {
    fake_node().status.state = state;
    for (int i = 0; i < seconds; ++i) {
      front_->sweep();
      settle();
    }
  };
  TestClient& watcher = connect();
  TestClient& sentinel = connect();
  say(one, "SUBSCRIBE a");
  say(two, "HELLO 3");
  say(two, "PSUBSCRIBE *");
  say(watcher, "RAM.WATCH k");
  say(sentinel, "SUBSCRIBE +switch-master");
  seconds_in(NodeState::kJoining, 5);
  seconds_in(NodeState::kNoQuorum, 1);
  seconds_in(NodeState::kOk, 2);
  EXPECT_FALSE(one.wire.closed || two.wire.closed || watcher.wire.closed);

  seconds_in(NodeState::kNoQuorum, 3);
  EXPECT_TRUE(one.wire.closed && two.wire.closed && watcher.wire.closed);
  EXPECT_EQ(heard(one) + heard(two), "");
  EXPECT_EQ(heard(watcher), "*2 ram.end " + std::string(kWhyCutOff));
  EXPECT_FALSE(sentinel.wire.closed);
  TestClient& late = connect();
  EXPECT_TRUE(say(late, "SUBSCRIBE a").starts_with("-CLUSTERDOWN "));
  EXPECT_TRUE(late.wire.finished);

  seconds_in(NodeState::kOk, 1);
  EXPECT_EQ(say(connect(), "SUBSCRIBE a"), "*3 subscribe a :1");
}

TEST_F(ChannelsTest, NamesHaveABound) {
  const std::string name(kKeyBytesMax + 1, 'n');
  EXPECT_EQ(brief(ask(one, request({"PUBLISH", name, "x"}))),
            "-ERR a channel's name is at most 65535 bytes");
  EXPECT_EQ(brief(ask(one, request({"SUBSCRIBE", name}))),
            "-ERR a channel's name has at most 65535 bytes");
}

}  // namespace
}  // namespace ram::resp
