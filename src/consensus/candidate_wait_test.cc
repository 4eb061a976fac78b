#include "consensus/candidate_wait.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

namespace ram::consensus {
namespace {

// There are three voters. The first two are candidates, and syncing a vote takes 1 s.
uint64_t wait_after_split_vote(NodeId self, NodeId rival, bool is_third_connected) {
  Configuration members;
  for (uint64_t id = 1; id <= 3; ++id) members.servers.push_back({NodeId(id), "", Role::kVoter});
  CandidateWait wait;
  wait.on_election(0);
  wait.on_vote_synced(1'000);
  wait.on_rival(rival);
  wait.on_refusal(rival);
  wait.review(self, members, [&](NodeId id) { return id == rival || is_third_connected; });
  return wait.stretch(500, 500);
}

TEST(CandidateWait, DoublesFromTheSecondFailureUpToALimitUntilALeaderIsHeard) {
  CandidateWait wait;
  std::vector<uint64_t> waits;
  for (int election = 0; election < 8; ++election) {
    wait.on_election(0);
    waits.push_back(wait.stretch(600, 500));
  }
  EXPECT_EQ(waits, (std::vector<uint64_t>{600, 600, 1'200, 2'400, 4'800, 9'600, 19'200, 19'200}));
  wait.on_leader();
  wait.on_election(0);
  EXPECT_EQ(wait.stretch(600, 500), 600U);
  wait.on_vote_synced(3'600'000);
  EXPECT_EQ(wait.stretch(600, 500), 19'200U);
}

TEST(CandidateWait, APartitionEndsTheDoubling) {
  Configuration members;
  for (uint64_t id = 1; id <= 3; ++id) members.servers.push_back({NodeId(id), "", Role::kVoter});
  CandidateWait wait;
  for (int election = 0; election < 4; ++election) wait.on_election(0);
  wait.review(NodeId(1), members, [](NodeId id) { return id == NodeId(2); });
  EXPECT_EQ(wait.stretch(600, 500), 2'400U) << "a majority is still connected";
  wait.review(NodeId(1), members, [](NodeId) { return false; });
  EXPECT_EQ(wait.stretch(600, 500), 600U) << "the election is late";
  wait.on_election(0);
  EXPECT_EQ(wait.stretch(600, 500), 600U) << "the election is late";
}

TEST(CandidateWait, AfterASplitVoteOnlyOneTriesAgainEarly) {
  EXPECT_EQ(wait_after_split_vote(NodeId(1), NodeId(2), false), 500U) << "it waits in vain";
  EXPECT_EQ(wait_after_split_vote(NodeId(2), NodeId(1), false), 2'500U);
  EXPECT_EQ(wait_after_split_vote(NodeId(1), NodeId(2), true), 2'500U) << "a vote may still come";
}

}  // namespace
}  // namespace ram::consensus
