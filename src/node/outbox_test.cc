// When a node sends its messages, and which it can do without.
#include "node/outbox.h"

#include <gtest/gtest.h>

#include "node/testing/test_hamlet.h"

namespace ram::node {
namespace {

// Three nodes, 10 microseconds apart, after enough writes in a row for the leader to expect more.
class OutboxOfABusyLeader : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(nodes.until([&] { return nodes.all_ok(); }));
    nodes.run(500ms);
    nodes.step = 10us;
    nodes.run(1ms);
    leader = nodes.leader();
    follower = nodes.followers().front();
    nodes.passes = [this](size_t, size_t, const PeerMessage& message) {
      if (const auto* ping = std::get_if<Ping>(&message); ping != nullptr && !ping->answer) ++pings;
      return true;
    };
    ASSERT_TRUE(nodes.write_some(leader, Outbox::kCreditsMin + 2));
    pings = 0;
  }

  // How long it takes from now until `follower` shows all that the leader shows.
  Duration follower_delay() {
    const Instant begun = nodes.now();
    EXPECT_TRUE(nodes.until([&] { return nodes.visible(follower) == nodes.visible(leader); }));
    return nodes.now() - begun;
  }

  Hamlet nodes{3};
  size_t leader = 0;
  size_t follower = 0;
  size_t pings = 0;  // that only carry the stable index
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
  nodes.core(follower).fence(begun, kNever, NodeCore::Trust::kLeader,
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
