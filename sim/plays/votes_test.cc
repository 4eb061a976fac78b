// Votes move from unreachable voters to standbys, and never to non-voting nodes.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "sim/checkers/votes.h"
#include "sim/plays/test_play.h"

namespace ram::sim {
namespace {

using namespace std::chrono_literals;

NodeStatus status_at(Place& place) {
  return place.core().status(place.clock().now());
}

bool serves(Place& place) {
  return status_at(place).state == NodeState::kOk;
}

// True if `by` knows that exactly these are the voters.
bool voters_are(const Place& by, const std::vector<const Place*>& voters) {
  const consensus::Replica* replica = by.core().replica();
  return replica != nullptr && replica->committed().voters() == voters.size() &&
         std::ranges::all_of(voters, [&](const Place* voter) {
           const consensus::Server* server = replica->committed().find(voter->id());
           return server != nullptr && server->role == consensus::Role::kVoter;
         });
}

// Starts all places, and waits until they serve.
bool start_all(Script& s, size_t places) {
  for (size_t i = 0; i < places; ++i) s.at(i).start();
  for (size_t i = 0; i < places; ++i) {
    if (!s.pass_until([&] { return serves(s.at(i)); })) return false;
  }
  return true;
}

TEST(VoteTakeover, ANewcomerReplacesADeadVoter) {
  Script s(1, Script::swarm(3, 1));
  ASSERT_TRUE(s.found(3));
  Place& a = s.leader();
  Place& d = s.at(3);
  Place& b = s.other(0, {&a, &d});
  Place& c = s.other(1, {&a, &d});
  a.crash();
  const WorldTime crashed = s.now();
  d.start();
  ASSERT_TRUE(s.pass_until([&] { return serves(d); }));
  EXPECT_EQ(status_at(d).unreachable_voters, std::vector<std::string>{a.name()});
  ASSERT_TRUE(s.pass_until([&] {
    s.expect(serves(d), "the newcomer stopped serving");
    s.expect(c.core().replica()->latest().majority() == 2, "a quorum needs more nodes than before");
    return voters_are(c, {&b, &c, &d});
  })) << s.failure();
  EXPECT_LT(s.now() - crashed, 10s);
  EXPECT_EQ(status_at(c).members, 4U) << "the dead node is removed only after --evict-after";
  EXPECT_TRUE(status_at(c).unreachable_voters.empty());
  b.crash();
  ASSERT_TRUE(s.pass_until([&] { return Script::leads(c) || Script::leads(d); }));
  EXPECT_TRUE(s.written(d, "key", "value"));
  EXPECT_EQ(s.failure(), "");
}

TEST(VoteTakeover, OfFourVotersADeadOneLosesItsVoteAndGetsItBackOnReturn) {
  Script s(1, Script::swarm(3, 1));
  ASSERT_TRUE(s.found());
  Place& leader = s.leader();
  Place& away = s.other(0, {&leader});
  s.isolate(away);
  ASSERT_TRUE(s.pass_until([&] { return voters_are(leader, s.but(away)); }, 10s));
  s.rejoin(away);
  EXPECT_TRUE(s.pass_until([&] {
    return status_at(away).voters == 4 && serves(away) &&
           leader.core().replica()->committed().voters() == 4;
  }));
  EXPECT_EQ(s.failure(), "");
}

TEST(VoteTakeover, AVoterThatReturnsStaysAStandbyIfNoVoteIsFree) {
  Swarm swarm = Script::swarm(3, 1);
  swarm.parameters.voters_max = 3;
  Script s(1, swarm);
  ASSERT_TRUE(s.found());
  Place& away = s.leader();
  Place& other = s.other(0, {&away});
  s.isolate(away);
  ASSERT_TRUE(s.pass_until([&] { return voters_are(other, s.but(away)); }, 10s));
  s.rejoin(away);
  ASSERT_TRUE(
      s.pass_until([&] { return voters_are(away, s.but(away)) && Script::has_lease(away); }));
  const LogIndex changed = other.core().replica()->committed_configuration_index();
  s.pass(5s);
  EXPECT_EQ(other.core().replica()->committed_configuration_index(), changed);
  EXPECT_TRUE(serves(away));
  EXPECT_EQ(s.failure(), "");
}

TEST(VoteTakeover, DeadVotersLoseTheirVotesIfTheRestThenToleratesMore) {
  for (const auto& [voters, dead] : {std::pair{5U, 2U}, {7U, 2U}, {7U, 3U}, {5U, 1U}}) {
    Swarm swarm = Script::swarm(voters);
    swarm.parameters.voters_max = voters;
    Script s(1, swarm);
    ASSERT_TRUE(s.found());
    Place& leader = s.leader();
    for (size_t i = 0; i < dead; ++i) s.other(i, {&leader}).crash();
    s.pass(4s);
    const size_t left = leader.core().replica()->committed().voters();
    EXPECT_FALSE(has_useless_votes(left, voters - dead)) << dead << " of " << voters;
    EXPECT_EQ(left, dead == 1 ? voters : voters - 2);
    s.other(dead, {&leader}).crash();
    EXPECT_TRUE(s.written(leader, "key", "value")) << dead << " of " << voters;
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(VoteTakeover, AVoterLeavesRightAfterTwoOfFiveHaveDied) {
  for (const bool leads : {false, true}) {
    Swarm swarm = Script::swarm(5);
    swarm.lease_times.reset();
    Script s(1, swarm);
    ASSERT_TRUE(s.found());
    Place& leader = s.leader();
    s.other(0, {&leader}).crash();
    s.other(1, {&leader}).crash();
    Place& stays = s.other(2, {&leader});
    Place& leaver = leads ? leader : s.other(3, {&leader});
    const NodeId gone = leaver.id();
    leaver.deliver([](node::NodeCore& core, Instant) { core.membership().leave(); });
    EXPECT_TRUE(s.pass_until(
        [&] { return stays.core().replica()->committed().find(gone) == nullptr; }, 2500ms));
    EXPECT_TRUE(s.written(stays, "key", "value"));
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(NonVoting, ANodeInTheJoinListIsNoFounderAndTakesOverNoVote) {
  for (const bool named : {false, true}) {
    Swarm swarm = Script::swarm(named ? 3 : 4, named ? 1 : 0);
    swarm.named = named;
    swarm.non_voting = {3};
    Script s(1, swarm);
    ASSERT_TRUE(start_all(s, 4)) << s.failure();
    Place& guest = s.at(3);
    EXPECT_TRUE(voters_are(guest, s.but(guest)));
    Place& dead = s.other(0, {&s.leader(), &guest});
    dead.crash();
    s.pass(6s);
    EXPECT_EQ(status_at(guest).role, NodeRole::kStandby);
    EXPECT_EQ(status_at(guest).unreachable_voters, std::vector<std::string>{dead.name()});
    EXPECT_TRUE(s.written(guest, "key", "value"));
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(NonVoting, TheOnlySurvivorRecoversAndLeadsUntilAVoterJoins) {
  Swarm swarm = Script::swarm(1, 1);
  swarm.non_voting = {1};
  Script s(1, swarm);
  ASSERT_TRUE(start_all(s, 2));
  Place& server = s.at(0);
  Place& guest = s.at(1);
  ASSERT_TRUE(s.written(guest, "key", "value"));
  server.crash();
  ASSERT_TRUE(s.pass_until([&] { return status_at(guest).state == NodeState::kNoQuorum; }));
  s.recover(guest, /*others_are_dead=*/true);
  ASSERT_TRUE(s.pass_until([&] { return Script::leads(guest); }));
  server.start();
  ASSERT_TRUE(s.pass_until([&] { return server.lives() && voters_are(guest, {&server}); }));
  EXPECT_TRUE(Script::leads(server));
  EXPECT_TRUE(s.written(guest, "key", "newer"));
  EXPECT_EQ(s.failure(), "");
}

}  // namespace
}  // namespace ram::sim
