// What happens to a member that was being added when the quorum was lost.
#include <gtest/gtest.h>

#include <string>

#include "node/testing/test_hamlet.h"

namespace ram::node {
namespace {

// Two nodes survive that know each other: a new member, and a voter that has the entry that added
// it. The new member has one more entry, from the next leader.
TEST(CoreJoiners, OneOfTwoMutualPeersProceeds) {
  Hamlet hamlet(5);
  ASSERT_TRUE(hamlet.until([&] { return hamlet.all_ok(); }));
  const size_t leader = hamlet.leader();
  const size_t next = hamlet.followers()[0], voter = hamlet.followers()[1];
  const auto lags = [&](size_t at) { return at < 5 && at != leader && at != next && at != voter; };
  // Three of five nodes have the change, but one acknowledgement does not reach the leader.
  hamlet.passes = [&](size_t from, size_t to, PeerMessage& message) {
    return from != voter && !(lags(to) && holds_entries(message));
  };
  const size_t newcomer = hamlet.move_in({Hamlet::address(leader)});
  const auto knows = [&](size_t at) {
    return hamlet.core(at).replica() != nullptr &&
           hamlet.replica(at).latest().find(hamlet.id(newcomer)) != nullptr;
  };
  ASSERT_TRUE(hamlet.until([&] { return knows(newcomer) && knows(next) && knows(voter); }));
  // Of the nodes that are connected to `next`, only the new member gets its entries.
  hamlet.passes = [&](size_t from, size_t to, PeerMessage& message) {
    return to == next || (from == next && (to == newcomer || !holds_entries(message)));
  };
  hamlet.kill(leader);
  ASSERT_TRUE(
      hamlet.until([&] { return hamlet.replica(newcomer).last() > hamlet.replica(voter).last(); }));
  ASSERT_TRUE(knows(newcomer) && knows(voter));
  for (size_t at = 0; at < 5; ++at) {
    if (at != voter) hamlet.kill(at);
  }
  hamlet.passes = [](size_t, size_t, PeerMessage&) { return true; };
  hamlet.run(2s);
  EXPECT_EQ(hamlet.recover(voter).substr(0, 9), "recovered");
  EXPECT_FALSE(hamlet.status(newcomer).ancestor.empty());
}

// Two nodes survive. `behind` is a voter that missed the last write. `joiner` has that write in its
// snapshot, but was never admitted, and `behind` does not have its address.
class JoinerWithMoreData : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(hamlet.until([&] { return hamlet.all_ok(); }));
    behind = hamlet.followers()[0];
    hamlet.passes = [&](size_t from, size_t to, PeerMessage& message) {
      const auto* request = std::get_if<JoinRequest>(&message);
      return from != behind && to != behind && (request == nullptr || !request->have);
    };
    joiner = join_after_write("last");
  }
  size_t join_after_write(const std::string& key) {
    EXPECT_TRUE(hamlet.write_and_wait(hamlet.leader(), key, "v"));
    hamlet.run(200ms);
    const size_t at = hamlet.move_in({Hamlet::address(hamlet.leader())});
    EXPECT_TRUE(hamlet.until([&] { return hamlet.core(at).replica() != nullptr; }));
    return at;
  }
  void lose_quorum() {
    for (size_t at = 0; at < 3; ++at) {
      if (at != behind) hamlet.kill(at);
    }
    hamlet.passes = [](size_t, size_t, PeerMessage&) { return true; };
    hamlet.run(1s);
    ASSERT_EQ(hamlet.value(behind, "last"), "(absent)");
  }
  void expect_one_cluster_with(const std::string& key) {
    ASSERT_TRUE(hamlet.until([&] { return hamlet.all_ok(); }));
    EXPECT_EQ(hamlet.status(behind).cluster, hamlet.status(joiner).cluster);
    EXPECT_EQ(hamlet.value(behind, key), "v");
    EXPECT_TRUE(hamlet.write_and_wait(behind, "after", "v"));
  }
  bool recovered(size_t at) { return !hamlet.status(at).ancestor.empty(); }

  Hamlet hamlet{3};
  size_t behind = 0, joiner = 0;
};

TEST_F(JoinerWithMoreData, OneRequestAtTheMemberIsEnough) {
  lose_quorum();
  const std::string report = hamlet.recover(behind);
  EXPECT_TRUE(report.starts_with("recovered")) << report;
  EXPECT_NE(report.find("n3 has more of the log"), std::string::npos) << report;
  expect_one_cluster_with("last");
}

TEST_F(JoinerWithMoreData, OneRequestAtTheJoinerIsEnough) {
  lose_quorum();
  EXPECT_EQ(hamlet.recover(joiner).substr(0, 9), "recovered");
  expect_one_cluster_with("last");
}

TEST_F(JoinerWithMoreData, JoinersFindEachOtherThroughTheMember) {
  const size_t best = join_after_write("later");
  lose_quorum();
  EXPECT_EQ(hamlet.recover(joiner).substr(0, 9), "recovered");
  EXPECT_TRUE(recovered(best));
  expect_one_cluster_with("later");
}

TEST_F(JoinerWithMoreData, RequestsAtAllSurvivorsMakeOneCluster) {
  const size_t twin = hamlet.move_in({Hamlet::address(hamlet.leader())});
  ASSERT_TRUE(hamlet.until([&] { return hamlet.core(twin).replica() != nullptr; }));
  lose_quorum();
  for (const size_t at : {behind, joiner, twin}) (void)hamlet.begin_recovery(at);
  expect_one_cluster_with("last");
  EXPECT_EQ(hamlet.status(twin).cluster, hamlet.status(joiner).cluster);
}

TEST_F(JoinerWithMoreData, ALostResultStillReportsTheRecovery) {
  lose_quorum();
  hamlet.passes = [](size_t, size_t, PeerMessage& message) {
    return !std::holds_alternative<RecoveryResult>(message);
  };
  EXPECT_EQ(hamlet.recover(behind).substr(0, 9), "recovered");
  expect_one_cluster_with("last");
}

TEST_F(JoinerWithMoreData, ARequestThatArrivesAfterItWasGivenUpHasNoEffect) {
  lose_quorum();
  std::optional<RecoveryRequest> delayed;
  hamlet.passes = [&](size_t, size_t, PeerMessage& message) {
    const auto* request = std::get_if<RecoveryRequest>(&message);
    if (request != nullptr) delayed = *request;
    return request == nullptr;
  };
  EXPECT_NE(hamlet.recover(behind).find("did not answer"), std::string::npos);
  ASSERT_TRUE(delayed);
  hamlet.tell(joiner, hamlet.id(behind), *delayed);
  hamlet.run(2s);
  EXPECT_FALSE(recovered(joiner));
}

}  // namespace
}  // namespace ram::node
