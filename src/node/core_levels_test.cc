// Nodes beside others that are below kLevelServedMin. The simulator has the directories of that
// age.
#include <gmock/gmock.h>

#include "node/membership/level_watch.h"
#include "node/peer/member_description.h"
#include "node/testing/test_hamlet.h"
#include "node/testing/test_village.h"
#include "value/testing/testing.h"

namespace ram::node {
namespace {

using ::testing::HasSubstr;
using value::testing::Transaction;

class Levels : public ::testing::Test {
 protected:
  void start(const std::vector<Level>& levels) {
    village_.emplace(levels.size(), CoreLimits(), levels);
    ASSERT_TRUE(village_->until([&] { return village_->all_ok(); }));
  }
  NodeStatus status(size_t at) { return village_->core(at).status(village_->now()); }
  bool all_have(Level level) {
    for (size_t at = 0; village_->lives(at); ++at) {
      if (village_->core(at).level() != level) return false;
    }
    return true;
  }
  Status write(size_t at, const Transaction& transaction) {
    const auto ended = village_->write(at, transaction.bytes());
    EXPECT_TRUE(village_->until([&] { return ended->has_value(); }));
    return **ended;
  }
  Status raise(size_t at) {
    auto ended = std::make_shared<std::optional<Status>>();
    village_->core(at).operate(village_->now(), AdminKind::kRaise, {}, village_->now() + 5s,
                               [ended](const Status& status) { *ended = status; });
    EXPECT_TRUE(village_->until([&] { return ended->has_value(); }));
    return **ended;
  }
  // Gives `at` a Standing from the node at `address`, which runs ram 0.5.
  void hear_old_node(size_t at, const std::string& address, ClusterId cluster, Standing standing) {
    const NodeId old(99);
    standing.description = encode_description({"old", address, "", "0.5.0", kLevelFour});
    village_->core(at).receive(village_->now(), {old, address},
                               frame_of({cluster, old, village_->id(at)}, standing));
    village_->run(10ms);
  }

