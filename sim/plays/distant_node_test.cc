// A node that is far from the others, with --no-read-lease and --avoid-leading.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "sim/plays/test_play.h"

namespace ram::sim::distant_node_plays {
namespace {

using namespace std::chrono_literals;
using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

// It is first in the configuration in some runs, and last in others.
constexpr size_t kFar = 1;
constexpr Duration kRoundTrip = 60ms;

Swarm with_far_node(Swarm swarm = Script::swarm(), Duration round_trip = kRoundTrip) {
  swarm.lease_times.reset();
  swarm.far = swarm.no_read_lease = swarm.avoid_leading = {kFar};
  swarm.distance = round_trip / 2;
  return swarm;
}

bool serves_as_leader(const Place& place) {
  return place.lives() && Script::leads(place) && place.core().replica()->barrier_committed();
}

bool near_node_leads(Script& s, Duration within = 5s) {
  return s.pass_until([&] { return serves_as_leader(s.at(0)) || serves_as_leader(s.at(2)); },
                      within);
}

bool bootstrap(Script& s) {
  return s.found() && s.settle() && near_node_leads(s) && s.settle();
}

Place& near_follower(Script& s) {
  return s.at(Script::leads(s.at(0)) ? 2 : 0);
}

// Returns Duration::max() if the write fails.
Duration time_of_write(Script& s, Place& place) {
  const WorldTime began = s.now();
  return s.written(place, "key", "value") ? s.now() - began : Duration::max();
}

void write_for(Script& s, Place& place, Duration span) {
  for (const WorldTime end = s.now() + span; s.now() < end; s.pass(10ms)) {
    s.write(place, "key", "value");
  }
}

Status transfer(Script& s, Place& at, const std::string& to) {
  const auto ended = std::make_shared<std::optional<Status>>();
  at.deliver([ended, to](node::NodeCore& core, Instant now) {
    core.operate(now, node::AdminKind::kTransfer, to, now + 5s,
                 [ended](const Status& status) { *ended = status; });
  });
  return s.pass_until([&] { return ended->has_value(); }) ? ended->value_or(Status())
                                                          : Status::unavailable("no answer");
}

std::string notes_at(const Place& place) {
  std::string text;
  for (const HealthReason& reason : place.status().reasons) text += reason.text + "\n";
  return text;
}

// Only a node with a server has notes.
void serve_clients(node::CoreOptions& options) {
  options.server_status = [] { return ServerStatus(); };
}

void distrust_clock(node::CoreOptions& options) {
  options.clock_trusted = false;
}

TEST(DistantNode, DelaysNoWriteAndLeavesTheOthersTheirLeases) {
  Script s(1, with_far_node());
  for (size_t i = 0; i < 3; ++i) s.at(i).set_options(serve_clients);
  ASSERT_TRUE(bootstrap(s));
  write_for(s, s.leader(), 10s);
  for (const size_t i : {0U, 2U}) {
    EXPECT_LT(time_of_write(s, s.at(i)), kRoundTrip / 4) << "a write waited for the far node";
    EXPECT_TRUE(Script::has_lease(s.at(i)));
  }
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(notes_at(s.at(i)), "") << "a false alarm";
  EXPECT_EQ(s.at(kFar).status().lease_reason, NoLease::kNotAsked);

  ASSERT_TRUE(s.written(s.leader(), "new", "1"));
  EXPECT_EQ(Script::value(s.at(kFar), "new"), std::nullopt);
  const WorldTime began = s.now();
  const auto barrier = Script::read_barrier(s.at(kFar));
  ASSERT_TRUE(s.pass_until([&] { return barrier->has_value(); }));
  EXPECT_LT(s.now() - began, kRoundTrip * 5 / 4);
  EXPECT_EQ(Script::value(s.at(kFar), "new"), "1");
  EXPECT_EQ(s.failure(), "");
}

TEST(DistantNode, PassesOnTheLeadershipOfABootstrap) {
  size_t times_elected = 0;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    Script s(seed, with_far_node());
    for (size_t i = 0; i < 3; ++i) s.at(i).start();
    ASSERT_TRUE(s.pass_until([&] {
      return Script::leads(s.at(0)) || Script::leads(s.at(kFar)) || Script::leads(s.at(2));
    }));
    times_elected += Script::leads(s.at(kFar)) ? 1U : 0U;
    ASSERT_TRUE(near_node_leads(s)) << "the far node stays the leader";
    const Term term = Script::term(s.leader());
    s.pass(3s);
    EXPECT_EQ(Script::term(s.leader()), term);
    EXPECT_EQ(s.failure(), "");
  }
  EXPECT_GT(times_elected, 0U);
}

TEST(DistantNode, StandsLastInAnElection) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    // Without the distance, nothing but the option decides.
    Script s(seed, with_far_node(Script::swarm(), 0ms));
    ASSERT_TRUE(bootstrap(s));
    const Term before = Script::term(s.leader());
    s.leader().crash();
    ASSERT_TRUE(near_node_leads(s));
    EXPECT_EQ(Script::term(s.leader()) - before, 1U) << "the far node was elected first";
  }
}

