// What a read barrier costs, and what it tells about the age of a node's data.
#include <gtest/gtest.h>

#include <optional>
#include <set>

#include "node/reads/freshness.h"
#include "node/reads/round_voters.h"
#include "node/testing/test_hamlet.h"
#include "node/testing/test_village.h"

namespace ram::node {
namespace {

// Five voters, 10 microseconds apart. The tests begin just after a heartbeat and a first round.
class RoundsAmongFive : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(nodes.until([&] { return nodes.all_ok() && nodes.status(0).voters == 5; }));
    nodes.run(500ms);
    nodes.step = 10us;
    nodes.run(1ms);
    leader = nodes.leader();
    nodes.passes = [this](size_t from, size_t to, const PeerMessage& message) {
      if (const auto* ping = std::get_if<Ping>(&message); ping != nullptr && ping->answer) {
        asked.insert(to);
      }
      has_beaten |= from == leader && std::holds_alternative<RaftMessage>(message);
      questions += std::holds_alternative<FenceRequest>(message) ? 1U : 0U;
      return from != dead;
    };
    await_heartbeat();
    read();
  }

  void await_heartbeat() {
    has_beaten = false;
    EXPECT_TRUE(nodes.until([&] { return has_beaten; }));
    nodes.run(5 * nodes.step);
  }

  // Returns how long a quorum read at the leader takes.
  Duration read() {
    asked.clear();
    const Instant begun = nodes.now();
    bool is_done = false;
    nodes.core(leader).fence(begun, kNever, Trust::kQuorum,
                             [&](const Status& status) { is_done = status.ok(); });
    EXPECT_TRUE(nodes.until([&] { return is_done; }));
    return nodes.now() - begun;
  }

  Hamlet nodes{5};
  size_t leader = 0;
  std::set<size_t> asked;  // for an echo, during the last read
  std::optional<size_t> dead;
  bool has_beaten = false;
  size_t questions = 0;
};

TEST_F(RoundsAmongFive, GoOnlyToAMajorityUntilTheChoiceIsOld) {
  EXPECT_EQ(asked.size(), 4U);
  for (int i = 0; i < 10; ++i) {
    EXPECT_LE(read(), 3 * nodes.step);
    EXPECT_EQ(asked.size(), 2U);
  }
  nodes.run(RoundVoters::kChoiceLifetime);
  await_heartbeat();
  read();
  EXPECT_EQ(asked.size(), 4U);
}

TEST_F(RoundsAmongFive, WaitForADeadVoterBrieflyAndOnce) {
  read();
  dead = *asked.begin();
  const Duration first = read();
  EXPECT_GE(first, RoundVoters::kPatienceMin);
  EXPECT_LE(first, RoundVoters::kPatienceMin + 10 * nodes.step);
  for (int i = 0; i < 10; ++i) {
    EXPECT_LE(read(), 3 * nodes.step);
    EXPECT_EQ(asked.size(), 2U);
  }
}

TEST_F(RoundsAmongFive, AskForAPassWhenTheyWillBeOverdue) {
  NodeCore& core = nodes.core(leader);
  core.fence(nodes.now(), kNever, Trust::kQuorum, [](const Status&) {});
  core.turn(nodes.now());
  EXPECT_GE(core.next_deadline(), nodes.now() + RoundVoters::kPatienceMin);
  EXPECT_LE(core.next_deadline(), nodes.now() + RoundVoters::kPatienceMin + 10 * nodes.step);
}

TEST_F(RoundsAmongFive, DoNotBeginInAnIdleClusterWithLeases) {
  nodes.step = 1ms;
  nodes.run(3 * Freshness::kBarrierInterval);
  EXPECT_EQ(questions, 0U);
}

