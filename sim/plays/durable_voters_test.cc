// Changes of voters keep a durable cluster durable.

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "node/peer/member_description.h"
#include "sim/plays/test_play.h"

namespace ram::sim::durable_voter_plays {
namespace {

using namespace std::chrono_literals;

// A letter for each place: `d` has a disk, and `m` is memory-only.
Swarm mixed(std::string_view founders, std::string_view joiners = "") {
  Swarm swarm = Script::durable(founders.size(), joiners.size());
  std::erase_if(swarm.disks, [&](size_t i) {
    return (i < founders.size() ? founders[i] : joiners[i - founders.size()]) == 'm';
  });
  return swarm;
}

const consensus::Configuration& members(const Place& by) {
  return by.core().replica()->committed();
}

bool votes(const Place& by, NodeId member) {
  const consensus::Server* server = members(by).find(member);
  return server != nullptr && server->role == consensus::Role::kVoter;
}

void leave(Place& place) {
  place.deliver([](node::NodeCore& core, Instant) { core.membership().leave(); });
}

TEST(DurableVoters, AMixedClusterSurvivesAPowerLossAfterOneDiskWasAway) {
  const Play play = [](Script& s) {
    if (!s.found(3)) return false;
    s.at(3).start();
    if (!s.settle()) return false;
    s.at(1).crash();
    s.pass(10s);
    if (!s.written(s.at(0), "key", "value")) return false;
    s.lose_power();
    s.start_all();
    s.expect_value("key", "value");
    return true;
  };
  expect_well(play, mixed("ddm", "m"));
}

TEST(DurableVoters, OnlyTheOperatorEvictsOneOfThreeDisks) {
  Swarm swarm = mixed("ddd", "m");
  swarm.evict_after = 3s;
  Script s(1, swarm);
  ASSERT_TRUE(s.found(3));
  s.at(3).start();
  ASSERT_TRUE(s.settle());
  const NodeId away = s.at(2).member();
  s.isolate(s.at(2));
  s.pass(8s);
  // The next leader knows of the silence by its mark.
  for (const size_t i : {0U, 1U}) s.at(i).crash();
  s.start_all();
  s.pass(12s);
  EXPECT_TRUE(votes(s.at(0), away));
  EXPECT_FALSE(votes(s.at(0), s.at(3).member()));
  s.evict(s.at(0), s.at(2));
  EXPECT_TRUE(s.pass_until([&] { return votes(s.at(0), s.at(3).member()); }));
  EXPECT_EQ(members(s.at(0)).find(away), nullptr);
  EXPECT_TRUE(s.at(0).disk_status().is_durable);
  EXPECT_EQ(s.failure(), "");
}

TEST(DurableVoters, TheStandbyWithADiskTakesOver) {
  Swarm swarm = mixed("ddd", "md");
  swarm.parameters.voters_max = 3;
  Script s(1, swarm);
  ASSERT_TRUE(s.found(3));
  for (const size_t i : {3U, 4U}) {
    s.at(i).start();
    ASSERT_TRUE(s.settle());
  }
  s.at(2).crash();
  EXPECT_TRUE(s.pass_until([&] { return votes(s.at(0), s.at(4).member()); }));
  EXPECT_FALSE(votes(s.at(0), s.at(3).member()));
  EXPECT_EQ(s.failure(), "");
}

TEST(DurableVoters, DeadVotersLoseTheirVotesUntilThreeDisksRemain) {
  for (const std::string_view founders : {"ddddd", "ddddm", "dddmm"}) {
    Script s(1, mixed(founders));
    ASSERT_TRUE(s.found());
    for (const size_t i : {0U, 1U}) s.at(i).crash();
    s.pass(10s);
    size_t disks = 0;
    for (const consensus::Server& server : members(s.at(2)).servers) {
      if (votes(s.at(2), server.id) && node::has_disk(server.description)) ++disks;
    }
    EXPECT_EQ(disks, 3U) << founders;
    EXPECT_EQ(s.failure(), "");
  }
}

Swarm keeping(size_t voters, Swarm swarm) {
  swarm.keep_voters = voters;
  swarm.evict_after = 5s;
  return swarm;
}

TEST(DurableVoters, FiveThatAreKeptSurviveTheLossOfAnyTwo) {
  Script s(1, keeping(5, mixed("ddddd")));
  ASSERT_TRUE(s.found());
  for (const size_t i : {3U, 4U}) s.at(i).crash();
  s.pass(10s);  // neither demoted nor evicted
  ASSERT_EQ(members(s.at(2)).voters(), 5U) << "votes were taken";
  ASSERT_TRUE(s.written(s.at(2), "key", "value"));
  s.lose_power();
  for (const size_t i : {2U, 3U, 4U}) s.at(i).start();
  EXPECT_TRUE(s.pass_until([&] { return Script::value(s.at(4), "key") == "value"; }));
  EXPECT_EQ(s.failure(), "");
}

TEST(DurableVoters, AStandbyTakesOverAlsoWithFewerVotersThanAreKept) {
  Script s(1, keeping(5, mixed("ddd", "d")));
  ASSERT_TRUE(s.found(3));
  s.at(2).crash();
  s.pass(1s);
  s.at(3).start();
  EXPECT_TRUE(s.pass_until([&] { return votes(s.at(0), s.at(3).member()); })) << "no vote moves";
  EXPECT_EQ(members(s.at(0)).voters(), 3U);
  EXPECT_EQ(s.failure(), "");
}

TEST(DurableVoters, AJoinerVotesOnlyOnceItsDiskHasItsId) {
  Script s(1, mixed("mmm", "d"));
  ASSERT_TRUE(s.found(3));
  Place& joiner = s.at(3);
  joiner.start();
  ASSERT_TRUE(s.pass_until([&] { return !joiner.disk_status().is_loading; }));
  joiner.disk().stall();
  ASSERT_TRUE(s.pass_until([&] { return members(s.at(0)).servers.size() == 4; }));
  s.pass(2s);
  EXPECT_FALSE(votes(s.at(0), joiner.member()));
  joiner.disk().unstall();
  ASSERT_TRUE(s.pass_until([&] { return votes(s.at(0), joiner.member()); }));
  EXPECT_TRUE(node::has_disk(members(s.at(0)).find(joiner.member())->description));
  EXPECT_EQ(s.failure(), "");
}

TEST(DurableVoters, OthersShowAJoinersDiskAsPending) {
  Script s(1, mixed("ddd", "d"));
  ASSERT_TRUE(s.found(3));
  const auto listed_by = [](const Place& place) {
    return place.core().reporter().members(place.clock().now());
  };
  Place& leader = s.leader();
  const Place& follower = s.other(0, {&leader, &s.at(3)});
  s.at(3).start();
  ASSERT_TRUE(s.pass_until([&] { return listed_by(leader).size() == 4; }));
  s.at(3).disk().stall();
  ASSERT_EQ(leader.core().replica()->latest().servers.size(), 3U);
  EXPECT_EQ(listed_by(leader).back().disk, DiskState::kPending);
  ASSERT_TRUE(s.pass_until([&] { return members(follower).servers.size() == 4; }));
  EXPECT_EQ(listed_by(follower).back().disk, DiskState::kPending);
  s.at(3).disk().unstall();
  EXPECT_TRUE(s.pass_until([&] { return listed_by(follower).back().disk == DiskState::kOk; }));
  EXPECT_EQ(s.failure(), "");
}

TEST(DurableVoters, ASoleVoterGrowsOnlyWithASecondDisk) {
  Script s(1, mixed("d", "mmd"));
  ASSERT_TRUE(s.found(1));
  for (const size_t i : {1U, 2U}) s.at(i).start();
  ASSERT_TRUE(s.settle());
  s.pass(2s);
  EXPECT_EQ(members(s.at(0)).voters(), 1U);
  s.at(3).start();
  ASSERT_TRUE(s.settle());
  s.pass(2s);
  EXPECT_EQ(members(s.at(0)).voters(), 3U);
  EXPECT_TRUE(s.at(0).disk_status().is_durable);
  EXPECT_EQ(s.failure(), "");
}

TEST(DurableVoters, ALeaveThatACrashInterruptsLeavesNoSurplusVoter) {
  Swarm swarm = mixed("ddd", "d");
  swarm.parameters.voters_max = 3;
  Script s(1, swarm);
  ASSERT_TRUE(s.found());
  ASSERT_TRUE(s.settle());
  Place& leader = s.leader();
  leave(s.other(0, {&leader, &s.at(3)}));
  ASSERT_TRUE(s.pass_until([&] { return members(leader).voters() == 4; }));
  s.lose_power();
  s.start_all();
  ASSERT_TRUE(s.settle());
  s.pass(2s);
  EXPECT_EQ(members(leader).servers.size(), 4U);
  EXPECT_EQ(members(leader).voters(), 3U);
  EXPECT_EQ(s.failure(), "");
}

TEST(DurableVoters, ALeaderWithoutADiskGivesUpTheSurplusVoteItself) {
  Swarm swarm = mixed("mdd", "d");
  swarm.parameters.voters_max = 3;
  const Play play = [](Script& s) {
    Place& leader = s.at(0);
    if (!s.found() || !s.settle() || !Script::leads(leader)) return false;
    leave(s.at(1));
    if (!s.pass_until([&] { return leader.core().replica()->latest().voters() == 4; }))
      return false;
    // The promotion commits only after the leaving voter has resumed.
    s.at(1).crash();
    s.at(3).disk().stall();
    s.at(1).start();
    s.pass_until([&] { return members(leader).voters() == 4; });
    if (!Script::leads(leader)) return false;
    s.at(3).disk().unstall();
    s.pass(5s);
    if (s.at(1).disk_status().start != node::DiskStatus::Start::kResumed) return false;
    for (size_t i = 0; i < 4; ++i) {
      s.expect(votes(leader, s.at(i).member()) == s.at(i).has_disk(),
               "wrong role of " + s.at(i).name());
    }
    return true;
  };
  expect_well(play, swarm);
}

TEST(DurableVoters, TheOnlyVoteReturnsToTheDiskAfterAnInterruptedLeave) {
  Swarm swarm = mixed("d", "m");
  swarm.parameters.voters_max = 1;
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    Script s(seed, swarm);
    ASSERT_TRUE(s.found() && s.settle() && s.written(s.at(0), "key", "value"));
    leave(s.at(0));
    ASSERT_TRUE(s.pass_until([&] { return members(s.at(0)).voters() == 2; }));
    s.at(0).lose_power();
    s.pass(3s);
    s.at(0).start();
    s.pass(8s);
    EXPECT_TRUE(s.at(0).disk_status().is_durable) << seed;
    s.lose_power();
    s.start_all();
    s.expect_value("key", "value");
    EXPECT_EQ(s.failure(), "") << seed;
  }
}

TEST(DurableVoters, TheLastVoterLeavesToANodeWithoutADisk) {
  Script s(1, mixed("d", "m"));
  ASSERT_TRUE(s.found(1));
  s.at(1).start();
  ASSERT_TRUE(s.settle());
  leave(s.at(0));
  EXPECT_TRUE(s.pass_until([&] { return members(s.at(1)).servers.size() == 1; }));
  EXPECT_TRUE(s.written(s.at(1), "key", "value"));
  EXPECT_EQ(s.failure(), "");
}

}  // namespace
}  // namespace ram::sim::durable_voter_plays