TEST(DistantNode, KeepsTheQuorumWhenANearNodeDies) {
  for (const bool kills_leader : {false, true}) {
    Script s(1, with_far_node());
    ASSERT_TRUE(bootstrap(s));
    (kills_leader ? s.leader() : near_follower(s)).crash();
    ASSERT_TRUE(near_node_leads(s));
    s.pass(1s);
    EXPECT_LT(time_of_write(s, s.leader()), kRoundTrip * 5 / 4);
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(DistantNode, NeverLeadsInARollingRestart) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    Script s(seed, with_far_node(Script::durable(), 0ms));
    ASSERT_TRUE(bootstrap(s));
    for (int i = 0; i < 2; ++i) {
      Place& old = s.leader();
      const Term before = Script::term(old);
      old.stop();
      ASSERT_TRUE(s.pass_until([&] { return !old.lives(); }) && near_node_leads(s));
      EXPECT_EQ(Script::term(s.leader()) - before, 1U) << "the far node was asked first";
      old.start();
      ASSERT_TRUE(s.settle());
    }
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(DistantNode, LeadsWhenItMustAndHandsBackUnderWrites) {
  for (const Duration round_trip : {kRoundTrip, Duration(250ms)}) {
    Script s(1, with_far_node(Script::durable()));
    ASSERT_TRUE(bootstrap(s));
    for (const size_t near : {0U, 2U}) {
      s.network().set_distance(near, kFar, round_trip / 2);
      s.network().set_distance(kFar, near, round_trip / 2);
    }
    Place& old = s.leader();
    Place& other = near_follower(s);
    other.crash();
    s.pass(2s);
    old.stop();
    ASSERT_TRUE(s.pass_until([&] { return Script::leads(s.at(kFar)); })) << "it did not take over";
    ASSERT_TRUE(s.pass_until([&] { return !old.lives(); }));
    old.start();
    for (int i = 0; i < 20 && !serves_as_leader(old); ++i) write_for(s, s.at(kFar), 500ms);
    EXPECT_TRUE(serves_as_leader(old)) << "the far node stays the leader";
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(DistantNode, GrantsLeasesWhileItLeads) {
  Swarm swarm = with_far_node();
  swarm.no_read_lease = {0, 1};
  swarm.avoid_leading = {0, 1, 2};
  Script s(1, swarm);
  ASSERT_TRUE(s.found() && s.settle());
  ASSERT_TRUE(transfer(s, s.at(0), s.at(kFar).name()).ok());
  const Term term = Script::term(s.at(kFar));
  s.pass(5s);
  EXPECT_TRUE(Script::has_lease(s.at(kFar)) && Script::has_lease(s.at(2)));
  EXPECT_FALSE(Script::has_lease(s.at(0)));
  EXPECT_EQ(Script::term(s.leader()), term) << "leadership moved although all avoid it";
}

TEST(DistantNode, IsRefusedAsTheTargetOfATransfer) {
  Script s(1, with_far_node());
  ASSERT_TRUE(bootstrap(s));
  Place& other = near_follower(s);
  EXPECT_THAT(transfer(s, other, s.at(kFar).name()).message(),
              HasSubstr("--avoid-leading, and " + other.name() + " can lead instead"));
  Place& old = s.leader();
  ASSERT_TRUE(transfer(s, other, "").ok());
  EXPECT_TRUE(Script::leads(other));
  old.crash();
  s.pass(1s);
  EXPECT_THAT(transfer(s, other, s.at(kFar).name()).message(), HasSubstr("leave out --to"));
  ASSERT_TRUE(transfer(s, other, "").ok());
  EXPECT_TRUE(Script::leads(s.at(kFar)));
}

// If the near node takes no lease, the far node cannot see the fault.
TEST(DistantNode, DoesNotHandBackToALeaderWithABadClock) {
  for (const bool is_visible : {true, false}) {
    Swarm swarm = with_far_node();
    if (!is_visible) swarm.no_read_lease = {0, 1};
    Script s(1, swarm);
    s.at(0).set_options(distrust_clock);
    s.at(2).set_options(distrust_clock);
    for (size_t i = 0; i < 3; ++i) s.at(i).start();
    s.pass(20s);
    ASSERT_TRUE(serves_as_leader(s.at(kFar))) << "a leader with a bad clock stays";
    const Term term = Script::term(s.at(kFar));
    s.pass(1min);
    EXPECT_EQ(Script::term(s.at(kFar)), term) << "a series of elections";
    EXPECT_TRUE(s.written(s.at(0), "key", "value"));
  }
}

TEST(DistantNode, ALeaderWithABadClockTurnsToItAgainAfterItsRestart) {
  Script s(1, with_far_node(Script::durable()));
  s.at(0).set_options(distrust_clock);
  for (size_t i = 0; i < 3; ++i) s.at(i).start();
  ASSERT_TRUE(s.settle());
  s.at(2).crash();
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(s.pass_until([&] { return serves_as_leader(s.at(kFar)); }));
    EXPECT_TRUE(s.written(s.at(0), "key", "value"));
    s.at(kFar).crash();
    s.at(kFar).start();
  }
  EXPECT_EQ(s.failure(), "");
}

TEST(DistantNode, BadClocksEverywhereCauseNoSeriesOfElections) {
  Swarm swarm = with_far_node();
  swarm.no_read_lease = {0, 1, 2};
  Script s(1, swarm);
  for (size_t i = 0; i < 3; ++i) {
    s.at(i).set_options(distrust_clock);
    s.at(i).start();
  }
  s.pass(20s);
  const Term term = Script::term(s.leader());
  s.pass(1min);
  EXPECT_EQ(Script::term(s.leader()), term) << "a series of elections";
}

TEST(DistantNode, DoesNotHandBackToALeaderWithASlowDisk) {
  Script s(1, with_far_node(Script::durable()));
  ASSERT_TRUE(bootstrap(s));
  const Term before = Script::term(s.leader());
  s.at(0).disk().set_slowdown(1500ms);
  s.at(2).disk().set_slowdown(1500ms);
  for (int i = 0; i < 60; ++i) {
    s.write(s.at(kFar), "key", "value");
    s.pass(1s);
  }
  EXPECT_TRUE(Script::leads(s.at(kFar))) << "a leader with a slow disk stays";
  EXPECT_LE(Script::term(s.at(kFar)) - before, 5U) << "a series of elections";
  EXPECT_EQ(s.failure(), "");
}

TEST(DistantNode, GetsAFreeVoteLast) {
  for (const size_t far : {3U, 4U}) {
    Swarm swarm = with_far_node(Script::swarm(3, 2));
    swarm.parameters.voters_max = 3;
    swarm.far = swarm.no_read_lease = swarm.avoid_leading = {far};
    Script s(1, swarm);
    ASSERT_TRUE(s.found(3));
    for (const size_t i : {3U, 4U}) {
      s.at(i).start();
      s.pass(2s);
    }
    s.other(0, {&s.leader(), &s.at(3), &s.at(4)}).crash();
    const auto votes = [&](size_t i) {
      const consensus::Server* const self =
          s.at(i).core().replica()->latest().find(s.at(i).member());
      return self != nullptr && self->role == consensus::Role::kVoter;
    };
    ASSERT_TRUE(s.pass_until([&] { return votes(3) || votes(4); }));
    EXPECT_FALSE(votes(far)) << "the far standby got the vote";
  }
}

TEST(DistantNode, TheNoteFollowsItIntoTheLeadership) {
  Swarm swarm = with_far_node();
  swarm.no_read_lease = swarm.avoid_leading = {};
  Script s(1, swarm);
  for (size_t i = 0; i < 3; ++i) s.at(i).set_options(serve_clients);
  ASSERT_TRUE(s.found() && transfer(s, s.at(0), s.at(0).name()).ok());
  write_for(s, s.at(0), 5s);
  ASSERT_TRUE(transfer(s, s.at(0), s.at(kFar).name()).ok());
  s.pass(1s);
  for (const size_t i : {0U, 2U}) EXPECT_THAT(notes_at(s.at(i)), HasSubstr("run `ram transfer`"));
  EXPECT_TRUE(transfer(s, s.at(0), "").ok() && near_node_leads(s));
}

TEST(DistantNode, TheNotesGiveItsRoundTripAndAdviceThatHelps) {
  for (const Duration round_trip : {kRoundTrip, Duration(120ms)}) {
    Swarm swarm = with_far_node(Script::durable(), round_trip);
    swarm.no_read_lease.clear();
    Script s(1, swarm);
    for (size_t i = 0; i < 3; ++i) s.at(i).set_options(serve_clients);
    ASSERT_TRUE(bootstrap(s));
    write_for(s, s.leader(), 15s);
    const std::string time = std::to_string(round_trip / 1ms + 2) + " ms";
    EXPECT_THAT(
        notes_at(s.leader()),
        AllOf(HasSubstr("takes " + time), HasSubstr("--no-read-lease"), HasSubstr("may lack"),
              Not(HasSubstr("CPU")), Not(HasSubstr("--failover-after"))));
    EXPECT_THAT(notes_at(near_follower(s)), HasSubstr("at the leader, " + s.leader().name()));

    Place& far = s.at(kFar);
    far.stop();
    ASSERT_TRUE(s.pass_until([&] { return !far.lives(); }));
    far.set_options([](node::CoreOptions& options) { options.no_read_lease = true; });
    far.start();
    ASSERT_TRUE(s.settle());
    write_for(s, s.leader(), 10s);
    EXPECT_LT(time_of_write(s, s.leader()), round_trip / 4);
    EXPECT_EQ(notes_at(s.leader()) + notes_at(near_follower(s)), "");
  }
}

}  // namespace
}  // namespace ram::sim::distant_node_plays
