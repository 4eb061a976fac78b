// When a node sends its messages, and which ones it can omit.
#include "node/outbox.h"

#include <gtest/gtest.h>

#include "node/testing/test_hamlet.h"

namespace ram::node {
namespace {

// Three nodes, 10 microseconds apart.
class OutboxOfALeader : public ::testing::Test {
 protected:
  explicit OutboxOfALeader(CoreLimits limits = {}) : nodes(3, limits) {}

  void SetUp() override {
    ASSERT_TRUE(nodes.until([&] { return nodes.all_ok(); }));
    nodes.run(500ms);
    nodes.step = 10us;
    nodes.run(1ms);
    leader = nodes.leader();
    follower = nodes.followers().front();
    nodes.passes = [this](size_t, size_t, const PeerMessage& message) {
      if (const auto* ping = std::get_if<Ping>(&message); ping != nullptr && !ping->answer) ++pings;
      if (!std::holds_alternative<StableDemand>(message)) return true;
      ++demands;
      return !loses_demands;
    };
  }

  // How long a read at `follower` waits for the latest write.
  Duration read_delay() {
    const Instant begun = nodes.now();
    bool is_done = false;
    nodes.core(follower).wait_applied(begun, nodes.visible(leader), kNever,
                                      [&](const Status& status) { is_done = status.ok(); });
    EXPECT_TRUE(nodes.until([&] { return is_done; }));
    return nodes.now() - begun;
  }

  // How long it takes from now until `follower` shows all that the leader shows.
  Duration follower_delay() {
    const Instant begun = nodes.now();
    EXPECT_TRUE(nodes.until([&] { return nodes.visible(follower) == nodes.visible(leader); }));
    return nodes.now() - begun;
  }

  void wait(Duration time) {
    const Duration step = std::exchange(nodes.step, 1ms);
    nodes.run(time);
    nodes.step = step;
    nodes.run(1ms);
  }

  // Returns how many pings these writes have caused. Their gaps are between the two intervals.
  size_t write_slowly(size_t count) {
    pings = 0;
    for (size_t i = 0; i < count; ++i) {
      nodes.run((Outbox::kIdleStableInterval + Outbox::kStreamStableInterval) / 2);
      EXPECT_TRUE(nodes.write_some(leader, 1));
    }
    return pings;
  }
  void start_stream() { write_slowly(2 * Outbox::kStreamWritesMin); }

