// Nodes that a controller stops and starts: --stay-while-needed, the last copy of the data,
// --check-before-bootstrap and --revisions-from-clock.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "base/revision_floor.h"
#include "node/peer/member_description.h"
#include "sim/plays/test_play.h"
#include "sim/workloads/calls.h"
#include "store/reading.h"

namespace ram::sim::controlled_node_plays {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
using testing::Not;

void configure_all(Script& s, size_t count, const Place::Configure& configure) {
  for (size_t i = 0; i < count; ++i) s.at(i).set_options(configure);
}

bool is_ok(const Place& place) {
  return place.lives() && place.status().state == NodeState::kOk;
}

// ---- --stay-while-needed ----

constexpr Duration kLeaveTimeout = 20s;

bool found_staying(Script& s, size_t count = 3) {
  configure_all(s, count, [](node::CoreOptions& options) { options.stay_max = kLeaveTimeout; });
  return s.found() && s.settle();
}

Duration time_to_exit(Script& s, const std::vector<Place*>& places) {
  const WorldTime begun = s.now();
  for (Place* place : places) place->stop();
  s.expect(s.pass_until([&] { return std::ranges::none_of(places, &Place::lives); }), "no exit");
  return s.now() - begun;
}

TEST(StayWhileNeeded, AVoterVotesUntilTheMissingOneIsBack) {
  for (const bool stops_leader : {true, false}) {
    Script s(1, Script::durable());
    ASSERT_TRUE(found_staying(s));
    Place& dead = s.other(0, {&s.leader()});
    Place& stopping = stops_leader ? s.leader() : s.other(1, {&s.leader()});
    Place& remaining = s.other(0, {&dead, &stopping});
    // It cannot know of the crash yet.
    dead.crash();
    stopping.stop();
    s.pass(10s);
    ASSERT_TRUE(stopping.lives()) << "it exits while it is needed";
    EXPECT_THAT(stopping.status().waiting_for, HasSubstr(dead.name() + " to be up"));
    EXPECT_TRUE(s.written(remaining, "key", "value"));
    dead.start();
    ASSERT_TRUE(s.pass_until([&] { return !stopping.lives(); }, 8s));
    EXPECT_NE(node::find_incarnation(remaining.core().replica()->latest(), dead.id()), nullptr);
    EXPECT_TRUE(s.written(remaining, "key", "later"));
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(StayWhileNeeded, ItLeadsIfOnlyItHasTheWholeLog) {
  Script s(1, Script::durable());
  ASSERT_TRUE(found_staying(s));
  Place& leader = s.leader();
  Place& behind = s.other(0, {&leader});
  Place& stopping = s.other(1, {&leader});
  s.isolate(behind);
  ASSERT_TRUE(s.written(leader, "key", "value"));
  s.cut(leader, behind);
  s.mend(behind, stopping);
  leader.crash();
  stopping.stop();
  ASSERT_TRUE(s.pass_until([&] { return Script::value(behind, "key") == "value"; }, 10s));
  EXPECT_TRUE(s.written(behind, "key", "later"));
  EXPECT_TRUE(stopping.lives());
  EXPECT_EQ(s.failure(), "");
}

// As when two restarted pods have stale DNS answers for each other.
TEST(StayWhileNeeded, AVoterStaysWhileTheOthersNeedItAsTheirRelay) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    const bool stops_leader = (seed & 1U) != 0;
    const bool is_one_way = (seed & 2U) != 0;
    Script s(seed, Script::durable());
    ASSERT_TRUE(found_staying(s));
    Place& stopping = stops_leader ? s.leader() : s.other(0, {&s.leader()});
    Place& one = s.other(0, {&stopping});
    Place& other = s.other(1, {&stopping});
    is_one_way ? s.cut_one_way(one, other) : s.cut(one, other);
    s.pass(2s);
    stopping.stop();
    s.pass(5s);
    ASSERT_TRUE(stopping.lives()) << "it exits while it is the only relay";
    EXPECT_THAT(stopping.status().waiting_for, HasSubstr("to have a direct link to the leader"));
    EXPECT_TRUE(s.written(one, "key", "value"));
    EXPECT_TRUE(s.written(other, "key", "value"));
    s.mend(one, other);
    ASSERT_TRUE(s.pass_until([&] { return !stopping.lives(); }, 2s));
    EXPECT_TRUE(s.written(one, "key", "later"));
    EXPECT_EQ(s.failure(), "");
  }
}

// The leader also tries a relay to a dead voter, perhaps before it has reported it as unreachable.
TEST(StayWhileNeeded, ItNeverBlamesTheLinkOfADeadVoter) {
  for (int seed = 1; seed <= 24; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    Script s(static_cast<uint64_t>(seed), Script::durable());
    ASSERT_TRUE(found_staying(s));
    Place& dead = s.other(0, {&s.leader()});
    Place& stopping = s.other(1, {&s.leader()});
    s.pass(seed * 9ms);  // to vary the time until the leader's next report
    dead.crash();
    stopping.stop();
    for (const WorldTime end = s.now() + 1s; s.now() < end; s.pass(1ms)) {
      ASSERT_TRUE(stopping.lives());
      ASSERT_THAT(stopping.status().waiting_for, Not(HasSubstr("direct link")))
          << "it blames the link of a dead voter";
    }
    EXPECT_THAT(stopping.status().waiting_for, HasSubstr(dead.name() + " to be up"));
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(StayWhileNeeded, ItSaysWhichVoterIsDeadAndWhichLacksALink) {
  Script s(1, Script::durable(5));
  ASSERT_TRUE(found_staying(s, 5));
  Place& leader = s.leader();
  Place& stopping = s.other(0, {&leader});
  Place& far = s.other(1, {&leader});
  Place& dead = s.other(2, {&leader});
  dead.crash();
  s.isolate(far, {&stopping});
  s.pass(2s);
  stopping.stop();
  s.pass(3s);
  ASSERT_TRUE(stopping.lives());
  EXPECT_THAT(stopping.status().waiting_for,
              HasSubstr(dead.name() + " to be up, or " + far.name() + " to have a direct link"));
  s.mend(leader, far);
  ASSERT_TRUE(s.pass_until([&] { return !stopping.lives(); }, 2s));
  EXPECT_TRUE(s.written(leader, "key", "value"));
  EXPECT_EQ(s.failure(), "");
}

TEST(StayWhileNeeded, ARelayExitsIfTheOthersHaveAQuorumWithoutIt) {
  Script s(1, Script::durable(5));
  ASSERT_TRUE(found_staying(s, 5));
  Place& leader = s.leader();
  Place& stopping = s.other(0, {&leader});
  Place& far = s.other(1, {&leader});
  s.isolate(far, {&stopping});
  ASSERT_TRUE(s.written(leader, "key", "value"));
  ASSERT_TRUE(s.pass_until([&] { return Script::value(far, "key") == "value"; }));
  EXPECT_LT(time_to_exit(s, {&stopping}), 500ms);
  EXPECT_TRUE(s.written(leader, "key", "later"));
  EXPECT_EQ(s.failure(), "");
}

TEST(StayWhileNeeded, ItSyncsAndExitsBeforeTheTimeout) {
  Script s(1, Script::durable());
  ASSERT_TRUE(found_staying(s));
  s.at(0).crash();
  ASSERT_TRUE(s.written(s.at(2), "key", "value"));
  const Duration stayed = time_to_exit(s, {&s.at(1)});
  EXPECT_GT(stayed, kLeaveTimeout - 1s);
  EXPECT_LT(stayed, kLeaveTimeout);
  s.lose_power();
  s.start_all();
  s.expect_value("key", "value");
  EXPECT_EQ(s.failure(), "");
}

TEST(StayWhileNeeded, NobodyStaysWithoutANeed) {
  Script s(1, Script::durable());
  ASSERT_TRUE(found_staying(s));
  EXPECT_LT(time_to_exit(s, {&s.leader()}), 500ms);
  s.start_all();
  ASSERT_TRUE(s.settle());
  s.pass(1s);
  EXPECT_LT(time_to_exit(s, {&s.at(0), &s.at(1), &s.at(2)}), 1s);
  Script alone(1, Script::durable(1));
  ASSERT_TRUE(found_staying(alone, 1));
  EXPECT_LT(time_to_exit(alone, {&alone.at(0)}), 100ms);
  EXPECT_EQ(s.failure() + alone.failure(), "");
}

TEST(StayWhileNeeded, OfTwoThatStopTogetherOneStays) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    Script s(seed, Script::durable());
    ASSERT_TRUE(found_staying(s));
    s.at(0).stop();
    s.at(1).stop();
    s.pass(10s);
    ASSERT_NE(s.at(0).lives(), s.at(1).lives()) << "both stay, or both have exited";
    EXPECT_TRUE(s.written(s.at(2), "key", "value"));
    EXPECT_EQ(s.failure(), "");
  }
}

// ---- the last copy ----

// Returns the survivor of a memory-only cluster, whose key has a value.
Place& lose_two_of_three(Script& s) {
  s.expect(s.found() && s.written(s.at(2), "key", "value"), "no cluster");
  s.at(0).crash();
  s.at(1).crash();
  s.pass(5s);
  return s.at(2);
}

TEST(LastCopy, TheSurvivorSaysWhatItKnows) {
  Script s(1, Script::swarm());
  const Place& survivor = lose_two_of_three(s);
  EXPECT_THAT(survivor.status().waiting_for,
              HasSubstr("may have the only copy of the data, so do not restart it"));
  s.at(0).start();
  s.pass(2s);
  EXPECT_THAT(survivor.status().waiting_for,
              HasSubstr("no answer from node2; node1 restarted empty;"));
  s.at(1).start();
  s.pass(2s);
  const NodeStatus status = survivor.status();
  EXPECT_THAT(status.waiting_for,
              HasSubstr("node1, node2 restarted empty, so waiting cannot help"));
  EXPECT_THAT(status.waiting_for, HasSubstr("this node has the only copy of the data"));
  for (const HealthReason& reason : status.reasons) {
    EXPECT_THAT(reason.text, Not(HasSubstr("check the network")));
    EXPECT_THAT(reason.text, Not(HasSubstr("come back")));
  }
  EXPECT_EQ(s.failure(), "");
}

TEST(LastCopy, ALeavingSurvivorRecoversAndPassesTheDataOn) {
  for (const bool do_others_run : {true, false}) {
    Script s(1, Script::swarm());
    Place& survivor = lose_two_of_three(s);
    if (do_others_run) s.start_all();
    survivor.stop();
    s.pass(2s);
    EXPECT_THAT(survivor.status().waiting_for, HasSubstr("loses it at --leave-timeout"));
    const auto recovered = s.recover(survivor, /*others_are_dead=*/true);
    ASSERT_TRUE(s.pass_until([&] { return recovered->has_value(); }));
    ASSERT_EQ((*recovered)->message(), "");
    if (!do_others_run) {
      s.pass(10s);
      ASSERT_TRUE(survivor.lives()) << "the only copy has exited";
      s.start_all();
    }
    ASSERT_TRUE(s.pass_until([&] { return !survivor.lives(); }, 10s));
    survivor.start();
    s.expect_value("key", "value");
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(LastCopy, AControlledNodeThatIsStoppedAfterItsRecoveryWaitsOnlyWhileItIsAlone) {
  for (const bool do_others_join : {false, true}) {
    Script s(1, Script::swarm());
    configure_all(s, 3, [](node::CoreOptions& options) { options.stay_max = kLeaveTimeout; });
    Place& survivor = lose_two_of_three(s);
    const auto recovered = s.recover(survivor, /*others_are_dead=*/true);
    ASSERT_TRUE(s.pass_until([&] { return recovered->has_value(); }));
    if (do_others_join) {
      s.start_all();
      ASSERT_TRUE(s.settle());
      time_to_exit(s, {&s.at(0), &s.at(1)});
      EXPECT_LT(time_to_exit(s, {&survivor}), 1s);
    } else {
      survivor.stop();
      s.pass(5s);
      ASSERT_TRUE(survivor.lives()) << "the only copy has exited";
      EXPECT_THAT(survivor.status().waiting_for, HasSubstr("has the only copy of the data"));
      s.start_all();
      ASSERT_TRUE(s.pass_until([&] { return !survivor.lives(); }, 10s));
      s.expect_value("key", "value");
    }
    EXPECT_EQ(s.failure(), "");
  }
}

// ---- --check-before-bootstrap ----

constexpr const char* kService = "service:7000";

void check_service(Script& s, size_t count) {
  configure_all(s, count,
                [](node::CoreOptions& options) { options.check_before_bootstrap = kService; });
}

// Starts the first `count` places, which learn that the name stands for `addresses`.
void start_behind(Script& s, size_t count, const std::vector<std::string>& addresses) {
  for (size_t i = 0; i < count; ++i) {
    s.at(i).start();
    s.at(i).deliver([addresses](node::NodeCore& core, Instant now) {
      core.membership().resolved(now, kService, addresses);
    });
  }
}

std::vector<std::string> addresses_of(Script& s, size_t count) {
  std::vector<std::string> addresses;
  addresses.reserve(count);
  for (size_t i = 0; i < count; ++i) addresses.push_back(s.at(i).address());
  return addresses;
}

TEST(CheckBeforeBootstrap, FreshNodesJoinMembersThatTheirListLacks) {
  Script s(1, Script::swarm(3, 2));
  ASSERT_TRUE(s.found() && s.written(s.at(0), "key", "value"));
  time_to_exit(s, {&s.at(0), &s.at(1), &s.at(2)});
  check_service(s, 3);
  start_behind(s, 3, addresses_of(s, 5));
  ASSERT_TRUE(s.pass_until([&] { return s.at(0).core().cluster() != ClusterId(); }));
  ASSERT_EQ(s.at(0).core().cluster(), s.at(4).core().cluster()) << "there are two clusters";
  s.expect_value("key", "value");
  EXPECT_EQ(s.failure(), "");
}

TEST(CheckBeforeBootstrap, ANodeThatListsOnlyItselfJoinsToo) {
  Script s(1, Script::swarm());
  ASSERT_TRUE(s.found() && s.written(s.at(0), "key", "value"));
  time_to_exit(s, {&s.at(0)});
  s.at(0).set_join({s.at(0).address()});
  check_service(s, 1);
  start_behind(s, 1, addresses_of(s, 3));
  s.expect_value("key", "value");
  EXPECT_THAT(s.at(0).status().reasons, testing::IsEmpty()) << "not even the note no-join";
  EXPECT_EQ(s.failure(), "");
}

TEST(CheckBeforeBootstrap, FiveFreshNodesStartAtOnce) {
  for (const Swarm& swarm : {Script::swarm(3, 2), Script::swarm(5), Script::durable(3, 2)}) {
    Script s(1, swarm);
    check_service(s, 5);
    start_behind(s, 5, addresses_of(s, 5));
    EXPECT_TRUE(s.pass_until([&] { return is_ok(s.at(0)) && is_ok(s.at(4)); }, 4s));
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(CheckBeforeBootstrap, ADeadAddressOrAnUnresolvedNameOnlyDelays) {
  for (const bool resolves : {true, false}) {
    Script s(1, Script::swarm(3, 1));
    check_service(s, 3);
    start_behind(s, 3, addresses_of(s, resolves ? 4 : 0));
    s.pass(4s);
    EXPECT_THAT(s.at(0).status().waiting_for, HasSubstr("service:7000 (--check-before-bootstrap)"));
    EXPECT_TRUE(s.pass_until([&] { return is_ok(s.at(0)); }, 4s));
    EXPECT_EQ(s.failure(), "");
  }
}

// ---- --revisions-from-clock ----

// The nodes' clocks agree.
void use_clock(Script& s, bool from_clock, int64_t wall_ms) {
  for (size_t i = 0; i < 3; ++i) {
    s.at(i).clock().shift_wall(wall_ms - static_cast<int64_t>(s.at(i).clock().wall()));
    s.at(i).set_options(
        [from_clock](node::CoreOptions& options) { options.revisions_from_clock = from_clock; });
  }
}

uint64_t revision_of_key(const Place& place) {
  const store::Reading reading(place.slot());
  return look_up(reading, {"script", "key"}, ElapsedMs()).revision;
}

// The revision of the first write of a cluster that starts at `wall_ms`.
uint64_t first_token(uint64_t seed, bool from_clock, int64_t wall_ms) {
  Script s(seed, Script::swarm());
  use_clock(s, from_clock, wall_ms);
  for (size_t i = 0; i < 3; ++i) s.at(i).start();
  // The write waits for the first leader, which some seeds then kill.
  Place& writer = s.at(seed % 3);
  s.expect(s.pass_until([&] { return writer.core().replica() != nullptr; }), "no bootstrap");
  const auto written = s.write(writer, "key", "value");
  const auto leads = [&](size_t i) { return Script::leads(s.at(i)); };
  s.pass_until([&] { return leads(0) || leads(1) || leads(2); });
  if (seed % 2 == 0 && &s.leader() != &writer) s.leader().crash();
  s.expect(s.pass_until([&] { return written->has_value(); }) && (*written)->ok(), "no write");
  EXPECT_EQ(s.failure(), "");
  return revision_of_key(writer);
}

constexpr int64_t kStartMs = 1'800'000'000'000;

TEST(RevisionsFromClock, TokensRiseFromOneClusterToTheNext) {
  EXPECT_EQ(first_token(1, /*from_clock=*/false, kStartMs), 1U);
  uint64_t last = clock_floor(WallMs(kStartMs));
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    const int64_t start_ms = kStartMs + static_cast<int64_t>(seed) * 60'000;
    const uint64_t token = first_token(seed, /*from_clock=*/true, start_ms);
    EXPECT_GT(token, last + 1'000'000) << "a fencing token does not rise, with seed " << seed;
    EXPECT_LT(token, kPrintableRevisionsEnd);
    last = token;
  }
}

// Its cluster began at revision 1, as under 0.9.0.
TEST(RevisionsFromClock, ARollingRestartMakesNoJump) {
  Script s(1, Script::durable());
  ASSERT_TRUE(s.found() && s.settle() && s.written(s.at(0), "key", "first"));
  use_clock(s, /*from_clock=*/true, kStartMs);
  for (size_t i = 0; i < 6; ++i) {
    time_to_exit(s, {&s.at(i % 3)});
    s.at(i % 3).start();
    ASSERT_TRUE(s.settle());
    s.pass(100ms);
  }
  ASSERT_TRUE(s.written(s.at(0), "key", "second"));
  EXPECT_EQ(revision_of_key(s.at(0)), 2U) << "the revisions have jumped";
  EXPECT_EQ(s.failure(), "");
}

// The others restart while the survivor is cut off, and hand out a token from the clock.
TEST(RevisionsFromClock, ARecoveryContinuesAboveAFloorThatTheSurvivorHasMissed) {
  Script s(1, Script::durable());
  use_clock(s, /*from_clock=*/true, /*wall_ms=*/1'000);  // too early for a floor
  ASSERT_TRUE(s.found() && s.settle() && s.written(s.at(0), "key", "first"));
  s.pass(100ms);
  Place& survivor = s.at(2);
  s.isolate(survivor);
  for (size_t i = 0; i < 2; ++i) s.at(i).crash();
  use_clock(s, /*from_clock=*/true, kStartMs);
  s.start_all();
  ASSERT_TRUE(s.pass_until([&] { return is_ok(s.at(0)); }) && s.written(s.at(0), "key", "lost"));
  const uint64_t token = revision_of_key(s.at(0));
  ASSERT_GT(token, clock_floor(WallMs(kStartMs)));
  for (size_t i = 0; i < 2; ++i) s.at(i).crash();
  s.pass(2s);
  const auto recovered = s.recover(survivor, /*others_are_dead=*/true);
  ASSERT_TRUE(s.pass_until([&] { return recovered->has_value() && is_ok(survivor); }));
  ASSERT_TRUE(s.written(survivor, "key", "second"));
  EXPECT_GT(revision_of_key(survivor), token) << "a fencing token falls";
  EXPECT_EQ(s.failure(), "");
}

// The disks might be older than the last token. The first leader dies at each step of its start.
TEST(RevisionsFromClock, ARestartOfAllNodesContinuesFromTheClock) {
  for (const Duration lifetime : {0ms, 1ms, 2ms, 3ms, 4ms, 6ms, 30ms, 250ms}) {
    Script s(1, Script::durable());
    ASSERT_TRUE(s.found() && s.settle() && s.written(s.at(0), "key", "first"));
    s.lose_power();
    use_clock(s, /*from_clock=*/true, kStartMs);
    s.start_all();
    const auto leads = [&](size_t i) { return Script::leads(s.at(i)); };
    ASSERT_TRUE(s.pass_until([&] { return leads(0) || leads(1) || leads(2); }));
    Place& first = s.leader();
    s.pass(lifetime);
    first.crash();
    Place& writer = s.other(0, {&first});
    s.pass(2s);
    ASSERT_TRUE(s.written(writer, "key", "second"));
    EXPECT_GT(revision_of_key(writer), clock_floor(WallMs(kStartMs)))
        << "a fencing token may repeat, if the leader dies after " << lifetime / 1ms << " ms";
    EXPECT_EQ(s.failure(), "");
  }
}

}  // namespace
}  // namespace ram::sim::controlled_node_plays