  std::optional<Village> village_;
};

constexpr Level kOld = kLevelFour, kNew = kLevelOfThis;

TEST_F(Levels, NewFoundersBootstrapAtTheNewLevel) {
  start({kNew, kNew, kNew});
  EXPECT_TRUE(all_have(kNew));
  EXPECT_EQ(status(0).level_waits_for, "");
  EXPECT_TRUE(raise(1).ok()) << "there is nothing to do";
  EXPECT_TRUE(write(0, Transaction().put_for("k", "v", 1'000)).ok());
}

TEST_F(Levels, AnOldFounderIsNamedAndNothingIsBootstrappedUntilItIsUpgraded) {
  for (size_t old = 0; old < 3; ++old) {
    std::vector<Level> levels(3, kNew);
    levels[old] = kOld;
    village_.emplace(3, CoreLimits(), levels);
    village_->run(2s);
    for (size_t at = 0; at < 3; ++at) {
      EXPECT_EQ(village_->core(at).membership().founding().phase(), Phase::kFresh);
      EXPECT_TRUE(village_->core(at).failure().ok());
    }
    EXPECT_THAT(status((old + 1) % 3).waiting_for,
                HasSubstr("n" + std::to_string(old) + " holds level 4"));
    village_->kill(old);
    village_->set_level(old, kNew);
    village_->start(old);
    ASSERT_TRUE(village_->until([&] { return village_->all_ok(); }));
    EXPECT_TRUE(all_have(kNew));
  }
}

TEST_F(Levels, AProposalBelowTheServedLevelIsNotAccepted) {
  for (const Level level : {kOld, kNew}) {
    village_.emplace(2);
    village_->kill(1);
    village_->run(10ms);
    const NodeId proposer(99);
    machine::Parameters parameters = village_->core(0).node().options().parameters;
    parameters.cluster = {1, 2};
    parameters.level = level;
    Proposal proposal{.cluster = parameters.cluster};
    Writer writer(proposal.parameters);
    machine::encode(writer, parameters);
    proposal.members.servers = {
        {village_->id(0), village_->core(0).membership().description(), consensus::Role::kVoter},
        {proposer, encode_description({"n1", "n1:1", "", "1", level}), consensus::Role::kVoter}};
    village_->core(0).receive(
        village_->now(), {proposer, "n1:1"},
        frame_of({ClusterId(), proposer, NodeId()}, FoundingNote{.proposal = proposal}));
    EXPECT_EQ(village_->core(0).membership().founding().phase(),
              level == kOld ? Phase::kFresh : Phase::kAccepted);
  }
}

TEST_F(Levels, ANodeWithoutDataStopsForAnOldMemberButNotForOtherOldNodes) {
  village_.emplace(2);
  village_->kill(1);
  const ClusterId cluster{1, 2};
  hear_old_node(0, "n1:1", ClusterId(), {.answer = Nonce(1), .phase = Phase::kFresh});
  hear_old_node(0, "n1:1", cluster, {.question = Nonce(1), .phase = Phase::kMember});
  EXPECT_TRUE(village_->core(0).failure().ok());

  hear_old_node(0, "n1:1", cluster, {.answer = Nonce(1), .phase = Phase::kMember});
  const Status failure = village_->core(0).failure();
  EXPECT_EQ(failure.code(), Code::kInvalid);
  EXPECT_THAT(failure.message(), HasSubstr("n1:1 is below format level 5 (old runs 0.5.0)"));
  EXPECT_THAT(failure.message(), HasSubstr("upgrade node by node to ram 0.9.0"));
  const size_t sent = village_->sent_to("n1:1");
  village_->run(1s);
  EXPECT_EQ(village_->sent_to("n1:1"), sent) << "it goes on asking to join";
}

// The members of such a cluster may all run ram 0.9.0, and so support level 5.
TEST(OldSnapshots, StopAJoiner) {
  Hamlet hamlet(1);
  ASSERT_TRUE(hamlet.until([&] { return hamlet.all_ok(); }));
  hamlet.passes = [](size_t, size_t, PeerMessage& message) {
    if (auto* const piece = std::get_if<StatePiece>(&message)) {
      std::string bytes(piece->bytes.view());
      bytes[0] = 2;  // the snapshot version of level 1
      piece->bytes = SharedBytes(std::move(bytes));
    }
    return true;
  };
  const size_t joiner = hamlet.move_in({Hamlet::address(0)});
  ASSERT_TRUE(hamlet.until([&] { return !hamlet.core(joiner).failure().ok(); }));
  EXPECT_THAT(hamlet.core(joiner).failure().message(),
              HasSubstr("the snapshot from n0:1 is below format level 3"));
  EXPECT_TRUE(hamlet.write_and_wait(0, "k", "v"));
}

TEST_F(Levels, ANodeAtTheServedLevelStopsForNoOldMember) {
  start({kNew, kNew, kNew});
  const ClusterId cluster = village_->core(0).cluster();
  hear_old_node(0, "n1:1", cluster, {.answer = Nonce(1), .phase = Phase::kMember});
  EXPECT_TRUE(village_->core(0).failure().ok());
  EXPECT_TRUE(write(0, Transaction().put("k", "v")).ok());
}

// A scan can continue at any node that orders its keys as the cluster does.
TEST_F(Levels, KeysAreInOneOrderFromTheFoundingOn) {
  start({kNew, kNew, kNew});
  village_->kill(1);
  village_->start(1);
  ASSERT_TRUE(village_->until([&] { return village_->all_ok(); }));
  EXPECT_EQ(village_->order(0), village_->order(1));
  EXPECT_EQ(village_->order(0), village_->order(2));
}

TEST_F(Levels, ATooOldNodeIsRefusedWithoutHarm) {
  start({kNew, kNew, kNew});
  village_->core(2).membership().leave();
  ASSERT_TRUE(village_->until([&] { return !village_->lives(2); }));
  village_->set_level(2, kOld);
  village_->start(2);
  const auto told = [&] {
    return status(2).waiting_for ==
           "the cluster needs ram 0.6 on all nodes; n2 holds level 4; start it without "
           "--hold-level";
  };
  ASSERT_TRUE(village_->until(told));
  village_->run(2s);
  EXPECT_TRUE(told());
  EXPECT_TRUE(write(0, Transaction().put("k", "v")).ok());
}

TEST(LevelWatch, ALevelSettlesOnceAllNodesHaveSupportedItForLongEnough) {
  constexpr Level kNext{static_cast<uint8_t>(kLevelOfThis) + 1};
  LevelWatch watch(10s);
  watch.look(Instant(1s), kNext);
  watch.look(Instant(5s), kLevelOfThis);  // a node is rolled back
  watch.look(Instant(6s), kNext);
  watch.look(Instant(9s), kNext);
  EXPECT_LT(watch.settled(Instant(15s)), kNext);
  EXPECT_EQ(watch.settled(Instant(16s)), kNext);
  watch.hold_until(Instant(20s));  // a new leader has not heard the joiners yet
  EXPECT_LT(watch.settled(Instant(19s)), kNext);
  EXPECT_EQ(watch.settled(Instant(20s)), kNext);
}

}  // namespace
}  // namespace ram::node