  Hamlet nodes;
  size_t leader = 0;
  size_t follower = 0;
  size_t pings = 0;  // that only carry the stable index
  size_t demands = 0;
  bool loses_demands = false;
};

TEST_F(OutboxOfALeader, AnnouncesAWriteAfterAPauseAtOnce) {
  ASSERT_TRUE(nodes.write_some(leader, 1));
  EXPECT_EQ(follower_delay(), nodes.step);
}

TEST_F(OutboxOfALeader, LetsAFollowerWithoutClientsWaitForTheNextWrite) {
  for (int i = 0; i < 20; ++i) {
    nodes.run(Outbox::kIdleStableInterval / 4);
    ASSERT_TRUE(nodes.write_some(leader, 1));
  }
  EXPECT_LE(pings, 2U) << "only the first write is announced";
  EXPECT_EQ(demands, 0U);
  EXPECT_LE(nodes.core(leader).next_deadline(), nodes.now() + Outbox::kIdleStableInterval);
  EXPECT_LE(follower_delay(), Outbox::kIdleStableInterval + nodes.step);
}

TEST_F(OutboxOfALeader, AWaitingReadEndsTheDelayUntilItsDemandExpires) {
  ASSERT_TRUE(nodes.write_some(leader, 3));
  EXPECT_LE(read_delay(), 3 * nodes.step);
  for (int i = 0; i < 10; ++i) {
    ASSERT_TRUE(nodes.write_some(leader, 1));
    EXPECT_EQ(read_delay(), nodes.step);
  }
  EXPECT_EQ(demands, 1U);

  nodes.step = 1ms;
  nodes.run(Outbox::kDemandLifetime);
  nodes.step = 10us;
  nodes.run(1ms);
  pings = 0;
  ASSERT_TRUE(nodes.write_some(leader, 10));
  EXPECT_LE(pings, 2U);
}

TEST_F(OutboxOfALeader, ALostDemandCostsAReadAtMostTheInterval) {
  loses_demands = true;
  ASSERT_TRUE(nodes.write_some(leader, 3));
  EXPECT_LE(read_delay(), Outbox::kIdleStableInterval + nodes.step);
  EXPECT_EQ(demands, 1U);
}

TEST_F(OutboxOfALeader, LetsAStreamOfWritesCarryTheStableIndex) {
  start_stream();
  EXPECT_EQ(write_slowly(20), 0U);
  EXPECT_LE(follower_delay(), Outbox::kStreamStableInterval + nodes.step);
}

TEST_F(OutboxOfALeader, APauseEndsTheStream) {
  start_stream();
  wait(Outbox::kStreamGapMax);
  ASSERT_TRUE(nodes.write_some(leader, 2));
  EXPECT_LE(follower_delay(), Outbox::kIdleStableInterval + nodes.step) << "delayed after a pause";
}

TEST_F(OutboxOfALeader, AStreamDelaysAFollowersReadersOnceAMinute) {
  start_stream();
  EXPECT_LE(read_delay(), 3 * nodes.step);
  EXPECT_EQ(demands, 1U);

  wait(Outbox::kIdleAfter - 1s);
  start_stream();
  EXPECT_EQ(follower_delay(), nodes.step) << "delayed twice in a minute";
  EXPECT_EQ(write_slowly(20), 20U) << "the other follower has had no reader";

  wait(1s);
  start_stream();
  EXPECT_EQ(write_slowly(20), 0U);
}

// Its scripts read without a barrier, so they would conflict.
TEST_F(OutboxOfALeader, AStreamDoesNotDelayAFollowerThatWritesNowAndThen) {
  ASSERT_TRUE(nodes.write_some(follower, 1));
  wait(2 * Outbox::kDemandLifetime);
  start_stream();
  EXPECT_EQ(follower_delay(), nodes.step);
}

TEST_F(OutboxOfALeader, AReadBarrierFetchesOnlyItsOwnStableIndex) {
  start_stream();
  bool is_done = false;
  nodes.core(follower).fence(nodes.now(), kNever, Trust::kLeader,
                             [&](const Status& status) { is_done = status.ok(); });
  nodes.run(3 * nodes.step);
  EXPECT_TRUE(is_done);
  EXPECT_LT(write_slowly(10), 5U) << "a member that has waited gets a ping for each write";
}

TEST_F(OutboxOfALeader, DoesNotDelayASubscriber) {
  const Result<Subscription> subscription =
      nodes.audience(follower).subscribe({{}, "news"}, [](const Result<Message>&) {});
  ASSERT_TRUE(subscription.ok());
  ASSERT_TRUE(nodes.write_some(leader, 3));
  EXPECT_EQ(follower_delay(), nodes.step);
}

TEST_F(OutboxOfALeader, DoesNotDelayAWatch) {
  const Result<Watch> watch =
      nodes.watches(follower).watch({}, std::nullopt, [](const Result<Change>&) {});
  ASSERT_TRUE(watch.ok());
  ASSERT_TRUE(nodes.write_some(leader, 3));
  EXPECT_EQ(follower_delay(), nodes.step);
}

TEST_F(OutboxOfALeader, AFollowerAcknowledgesTheEntriesOfOnePassOnce) {
  size_t results = 0;
  nodes.passes = [&](size_t from, size_t, const PeerMessage& message) {
    if (from == follower && std::holds_alternative<RaftMessage>(message)) ++results;
    return true;
  };
  ASSERT_TRUE(nodes.write_some(leader, 1));
  for (int round = 0; round < 2; ++round) {  // the first also has a heartbeat
    results = 0;
    const auto other = nodes.write(nodes.followers().back(), "a", "x");
    ASSERT_TRUE(nodes.write_and_wait(follower, "b", "x"));
    EXPECT_TRUE(other->has_value());
  }
  EXPECT_EQ(results, 1U);
}

TEST_F(OutboxOfALeader, AnswersDoNotHideThatAFollowerNeedsARelay) {
  nodes.step = 1ms;
  nodes.broken_links = {follower, leader};
  bool is_relayed = false;
  nodes.passes = [&](size_t from, size_t, const PeerMessage& message) {
    is_relayed |= from == leader && std::holds_alternative<Relay>(message);
    return true;
  };
  EXPECT_TRUE(nodes.until([&] { return is_relayed; }));
  EXPECT_TRUE(nodes.write_some(follower, 1));
  EXPECT_EQ(nodes.leader(), leader);
}

TEST_F(OutboxOfALeader, AnswersAnOriginOnTheConnectionOfItsRecord) {
  const auto written = nodes.write(follower, "a", "x");
  const LogIndex before = nodes.replica(follower).last();
  ASSERT_TRUE(nodes.until([&] { return nodes.replica(follower).last() > before; }));
  nodes.broken_links = {leader, follower};
  nodes.run(5 * nodes.step);
  EXPECT_TRUE(written->has_value());
}

// Neither follower has had a client. A first write has ended the pause.
class OutboxWithIdleFollowers : public OutboxOfALeader {
 protected:
  static constexpr Duration kIdleAfter = 5s;
  static constexpr Duration kHeartbeat = 10ms;