class NodesWithoutLeases : public ::testing::Test {
 protected:
  void SetUp() override {
    village.configure([](size_t, CoreOptions& options) { options.parameters.leases = false; });
    for (size_t at = 0; at < 3; ++at) village.kill(at);
    for (size_t at = 0; at < 3; ++at) village.start(at);
    ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
    leader = village.leader();
    follower = (leader + 1) % 3;
  }
  NodeStatus status(size_t at) { return village.core(at).status(village.now()); }
  Instant has_all_until(size_t at) { return village.core(at).node().has_all_until(village.now()); }

  Village village{3};
  size_t leader = 0;
  size_t follower = 0;
};

TEST_F(NodesWithoutLeases, KnowTheirAgeWhileIdleAndCountNoRead) {
  village.run(Freshness::kBarrierInterval);
  int64_t oldest_ms = 0;
  for (int i = 0; i < 300; ++i) {
    village.run(10ms);
    for (size_t at = 0; at < 3; ++at) {
      ASSERT_GE(status(at).age_ms, 0);
      ASSERT_GT(has_all_until(at), village.now() - 1'010ms);
      oldest_ms = std::max(oldest_ms, status(at).age_ms);
    }
  }
  EXPECT_NEAR(static_cast<double>(oldest_ms), 1'000, 15);
  for (size_t at = 0; at < 3; ++at) EXPECT_EQ(status(at).reads_asked, 0U);

  village.cut_off(follower, true);
  const Instant cut = village.now();
  village.run(3s);
  EXPECT_LE(has_all_until(follower), cut);
  EXPECT_GE(status(follower).age_ms, 3'000);
  EXPECT_EQ(status(follower).reads_refused, 0U);
}

// The answer may be that to the first copy of the question.
TEST_F(NodesWithoutLeases, AreCompleteUntilAQuestionWasFirstSent) {
  village.cut_one_way(follower, leader);
  village.cut_one_way(follower, (leader + 2) % 3);
  const Instant asked = village.now();
  village.before_each_step([&] {
    if (village.now() == asked + 10ms) village.mend();
  });
  EXPECT_EQ(village.read(follower, "k"), "(absent)");
  EXPECT_GT(village.now(), asked + 40ms);
  EXPECT_EQ(has_all_until(follower), asked);
}

TEST_F(NodesWithoutLeases, SendALoneQuestionWithoutATurn) {
  for (const size_t at : {follower, leader}) {
    village.run(20ms);
    NodeCore& core = village.core(at);
    ASSERT_TRUE(village.until([&] { return core.can_ask_only(village.now()); }));
    const std::string receiver = "n" + std::to_string(at == leader ? follower : leader) + ":1";
    const size_t sent = village.sent_to(receiver);
    bool is_done = false;
    core.fence(village.now(), kNever, Trust::kLeader, [&](const Status& s) { is_done = s.ok(); });
    core.ask_only(village.now());
    EXPECT_EQ(village.sent_to(receiver), sent + 1);
    EXPECT_FALSE(is_done);
    EXPECT_GT(core.next_deadline(), village.now());
    EXPECT_FALSE(core.can_ask_only(village.now())) << "further reads share a question";
    village.run(3ms);
    EXPECT_TRUE(is_done);
  }
}

TEST(Freshness, ABarrierCountsOnceItsIndexIsVisibleInTheSameLog) {
  Freshness freshness;
  freshness.on_barrier(Instant(1s), LogIndex(5), LogIndex(4));
  EXPECT_EQ(freshness.shown_until(), lease::kNoLease);
  freshness.look(Instant(2s), LogIndex(5), LogIndex(5), /*leased=*/false);
  EXPECT_EQ(freshness.shown_until(), Instant(1s));
  freshness.on_barrier(Instant(3s), LogIndex(7), LogIndex(5));
  freshness.restart();
  freshness.look(Instant(4s), LogIndex(9), LogIndex(9), /*leased=*/false);
  EXPECT_EQ(freshness.shown_until(), Instant(1s));
}

}  // namespace
}  // namespace ram::node
