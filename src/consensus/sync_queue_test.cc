#include "consensus/sync_queue.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "consensus/testing/sim_storage.h"
#include "consensus/testing/test_cluster.h"

namespace ram::consensus {
namespace {

// Three voters with disks, led by node 1.
class WithDisks : public testing::Test {
 protected:
  void SetUp() override {
    cluster_.found(3);
    ASSERT_TRUE(cluster_.elect(1, {2, 3}));
    cluster_.beat(1, {1, 2, 3}, 3);
    for (uint64_t id = 1; id <= 3; ++id) {
      disks_.try_emplace(id, cluster_.token(id));
      cluster_[id]->attach(cluster_.now, &disks_.at(id), cluster_[id]->commit().next());
      sync(id);
    }
  }
  void sync(uint64_t id) {
    SimStorage& disk = disks_.at(id);
    disk.write(disk.queued());
    cluster_[id]->synced(cluster_.now, disk.written());
    cluster_.settle({1, 2, 3});
  }
  LogIndex write() {
    const LogIndex index = cluster_.submit(1, "record");
    cluster_.settle({1, 2, 3});
    return index;
  }

  std::map<uint64_t, SimStorage> disks_;
  TestCluster cluster_;
};

TEST_F(WithDisks, TwoFollowersCommitWhileTheLeaderSyncs) {
  const LogIndex index = write();
  sync(2);
  EXPECT_LT(cluster_[1]->commit(), index);
  sync(3);
  EXPECT_EQ(cluster_[1]->commit(), index);
  EXPECT_LT(cluster_[1]->synced_index(), index);
}

TEST_F(WithDisks, AFollowerAnswersAtOnceAndAcknowledgesAfterTheSync) {
  const LogIndex index = cluster_.submit(1, "record");
  cluster_.deliver(1, 2);
  EXPECT_EQ(cluster_[2]->verified(), index);
  EXPECT_EQ(cluster_.deliver(2, 1), 1U);
  EXPECT_LT(cluster_[1]->match(NodeId(2)), index);
  sync(2);
  EXPECT_EQ(cluster_[1]->match(NodeId(2)), index);
}

TEST_F(WithDisks, AProbedFollowerWithAStalledDiskGetsEachEntryAtOnce) {
  cluster_.beat(1, {1, 2}, 3);  // node 3 does not answer, so the engine probes it
  cluster_.drop();
  for (int i = 0; i < 5; ++i) {
    const LogIndex index = write();
    EXPECT_EQ(cluster_[3]->verified(), index);
  }
}

TEST_F(WithDisks, AFullFollowerTakesRecordsOnlyWhenItHasRoomAgain) {
  disks_.at(3).set_full(true);
  const LogIndex index = write();
  cluster_.beat(1, {1, 3}, 30);
  EXPECT_TRUE(cluster_[1]->is_leader());
  EXPECT_LT(cluster_[3]->last(), index);
  disks_.at(3).set_full(false);
  cluster_.beat(1, {1, 3}, 2);
  EXPECT_EQ(cluster_[3]->last(), index);
}

TEST_F(WithDisks, AFullLeaderRefusesRecordsButChangesMembers) {
  disks_.at(1).set_full(true);
  EXPECT_FALSE(cluster_[1]->submit(cluster_.now, SharedBytes(std::string("record"))));
  EXPECT_TRUE(cluster_.remove(1, 3));
}

TEST_F(WithDisks, AnElectionWaitsForBothVotesToBeSynced) {
  const Term term = cluster_[1]->term();
  ASSERT_TRUE(cluster_[1]->transfer(cluster_.now, NodeId(2)));
  cluster_.settle({1, 2, 3});
  for (int i = 0; i < 5; ++i) cluster_.fire(2);
  EXPECT_EQ(cluster_[2]->term(), term.next());
  EXPECT_TRUE(cluster_.net.empty());
  sync(2);
  EXPECT_EQ(cluster_[3]->voted_for(), NodeId(2));
  EXPECT_FALSE(cluster_[2]->is_leader());
  sync(3);
  EXPECT_TRUE(cluster_[2]->is_leader());
}

TEST_F(WithDisks, ATurnWaitsUntilTheEntriesAreSynced) {
  using std::chrono::milliseconds;
  FailoverPace pace{};
  pace.heartbeat = pace.turn_step = milliseconds(20);
  pace.first_turn = pace.pre_vote_silence = milliseconds(100);
  pace.own_pause = milliseconds(1000);
  cluster_[2]->rank_candidates(pace, {});
  write();
  cluster_.kill(NodeId(1));
  cluster_.wait(milliseconds(200));
  cluster_[2]->on_time(cluster_.now);
  EXPECT_GT(cluster_[2]->next_deadline(), cluster_.now);
  sync(2);
  cluster_[2]->on_time(cluster_.now);
  EXPECT_TRUE(cluster_[2]->is_candidate());
}

TEST_F(WithDisks, ALeaderSurvivesARejectionBelowTheMatchIndex) {
  const LogIndex match = cluster_[1]->match(NodeId(3));
  cluster_.kill(NodeId(3));
  write();
  const LogIndex index = write();
  sync(1);
  sync(2);
  cluster_.beat(1, {1, 2}, 30);
  cluster_[1]->compact(cluster_.now, index, 0);
  cluster_.beat(1, {1, 2}, 2);
  AppendEntriesResult rolled_back = acknowledgement(cluster_[1]->term(), LogIndex(1));
  rolled_back.rejected = index;
  cluster_.give(3, 1, rolled_back);
  EXPECT_EQ(cluster_[1]->match(NodeId(3)), match);
}

}  // namespace
}  // namespace ram::consensus
