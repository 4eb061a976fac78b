// Clusters of mixed versions: which format level they use, and when it rises.
#include "node/testing/test_village.h"
#include "value/testing/testing.h"

namespace ram::node {
namespace {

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
  // Replaces the node with a new process, after the old one has left.
  void replace(size_t at, Level level) {
    village_->core(at).membership().leave();
    ASSERT_TRUE(village_->until([&] { return !village_->lives(at); }));
    village_->set_level(at, level);
    village_->start(at);
    ASSERT_TRUE(village_->until([&] { return village_->all_ok(); }));
  }

  std::optional<Village> village_;
};

constexpr Level kOld = kLevelZero, kNew = kLevelOfThis;

TEST_F(Levels, NewFoundersBootstrapAtTheNewLevel) {
  start({kNew, kNew, kNew});
  EXPECT_TRUE(all_have(kNew));
  EXPECT_EQ(status(0).level_waits_for, "");
  EXPECT_TRUE(write(0, Transaction().put_for("k", "v", 1'000)).ok());
}

TEST_F(Levels, OneOldFounderHoldsAllBackAndIsNamed) {
  start({kNew, kOld, kNew});
  EXPECT_TRUE(all_have(kOld));
  EXPECT_TRUE(write(0, Transaction().put("k", "v")).ok());
  const Status refused = write(0, Transaction().put_for("k", "w", 1'000));
  EXPECT_EQ(refused.code(), Code::kInvalid);
  EXPECT_EQ(refused.message(), "needs ram 0.2 on all nodes; n1 holds level 0");
  EXPECT_EQ(status(2).level_waits_for, "n1 holds level 0");
  EXPECT_EQ(raise(2).message(), "nothing to raise: n1 holds level 0");
  EXPECT_EQ(village_->read(1, "k"), "v");
}

TEST_F(Levels, RiseWhenTheLastOldOneHasGoneAndSomebodySaysSo) {
  start({kOld, kOld, kOld});
  for (size_t at : {0U, 1U, 2U}) {
    EXPECT_FALSE(raise(2).ok());
    replace(at, kNew);
  }
  EXPECT_TRUE(all_have(kOld));
  EXPECT_NE(write(1, Transaction().put_for("k", "v", 10)).message().find("`ram raise`"),
            std::string::npos);
  EXPECT_TRUE(raise(1).ok());
  EXPECT_TRUE(village_->until([&] { return all_have(kNew); }));
  EXPECT_TRUE(raise(1).ok()) << "again";
  EXPECT_TRUE(write(1, Transaction().put_for("k", "v", 1'000)).ok());
}

TEST_F(Levels, RiseOneLevelAtATime) {
  start({kOld, kLevelOne, kNew});
  replace(0, kNew);
  ASSERT_TRUE(raise(0).ok());
  ASSERT_TRUE(village_->until([&] { return all_have(kLevelOne); }));
  EXPECT_TRUE(write(2, Transaction().put_for("k", "v", 600'000)).ok());
  EXPECT_EQ(raise(2).message(), "nothing to raise: n1 holds level 1");

  replace(1, kNew);
  EXPECT_TRUE(all_have(kLevelOne));
  ASSERT_TRUE(raise(1).ok());
  ASSERT_TRUE(village_->until([&] { return all_have(kNew); }));
  EXPECT_TRUE(write(1, Transaction().put("other", "w")).ok());
  replace(2, kNew);
  EXPECT_EQ(village_->read(2, "k"), "v");
}

// A scan can continue at any node that orders its keys as the cluster does.
TEST_F(Levels, KeysAreInOneOrderFromTheFoundingOn) {
  start({kNew, kNew, kNew});
  village_->kill(1);
  village_->start(1);
  ASSERT_TRUE(village_->until([&] { return village_->all_ok(); }));
  EXPECT_EQ(village_->order(0), village_->order(1));
  EXPECT_EQ(village_->order(0), village_->order(2));
  for (size_t of : {0U, 1U, 2U}) EXPECT_FALSE(village_->member(village_->leader(), of).own_order);
}

TEST_F(Levels, KeysGetOneOrderAsNodesAreStartedAgain) {
  start({kOld, kOld, kOld});
  for (size_t at : {0U, 1U, 2U}) replace(at, kNew);
  const auto told = [&](size_t of) { return village_->member(village_->leader(), of).own_order; };
  village_->run(1s);
  for (size_t of : {0U, 1U, 2U}) EXPECT_TRUE(told(of)) << "each has one of its own";
  ASSERT_TRUE(raise(1).ok());
  const size_t leader = village_->leader();
  const size_t one = (leader + 1) % 3, two = (leader + 2) % 3;
  ASSERT_TRUE(village_->until([&] { return told(one) && told(two); }));
  EXPECT_FALSE(told(leader));
  EXPECT_TRUE(village_->member(one, one).own_order);

  replace(one, kNew);
  village_->run(1s);
  EXPECT_FALSE(told(one));
  EXPECT_TRUE(told(two));
  EXPECT_EQ(village_->order(one), village_->order(leader));
  EXPECT_NE(village_->order(two), village_->order(leader));
}

TEST_F(Levels, RiseByThemselvesWhenNobodyWasOlderForLong) {
  start({kNew, kOld, kNew});
  village_->set_evict_after(1s);
  for (size_t at : {0U, 1U, 2U}) replace(at, kNew);
  EXPECT_TRUE(all_have(kOld));
  EXPECT_TRUE(village_->until([&] { return all_have(kNew); }));
}

TEST_F(Levels, TheWaitToRaiseTheLevelSurvivesFailovers) {
  start({kNew, kLevelOne, kNew});
  village_->set_evict_after(2s);
  for (size_t at : {0U, 2U, 1U}) replace(at, kNew);
  for (int i = 0; i < 6; ++i) {
    const size_t next = (village_->leader() + 1) % 3;
    village_->core(next).operate(village_->now(), AdminKind::kTransfer, "n" + std::to_string(next),
                                 village_->now() + 1s, [](const Status&) {});
    village_->run(500ms);
    ASSERT_EQ(village_->leader(), next);
  }
  EXPECT_TRUE(all_have(kNew));
}

TEST_F(Levels, ATooOldNodeIsRefusedWithoutHarm) {
  start({kNew, kNew, kNew});
  village_->core(2).membership().leave();
  ASSERT_TRUE(village_->until([&] { return !village_->lives(2); }));
  village_->set_level(2, kOld);
  village_->start(2);
  const auto told = [&] {
    return status(2).waiting_for ==
           "the cluster needs ram 0.6 on all nodes; n2 holds level 0; start it without "
           "--hold-level";
  };
  ASSERT_TRUE(village_->until(told));
  village_->run(2s);
  EXPECT_TRUE(told());
  EXPECT_TRUE(write(0, Transaction().put("k", "v")).ok());
}

}  // namespace
}  // namespace ram::node
