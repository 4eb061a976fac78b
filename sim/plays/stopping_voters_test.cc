// A voter with a disk that stops cleanly passes on its vote, if that helps the others.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <variant>
#include <vector>

#include "sim/plays/test_play.h"

namespace ram::sim::stopping_voter_plays {
namespace {

using namespace std::chrono_literals;

Swarm with_standbys(size_t founders, size_t joiners, uint8_t voters_max) {
  Swarm swarm = Script::durable(founders, joiners);
  swarm.parameters.voters_max = voters_max;
  return swarm;
}

size_t voters(const Place& by) {
  return by.core().replica()->latest().voters();
}

// Returns how long the last one took to exit. No configuration may have fewer than `kept` voters.
Duration stop(Script& s, const std::vector<size_t>& places, size_t kept = 3) {
  const WorldTime begun = s.now();
  for (const size_t i : places) s.at(i).stop();
  const auto lives = [&](size_t i) {
    s.expect(!s.at(i).lives() || voters(s.at(i)) >= kept, "too few voters are kept");
    return s.at(i).lives();
  };
  s.expect(s.pass_until([&] { return std::ranges::count_if(places, lives) == 0; }), "no exit");
  return s.now() - begun;
}

TEST(StoppingVoters, ABlueGreenDeployKeepsItsQuorum) {
  for (const uint8_t voters_max : {uint8_t{3}, uint8_t{4}, uint8_t{5}}) {
    for (const bool is_at_once : {true, false}) {
      SCOPED_TRACE(testing::Message() << int{voters_max} << " voters, at once: " << is_at_once);
      Script s(voters_max, with_standbys(3, 3, voters_max));
      ASSERT_TRUE(s.found(3));
      for (const size_t i : {3U, 4U, 5U}) s.at(i).start();
      ASSERT_TRUE(s.settle());
      s.pass(1s);
      if (is_at_once) {
        EXPECT_LT(stop(s, {0, 1, 2}), 1s);
      } else {
        for (const size_t i : {0U, 1U, 2U}) EXPECT_LT(stop(s, {i}), 500ms);
      }
      ASSERT_TRUE(s.written(s.at(5), "key", "value")) << "the quorum is lost";
      EXPECT_EQ(s.failure(), "");
    }
  }
}

TEST(StoppingVoters, TheyWaitForANewNodeWhoseDiskIsPending) {
  Script s(1, with_standbys(3, 3, 5));
  ASSERT_TRUE(s.found(3));
  for (const size_t i : {3U, 4U}) s.at(i).start();
  ASSERT_TRUE(s.pass_until([&] { return voters(s.leader()) == 5; }));
  const WorldTime registers_at = s.now() + 1s;
  s.lose([&s, registers_at](size_t from, size_t, const node::Frame& frame) {
    return from == 5 && s.now() < registers_at &&
           std::holds_alternative<node::DescriptionRequest>(frame.message);
  });
  const Place& leader = s.leader();
  const auto listed = [&] { return leader.core().reporter().members(leader.clock().now()); };
  s.at(5).start();
  ASSERT_TRUE(s.pass_until([&] { return listed().size() == 6; }));
  s.at(5).disk().stall();
  ASSERT_TRUE(s.pass_until([&] { return leader.core().replica()->latest().servers.size() == 6; }));
  s.at(5).disk().unstall();
  ASSERT_TRUE(s.written(s.at(5), "key", "ready"));
  ASSERT_EQ(listed().back().disk, node::DiskStatus::State::kPending);
  const auto status = [&] { return s.at(5).core().status(s.at(5).clock().now()); };
  EXPECT_EQ(status().state, NodeState::kJoining);
  EXPECT_TRUE(status().waits_for_disk) << status().waiting_for;
  // The leader stops last, so that its hand-over succeeds at once.
  for (const size_t i : {1U, 2U, 3U}) EXPECT_LT(stop(s, {(leader.number() + i) % 3}), 1500ms);
  ASSERT_TRUE(s.written(s.at(5), "key", "value")) << "the quorum is lost";
  EXPECT_EQ(s.failure(), "");
}

TEST(StoppingVoters, OneOfFourGivesUpItsVoteAndGetsItBack) {
  Script s(1, Script::durable(4));
  ASSERT_TRUE(s.found() && s.settle());
  const size_t first = s.leader().number();
  EXPECT_LT(stop(s, {first}), 500ms);
  EXPECT_EQ(voters(s.leader()), 3U) << "it has kept its vote";
  s.at(first).start();
  ASSERT_TRUE(s.settle());
  EXPECT_TRUE(s.pass_until([&] { return voters(s.leader()) == 4; }));
  EXPECT_EQ(s.failure(), "");
}

TEST(StoppingVoters, NoVoteGoesBelowKeepVoters) {
  Swarm swarm = Script::durable(4);
  swarm.keep_voters = 4;
  Script s(1, swarm);
  ASSERT_TRUE(s.found() && s.settle());
  EXPECT_LT(stop(s, {s.other(0, {&s.leader()}).number()}), 50ms);
  s.pass(1s);
  EXPECT_EQ(voters(s.leader()), 4U) << "a vote was taken";
  EXPECT_EQ(s.failure(), "");
}

TEST(StoppingVoters, FiveThatStopTogetherRemainFive) {
  Script s(1, Script::durable(5));
  ASSERT_TRUE(s.found() && s.settle());
  EXPECT_LT(stop(s, {0, 1, 2, 3, 4}, 5), 100ms);
  EXPECT_EQ(s.failure(), "");
}

TEST(StoppingVoters, AStandbyThatStopsAMomentLaterCostsNoVote) {
  for (Duration delay = 0ms; delay < 12ms; delay += 2ms) {
    Script s(1, with_standbys(3, 1, 3));
    ASSERT_TRUE(s.found() && s.settle());
    s.pass(200ms);
    for (const size_t i : {0U, 1U, 2U}) s.at(i).stop();
    s.pass(delay);
    EXPECT_LT(stop(s, {0, 1, 2, 3}), 1s);
    s.start_all();
    ASSERT_TRUE(s.settle());
    EXPECT_TRUE(s.pass_until([&] { return voters(s.leader()) == 3; }));
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(StoppingVoters, OneThatStopsWithItsSuccessorWaitsForALeaderThatDoesNotKnowYet) {
  Script s(1, with_standbys(3, 1, 3));
  ASSERT_TRUE(s.found(3));
  s.at(3).start();
  ASSERT_TRUE(s.settle());
  s.pass(200ms);
  Place& leader = s.leader();
  s.lose([&](size_t from, size_t to, const node::Frame& frame) {
    return to == leader.number() &&
           (from == 3 || std::holds_alternative<node::Relay>(frame.message));
  });
  // Their exits, which the leader would notice, wait for their disks until its next heartbeat.
  Place& voter = s.other(0, {&leader, &s.at(3)});
  for (Place* place : {&s.at(3), &voter}) {
    place->disk().stall();
    place->stop();
    s.pass(5ms);
  }
  ASSERT_TRUE(s.pass_until([&] { return voters(leader) == 4; }, 100ms));
  for (Place* place : {&s.at(3), &voter}) place->disk().unstall();
  EXPECT_LT(stop(s, {voter.number()}), 1s);
  ASSERT_TRUE(s.written(leader, "key", "value")) << "the quorum is lost";
  EXPECT_EQ(s.failure(), "");
}

TEST(StoppingVoters, AStandbyThatHasRestartedAndDiesCostsNoQuorum) {
  Script s(1, with_standbys(3, 1, 3));
  ASSERT_TRUE(s.found(3));
  s.at(3).start();
  ASSERT_TRUE(s.settle());
  stop(s, {3});
  s.at(3).start();
  ASSERT_TRUE(s.settle());
  s.pass(300ms);
  Place& leader = s.leader();
  s.at(3).lose_power();
  s.pass(20ms);
  stop(s, {s.other(0, {&leader, &s.at(3)}).number()});
  ASSERT_TRUE(s.written(leader, "key", "value")) << "the quorum is lost";
  EXPECT_EQ(s.failure(), "");
}

TEST(StoppingVoters, NobodyWaitsForAStandbyThatCannotVote) {
  for (const bool has_disk : {true, false}) {
    Swarm swarm = with_standbys(3, 1, 3);
    if (!has_disk) swarm.disks.erase(3);
    Script s(1, swarm);
    ASSERT_TRUE(s.found(3));
    s.at(3).start();
    ASSERT_TRUE(s.settle());
    if (has_disk) s.at(3).crash();
    s.pass(1s);
    EXPECT_LT(stop(s, {s.other(0, {&s.leader()}).number()}), 50ms) << "it waits in vain";
    s.pass(500ms);
    EXPECT_EQ(voters(s.leader()), 3U);
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(StoppingVoters, TheWaitForAStandbyThatLagsEnds) {
  Script s(1, with_standbys(3, 1, 3));
  ASSERT_TRUE(s.found(3));
  s.at(3).start();
  ASSERT_TRUE(s.settle());
  s.at(3).disk().stall();
  ASSERT_TRUE(s.written(s.leader(), "key", "value"));
  s.pass(200ms);
  Place& leader = s.leader();
  Place& stopper = s.other(0, {&leader});
  const NodeId member = stopper.member();
  EXPECT_LT(stop(s, {stopper.number()}), 2100ms);
  EXPECT_TRUE(stopper.exit_status().ok());
  EXPECT_EQ(leader.core().replica()->latest().find(member)->role, consensus::Role::kVoter);
  EXPECT_EQ(voters(leader), 3U);
  EXPECT_EQ(s.failure(), "");
}

}  // namespace
}  // namespace ram::sim::stopping_voter_plays
