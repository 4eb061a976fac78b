// Slow disks make writes and elections slow, but stop neither. A hung disk is reported.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "node/persistence/disk_reports.h"
#include "sim/plays/test_play.h"

namespace ram::sim::slow_disk_plays {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

std::vector<Place*> living(Script& s, size_t places) {
  std::vector<Place*> found;
  for (size_t i = 0; i < places; ++i) {
    if (s.at(i).lives()) found.push_back(&s.at(i));
  }
  return found;
}

bool one_leads(const std::vector<Place*>& places) {
  return std::ranges::any_of(places, [](const Place* place) {
    return Script::leads(*place) && place->core().replica()->barrier_committed();
  });
}

// Crashes the leader, and gives the others these sync times. Returns how many terms it takes to
// elect a leader that commits an entry; 100 if that does not happen.
uint64_t terms_of_failover(uint64_t seed, const std::vector<Duration>& syncs) {
  Script s(seed, Script::durable(syncs.size() + 1));
  EXPECT_TRUE(s.found() && s.settle());
  const Term before = Script::term(s.leader());
  s.leader().crash();
  const std::vector<Place*> rest = living(s, syncs.size() + 1);
  for (size_t i = 0; i < syncs.size(); ++i) rest[i]->disk().set_slowdown(syncs[i]);
  if (!s.pass_until([&] { return one_leads(rest); }, 40s)) return 100;
  EXPECT_EQ(s.failure(), "");
  return Script::term(s.leader()) - before;
}

TEST(SlowDisks, TheFirstElectionAllowsForDisksLikeTheCandidates) {
  for (const Duration sync : {1200ms, 3000ms}) {
    EXPECT_EQ(terms_of_failover(1, {sync, sync}), 1U) << "too many elections";
    EXPECT_EQ(terms_of_failover(2, {sync, sync, sync, sync}), 1U) << "too many elections";
  }
}

TEST(SlowDisks, ACandidateWithAFastDiskLearnsToWait) {
  for (uint64_t seed = 1; seed <= 2; ++seed) {
    EXPECT_LE(terms_of_failover(seed, {0s, 2s}), 8U) << "too many elections";
    EXPECT_LE(terms_of_failover(seed, {0s, 0s, 2s, 3s}), 12U) << "too many elections";
  }
}

// The second fast voter loses its patience, and asks the slow ones for pre-votes meanwhile.
TEST(SlowDisks, AnImpatientVoterDoesNotDeposeTheWinner) {
  Script s(1, Script::durable(5));
  ASSERT_TRUE(s.found() && s.settle());
  s.leader().crash();
  const std::vector<Place*> rest = living(s, 5);
  for (const size_t i : {2U, 3U}) rest[i]->disk().stall();
  s.pass(6s);
  const Term term = std::max(Script::term(*rest[0]), Script::term(*rest[1]));
  for (const size_t i : {2U, 3U}) rest[i]->disk().unstall();
  ASSERT_TRUE(s.pass_until([&] { return one_leads(rest); }));
  s.pass(1s);
  EXPECT_EQ(Script::term(s.leader()), term) << "the winner was deposed";
  EXPECT_EQ(s.failure(), "");
}

// Such an answer would leave together with the vote, and could depose the winner of that vote.
TEST(SlowDisks, AVoterIgnoresPreVotesUntilItsVoteIsSynced) {
  Script s(1, Script::durable(5));
  ASSERT_TRUE(s.found() && s.settle());
  s.leader().crash();
  const std::vector<Place*> rest = living(s, 5);
  Place& slow = *rest[2];
  const Term before = Script::term(slow);
  for (const size_t i : {2U, 3U}) rest[i]->disk().stall();
  ASSERT_TRUE(s.pass_until([&] { return Script::term(slow) > before; }));
  bool was_asked = false;
  bool has_answered = false;
  s.lose([&](size_t from, size_t to, const node::Frame& frame) {
    const auto* request = raft_message<consensus::RequestVote>(frame);
    const auto* answer = raft_message<consensus::RequestVoteResult>(frame);
    was_asked |= to == slow.number() && request != nullptr && request->pre_vote;
    has_answered |= from == slow.number() && answer != nullptr && answer->pre_vote;
    return false;
  });
  EXPECT_TRUE(s.pass_until([&] { return was_asked; }));
  s.pass(10ms);
  slow.disk().unstall();
  s.pass(100ms);
  s.lose({});
  EXPECT_FALSE(has_answered) << "it answered a pre-vote";
  EXPECT_EQ(s.failure(), "");
}

TEST(SlowDisks, APartitionDoesNotProlongTheNextElection) {
  Script s(1, Script::durable());
  ASSERT_TRUE(s.found() && s.settle());
  const Term before = Script::term(s.leader());
  s.leader().crash();
  const std::vector<Place*> rest = living(s, 3);
  ASSERT_TRUE(s.pass_until([&] { return Script::term(*rest[0]) > before; }));
  s.cut(*rest[0], *rest[1]);
  s.pass(20s);
  // Only the candidate can start the next election, as if it had the longer log.
  s.lose([other = rest[1]->number()](size_t from, size_t, const node::Frame& frame) {
    return from == other && raft_message<consensus::RequestVote>(frame) != nullptr;
  });
  s.mend(*rest[0], *rest[1]);
  EXPECT_TRUE(s.pass_until([&] { return one_leads(rest); }, 1500ms)) << "the election is late";
  EXPECT_EQ(s.failure(), "");
}

TEST(SlowDisks, EquallySlowDisksKeepTheirLeaderAndItsLease) {
  for (const Duration sync : {300ms, 1300ms}) {
    Script s(1, Script::durable());
    ASSERT_TRUE(s.found() && s.settle());
    Place& leader = s.leader();
    const Term term = Script::term(leader);
    for (Place* place : living(s, 3)) place->disk().set_slowdown(sync);
    leader.disk().set_slowdown(sync + 400ms);
    for (int i = 0; i < 6; ++i) {
      const auto ended = s.write(leader, "key", std::to_string(i));
      bool has_lease = true;
      ASSERT_TRUE(s.pass_until([&] {
        has_lease &= Script::has_lease(leader);
        return ended->has_value();
      }));
      ASSERT_TRUE(has_lease) << "the leader has given up";
      s.pass(2s);
      ASSERT_EQ(Script::term(leader), term) << "the leader has given up";
    }
    EXPECT_EQ(s.failure(), "");
  }
}

// Without the followers' counts of received bytes, only their early answers show that they work.
TEST(SlowDisks, ALeaderWaitsForFollowersThatSayTheyAreSyncing) {
  Script s(1, Script::durable());
  ASSERT_TRUE(s.found() && s.settle());
  Place& leader = s.leader();
  const Term term = Script::term(leader);
  s.lose([](size_t, size_t, const node::Frame& frame) {
    return std::holds_alternative<node::ProgressAnswer>(frame.message);
  });
  for (Place* place : living(s, 3)) place->disk().set_slowdown(2s);
  const auto ended = s.write(leader, "key", "value");
  ASSERT_TRUE(s.pass_until([&] { return ended->has_value() || !Script::has_lease(leader); }));
  EXPECT_TRUE(Script::has_lease(leader)) << "the leader has given up";
  EXPECT_EQ(Script::term(leader), term) << "the leader has given up";
  EXPECT_EQ(s.failure(), "");
}

TEST(SlowDisks, ALeaderThatCanTakeNoMoreWritesHandsOverToADelayedDisk) {
  Swarm swarm = Script::durable();
  for (node::CoreLimits& limits : swarm.limits) limits.log_entries = 8;
  Script s(1, swarm);
  ASSERT_TRUE(s.found() && s.settle());
  Place& old = s.leader();
  for (Place* place : living(s, 3)) place->disk().set_slowdown(400ms);
  old.disk().stall();
  const Term term = Script::term(old);
  for (int i = 0; i < 12; ++i) ASSERT_TRUE(s.written(s.other(0, {&old}), "key", "value")) << i;
  EXPECT_GT(Script::term(old), term);
  EXPECT_FALSE(Script::leads(old));
  EXPECT_EQ(s.failure(), "");
}

std::vector<std::string> slow_disks(const Place& place) {
  return node::slow_disk_reasons(place.core().node(), place.clock().now());
}

TEST(SlowDisks, AllNodesReportAHungDiskUntilItRecovers) {
  for (const size_t places : {1U, 3U}) {
    Script s(1, Script::durable(places));
    ASSERT_TRUE(s.found() && s.settle());
    Place& hung = s.leader();
    hung.disk().stall();
    s.write(hung, "key", "value");
    s.pass(4800ms);
    for (const Place* place : living(s, places)) EXPECT_THAT(slow_disks(*place), IsEmpty());
    s.pass(500ms);
    for (const Place* place : living(s, places)) {
      EXPECT_THAT(slow_disks(*place), ElementsAre(HasSubstr(hung.name() + " is slow")));
      EXPECT_EQ(place->status().health, Health::kDegraded);
    }
    hung.disk().unstall();
    s.pass(2200ms);
    for (const Place* place : living(s, places)) EXPECT_THAT(slow_disks(*place), IsEmpty());
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(SlowDisks, APausedProcessDoesNotBlameItsDisk) {
  Script s(1, Script::durable(1));
  ASSERT_TRUE(s.found() && s.settle());
  s.at(0).disk().stall();
  s.write(s.at(0), "key", "value");
  s.pass(100ms);
  s.at(0).pause(10s);
  s.pass(10'100ms);
  EXPECT_THAT(slow_disks(s.at(0)), IsEmpty());
  EXPECT_EQ(s.failure(), "");
}

TEST(SlowDisks, NoRecoveryIsAdvisedWhileAMajorityIsConnected) {
  Script s(1, Script::durable());
  ASSERT_TRUE(s.found() && s.settle());
  s.leader().crash();
  const std::vector<Place*> rest = living(s, 3);
  rest[1]->disk().stall();
  s.pass(3s);
  for (const Place* place : rest) {
    ASSERT_EQ(place->status().state, NodeState::kNoQuorum);
    EXPECT_THAT(place->status().waiting_for, HasSubstr("check their disks"));
    for (const HealthReason& reason : place->status().reasons) {
      EXPECT_THAT(reason.text, Not(HasSubstr("ram recover")));
    }
  }
  rest[1]->crash();
  s.pass(2s);
  EXPECT_THAT(rest[0]->status().waiting_for, HasSubstr("ram recover"));
  EXPECT_EQ(s.failure(), "");
}

}  // namespace
}  // namespace ram::sim::slow_disk_plays