  OutboxWithIdleFollowers() : OutboxOfALeader({.idle_after = kIdleAfter}) {}

  void SetUp() override {
    OutboxOfALeader::SetUp();
    ASSERT_TRUE(nodes.write_some(leader, 1));
    pings = 0;
  }

  // Whether `follower` has to wait for a heartbeat after a few writes.
  bool is_treated_as_idle() {
    EXPECT_TRUE(nodes.write_some(leader, 3));
    return follower_delay() > Outbox::kIdleStableInterval + nodes.step;
  }
};

TEST_F(OutboxWithIdleFollowers, SendsTheStableIndexOnlyWithEntriesAndHeartbeats) {
  for (int i = 0; i < 50; ++i) {
    nodes.run(Outbox::kIdleStableInterval + 500us);
    ASSERT_TRUE(nodes.write_some(leader, 1));
  }
  EXPECT_EQ(pings, 0U);
  EXPECT_EQ(nodes.visible(follower).next(), nodes.visible(leader));
  EXPECT_LE(follower_delay(), kHeartbeat + nodes.step);
}

TEST_F(OutboxWithIdleFollowers, AnnouncesAWriteAfterAPauseAtOnce) {
  wait(3 * kHeartbeat);
  ASSERT_TRUE(nodes.write_some(leader, 1));
  EXPECT_EQ(follower_delay(), nodes.step);
}

TEST_F(OutboxWithIdleFollowers, EachProbeGetsItsEntryAtOnceAndLeavesTheFollowerIdle) {
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(nodes.write_some(leader, 2));
    EXPECT_LE(read_delay(), 3 * nodes.step);
  }
  EXPECT_EQ(demands, 0U);
  EXPECT_TRUE(is_treated_as_idle());
}

TEST_F(OutboxWithIdleFollowers, AClientFetchesTheIndexAndEndsIdlenessForAWhile) {
  ASSERT_TRUE(nodes.write_some(leader, 2));
  EXPECT_TRUE(nodes.use(follower).mark());
  EXPECT_FALSE(nodes.use(follower).mark()) << "the loop is woken once";
  EXPECT_LE(follower_delay(), 3 * nodes.step);
  wait(kIdleAfter - 1s);
  EXPECT_FALSE(is_treated_as_idle());
  EXPECT_EQ(demands, 1U);
  wait(2s);
  EXPECT_TRUE(is_treated_as_idle());
}

TEST_F(OutboxWithIdleFollowers, AClientThatHasNotWaitedLeavesTheIndexToAStream) {
  EXPECT_TRUE(nodes.use(follower).mark());
  wait(Outbox::kDemandLifetime + kHeartbeat);
  start_stream();
  EXPECT_EQ(write_slowly(20), 0U);
  EXPECT_LE(follower_delay(), Outbox::kStreamStableInterval + nodes.step);
}

TEST_F(OutboxWithIdleFollowers, AWatchKeepsItsNodeInUse) {
  const Result<Watch> watch =
      nodes.watches(follower).watch({}, std::nullopt, [](const Result<Change>&) {});
  ASSERT_TRUE(watch.ok());
  EXPECT_FALSE(is_treated_as_idle());
  wait(2 * kIdleAfter);
  EXPECT_FALSE(is_treated_as_idle());
}

TEST(Outbox, SendsNoIdleNoteUnlessTheNodeMayFallIdle) {
  for (const Duration idle_after : {Duration(), Duration(1s)}) {
    Hamlet nodes(3, {.idle_after = idle_after});
    bool has_note = false;
    nodes.passes = [&](size_t, size_t, const PeerMessage& message) {
      has_note |= std::holds_alternative<IdleNote>(message);
      return true;
    };
    ASSERT_TRUE(nodes.until([&] { return nodes.all_ok(); }));
    nodes.run(1s);
    EXPECT_EQ(has_note, idle_after != Duration());
  }
}

// `follower` has had a client, and enough writes came in a row for the leader to expect more.
class OutboxOfABusyLeader : public OutboxOfALeader {
 protected:
  void SetUp() override {
    OutboxOfALeader::SetUp();
    ASSERT_TRUE(nodes.write_some(follower, 1));
    ASSERT_TRUE(nodes.write_some(leader, Outbox::kCreditsMin + 2));
    pings = 0;
  }
};

TEST_F(OutboxOfABusyLeader, SendsTheStableIndexWithTheNextWrite) {
  ASSERT_TRUE(nodes.write_some(leader, 20));
  EXPECT_EQ(pings, 0U);
  EXPECT_EQ(nodes.visible(follower).next(), nodes.visible(leader));
}

TEST_F(OutboxOfABusyLeader, SendsTheStableIndexAloneIfNoWriteComes) {
  EXPECT_LE(nodes.core(leader).next_deadline(), nodes.now() + Outbox::kStableDelayMax);
  const Duration delay = follower_delay();
  EXPECT_GT(delay, nodes.step);
  EXPECT_LE(delay, Outbox::kStableDelayMax + nodes.step);
  EXPECT_GT(nodes.core(leader).next_deadline(), nodes.now());

  ASSERT_TRUE(nodes.write_some(leader, 1));
  EXPECT_EQ(follower_delay(), nodes.step) << "it expects no further write after a pause";
}

TEST_F(OutboxOfABusyLeader, RarelyDelaysAClientThatReadsEachWriteAtAFollower) {
  size_t delayed = 0;
  for (size_t i = 0; i < 10 * Outbox::kCreditsMin; ++i) {
    ASSERT_TRUE(nodes.write_some(leader, 1));
    if (follower_delay() > nodes.step) ++delayed;
  }
  EXPECT_LE(delayed, 10U);
}

TEST_F(OutboxOfABusyLeader, DoesNotDelayTheFollowerThatTookTheWrite) {
  const Instant begun = nodes.now();
  ASSERT_TRUE(nodes.write_some(follower, 10));
  EXPECT_LE(nodes.now() - begun, 10 * 5 * nodes.step) << "four messages and a pass each";
  EXPECT_EQ(pings, 10U) << "the other follower does not wait";
}

TEST_F(OutboxOfABusyLeader, DoesNotDelayAReadBarrier) {
  bool is_done = false;
  const Instant begun = nodes.now();
  nodes.core(follower).fence(begun, kNever, Trust::kLeader,
                             [&](const Status& status) { is_done = status.ok(); });
  ASSERT_TRUE(nodes.until([&] { return is_done; }));
  EXPECT_LE(nodes.now() - begun, 3 * nodes.step);
}

TEST_F(OutboxOfABusyLeader, AFollowerAcknowledgesAWriteBeforeItAppliesThePreviousOne) {
  const LogIndex previous = nodes.visible(leader);
  LogIndex acknowledged;
  nodes.passes = [&](size_t from, size_t, const PeerMessage& message) {
    const auto* raft = std::get_if<RaftMessage>(&message);
    if (from == follower && raft != nullptr) {
      acknowledged = std::get<MemberNews>(raft->news).lease.verified;
    }
    return true;
  };
  size_t flushes = 0;
  nodes.on_flush = [&](size_t at) {
    if (at != follower) return;
    ++flushes;
    EXPECT_EQ(acknowledged, previous.next());
    EXPECT_LT(nodes.visible(follower), previous);
  };
  ASSERT_TRUE(nodes.write_some(leader, 1));
  EXPECT_EQ(flushes, 1U);
  EXPECT_EQ(nodes.visible(follower), previous);
}

}  // namespace
}  // namespace ram::node
