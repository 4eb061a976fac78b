// Each rule that waits for a member, with a member that answers at once and needs ten seconds to
// catch up (docs/internals/progress.md, "Rules that wait for a member").
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/plays/test_play.h"

namespace ram::sim::slow_members {
namespace {

using namespace std::chrono_literals;
using node::AdminKind;
using ::testing::HasSubstr;

constexpr size_t kBacklogEntries = 50;
constexpr size_t kEntryBytes = 220'000;
constexpr uint64_t kSlowLink = 1'100;  // bytes per millisecond; the slowest that is supported
constexpr Duration kStillBehind = 6s;
constexpr Duration kUsualPause = 1500ms;

enum class Lag : uint8_t {
  kBurst,     // it was never away, and the leader has had no time to measure its lag
  kReturn,    // it was away, and gets entries
  kSnapshot,  // it was away, and gets a snapshot
};

Swarm with_disks(size_t standbys = 0) {
  Swarm swarm = Script::durable(3, standbys);
  swarm.disk.sizes = {.segment_bytes = 4U << 20U};
  return swarm;
}

Swarm swarm_for(Lag lag, Swarm swarm) {
  swarm.lease_times.reset();
  swarm.ordered = true;
  swarm.parameters.voters_max = static_cast<uint32_t>(swarm.founders);
  for (node::CoreLimits& limits : swarm.limits) {
    if (lag == Lag::kSnapshot) limits.log_bytes = kBacklogEntries * kEntryBytes / 4;
  }
  return swarm;
}

class Cluster : public Script {
 public:
  Cluster(Lag lag, const Swarm& swarm, const Place::Configure& configure = nullptr)
      : Script(1, swarm_for(lag, swarm)), lag_(lag), places_(swarm.places()) {
    for (size_t i = 0; i < places_; ++i) at(i).set_options(configure);
    EXPECT_TRUE(found());
    EXPECT_TRUE(swarm.disks.empty() || settle());
    pass(1s);
  }
  Cluster(const Cluster&) = delete;
  ~Cluster() { EXPECT_EQ(failure(), ""); }

  // Of the voters.
  Place& follower(size_t number) {
    std::vector<const Place*> others = {&leader()};
    for (size_t i = 0; i < places_; ++i) {
      if (!votes(at(i))) others.push_back(&at(i));
    }
    return other(number, others);
  }
  bool votes(const Place& place) {
    const consensus::Server* const server =
        leader().core().replica()->latest().find(place.member());
    return server != nullptr && server->role == consensus::Role::kVoter;
  }

  // `while_away` runs when the backlog is committed, before `slow` returns.
  void fall_behind(
      Place& slow, const std::function<void()>& while_away = [] {}) {
    const bool restarts = slow.has_disk() && lag_ != Lag::kBurst;
    if (restarts) {
      slow.crash();
    } else if (lag_ != Lag::kBurst) {
      lose([number = slow.number()](size_t from, size_t to, const node::Frame&) {
        return from == number || to == number;
      });
    }
    if (lag_ == Lag::kBurst) limit_links_to(slow, kSlowLink);
    for (size_t i = 0; i < kBacklogEntries; ++i) {
      const std::string key = "key" + std::to_string(i);
      ASSERT_TRUE(written(leader(), key, std::string(kEntryBytes, 'v')));
    }
    ASSERT_TRUE(written(leader(), "last", "v"));
    while_away();
    if (lag_ == Lag::kBurst) return;
    pass(600ms);
    limit_links_to(slow, kSlowLink);
    restarts ? slow.start() : lose(nullptr);
    ASSERT_TRUE(pass_until([&] { return slow.core().replica() != nullptr; }));
    pass(300ms);
  }
  static bool has_backlog(const Place& place) { return value(place, "last").has_value(); }
  void expect_still_behind(const Place& slow) {
    EXPECT_FALSE(has_backlog(slow)) << "the play is too short to show anything";
  }

  // Writes at `place` for `span`, and returns the longest that a write took.
  Duration longest_write(Place& place, Duration span) {
    Duration longest{};
    for (const WorldTime end = now() + span; now() < end; pass(500ms)) {
      const WorldTime begun = now();
      EXPECT_TRUE(written(place, "load", "v"));
      longest = std::max<Duration>(longest, now() - begun);
    }
    return longest;
  }
  // The refusal; empty if there is none.
  std::string operate(Place& place, AdminKind kind, const std::string& name = "") {
    auto outcome = std::make_shared<std::optional<Status>>();
    place.deliver([=](node::NodeCore& core, Instant now) {
      core.operate(now, kind, name, now + 5s, [outcome](const Status& ended) { *outcome = ended; });
    });
    pass_until([&] { return outcome->has_value(); });
    return outcome->value_or(Status::unavailable("no answer")).message();
  }
  // As pass_until(), for conditions that are costly to evaluate.
  bool soon(const std::function<bool()>& holds, Duration at_most = 30s) {
    for (const WorldTime end = now() + at_most; now() < end && !holds();) pass(20ms);
    return holds();
  }

 private:
  void limit_links_to(const Place& place, uint64_t bytes_per_ms) {
    for (size_t from = 0; from < places_; ++from) {
      network().limit(from, place.number(), bytes_per_ms);
    }
  }

  const Lag lag_;
  const size_t places_;
};

void stay_while_needed(node::CoreOptions& options) {
  options.stay_max = 60s;
}

class SlowMember : public testing::TestWithParam<Lag> {};

TEST_P(SlowMember, AVoterStaysUntilItHasCaughtUp) {
  for (const bool stops_leader : {false, true}) {
    for (const bool stops_first : {false, true}) {
      SCOPED_TRACE(testing::Message() << "leader " << stops_leader << ", first " << stops_first);
      Cluster c(GetParam(), with_disks(), stay_while_needed);
      Place& slow = c.follower(0);
      Place& stopping = stops_leader ? c.leader() : c.follower(1);
      Place& remaining = c.other(0, {&slow, &stopping});
      c.fall_behind(slow, [&] {
        if (stops_first) stopping.stop();
      });
      if (!stops_first) stopping.stop();
      EXPECT_LT(c.longest_write(remaining, kStillBehind), kUsualPause);
      ASSERT_TRUE(stopping.lives()) << "it exits before the other voter has caught up";
      c.expect_still_behind(slow);
      ASSERT_TRUE(c.soon([&] { return !stopping.lives(); }));
      EXPECT_LT(c.longest_write(remaining, 1s), kUsualPause);
    }
  }
}

// It has all entries that were committed when the stop began.
TEST(SlowReturner, AVoterAlsoStaysForWhatWasWrittenSinceItsStop) {
  for (const Lag lag : {Lag::kReturn, Lag::kSnapshot}) {
    Cluster c(lag, with_disks(), stay_while_needed);
    Place& slow = c.follower(0);
    Place& stopping = c.follower(1);
    stopping.stop();
    c.fall_behind(slow);
    EXPECT_LT(c.longest_write(c.leader(), kStillBehind), kUsualPause);
    ASSERT_TRUE(stopping.lives()) << "it exits before the other voter has caught up";
    c.expect_still_behind(slow);
    ASSERT_TRUE(c.soon([&] { return !stopping.lives(); }));
    EXPECT_LT(c.longest_write(c.leader(), 1s), kUsualPause);
  }
}

// The leader has three reasons to resend: two new links, and a new incarnation.
TEST(SlowReturner, ItGetsItsBacklogAboutOnce) {
  Cluster c(Lag::kReturn, with_disks());
  Place& slow = c.follower(0);
  c.fall_behind(slow);
  EXPECT_TRUE(c.soon([&] { return Cluster::has_backlog(slow); }, 12s))
      << "the leader repeats its window";
}

TEST_P(SlowMember, ALeaveIsRefusedUntilItHasCaughtUp) {
  Cluster c(GetParam(), with_disks());
  Place& slow = c.follower(0);
  Place& leaver = c.follower(1);
  c.fall_behind(slow);
  EXPECT_THAT(c.operate(leaver, AdminKind::kLeave), HasSubstr("voter " + slow.name()))
      << "a voter may leave beside one that is behind";
  c.expect_still_behind(slow);
  EXPECT_TRUE(c.soon([&] { return c.operate(leaver, AdminKind::kLeave).empty(); }));
}

TEST_P(SlowMember, AMemoryOnlyVoterThatStopsIsRemovedOnceItHasCaughtUp) {
  for (const bool stops_leader : {false, true}) {
    SCOPED_TRACE(testing::Message() << "leader " << stops_leader);
    Cluster c(GetParam(), Script::swarm());
    Place& slow = c.follower(0);
    Place& stopping = stops_leader ? c.leader() : c.follower(1);
    Place& remaining = c.other(0, {&slow, &stopping});
    c.fall_behind(slow);
    stopping.stop();
    EXPECT_LT(c.longest_write(remaining, kStillBehind), kUsualPause)
        << "the removal leaves the quorum to a voter that is behind";
    c.expect_still_behind(slow);
    EXPECT_TRUE(c.soon([&] { return !stopping.lives(); }));
  }
}

TEST_P(SlowMember, AnEvictionThatNeedsItIsRefused) {
  Cluster c(GetParam(), with_disks());
  Place& slow = c.follower(0);
  Place& dead = c.follower(1);
  Place& leader = c.leader();
  c.fall_behind(slow);
  dead.crash();
  c.pass(600ms);
  EXPECT_NE(c.operate(leader, AdminKind::kEvict, dead.name()), "");
  c.expect_still_behind(slow);
  // It would have been of no use as a stranger.
  dead.start();
  EXPECT_TRUE(c.soon([&] { return dead.status().state == NodeState::kOk; }, 3s));
}

TEST_P(SlowMember, ADeadVoterKeepsItsVoteUntilTheStandbyHasCaughtUp) {
  Cluster c(GetParam(), with_disks(1));
  Place& slow = c.at(3);
  Place& dead = c.follower(0);
  const NodeId dead_id = dead.member();
  c.fall_behind(slow);
  dead.crash();
  EXPECT_LT(c.longest_write(c.leader(), kStillBehind), kUsualPause);
  c.expect_still_behind(slow);
  EXPECT_FALSE(c.votes(slow)) << "it is promoted while it is behind";
  EXPECT_EQ(c.leader().core().replica()->latest().find(dead_id)->role, consensus::Role::kVoter);
  EXPECT_TRUE(c.soon([&] { return c.votes(slow); }));
}

TEST_P(SlowMember, ItDoesNotGetTheVoteOfAVoterThatStops) {
  Cluster c(GetParam(), with_disks(1));
  Place& slow = c.at(3);
  Place& stopping = c.follower(0);
  c.fall_behind(slow);
  stopping.stop();
  EXPECT_LT(c.longest_write(c.leader(), kStillBehind), kUsualPause);
  c.expect_still_behind(slow);
  EXPECT_FALSE(c.votes(slow)) << "it is promoted while it is behind";
  EXPECT_FALSE(stopping.lives());
}

TEST_P(SlowMember, ItDoesNotGetTheLeadership) {
  Cluster c(GetParam(), with_disks());
  Place& slow = c.follower(0);
  Place& fit = c.follower(1);
  Place& leader = c.leader();
  c.fall_behind(slow);
  EXPECT_NE(c.operate(leader, AdminKind::kTransfer, slow.name()), "");
  EXPECT_TRUE(Script::leads(leader));
  EXPECT_EQ(c.operate(leader, AdminKind::kTransfer), "");
  EXPECT_TRUE(Script::leads(fit));
  EXPECT_LT(c.longest_write(fit, 1s), kUsualPause);
  c.expect_still_behind(slow);
  EXPECT_TRUE(c.soon([&] { return c.operate(fit, AdminKind::kTransfer, slow.name()).empty(); }));
}

// The probes of a stopping voter make it report itself.
TEST_P(SlowMember, NoOtherNodeCountsItForFailuresSurvived) {
  Cluster c(GetParam(), with_disks(), stay_while_needed);
  Place& slow = c.follower(0);
  Place& stopping = c.follower(1);
  Place& leader = c.leader();
  c.fall_behind(slow);
  c.pass(1500ms);
  stopping.stop();
  const auto is_counted = [&] {
    return leader.status().failures_survived > 0 || !stopping.lives() ||
           stopping.status().failures_survived > 0;
  };
  EXPECT_FALSE(c.soon(is_counted, 4s)) << "a node counts on a voter that is behind";
  c.expect_still_behind(slow);
}

TEST_P(SlowMember, ItIsNotReadyAndHoldsNoLease) {
  for (const Swarm& swarm : {with_disks(), Script::swarm()}) {
    SCOPED_TRACE(testing::Message() << "disks " << swarm.disks.size());
    Cluster c(GetParam(), swarm);
    Place& slow = c.follower(0);
    c.fall_behind(slow);
    c.pass(1500ms);
    // A member that was never away stays ready: its reads ask the leader.
    const auto is_ready = [&] {
      const NodeStatus status = slow.status();
      return status.lease || status.failures_survived > 0 ||
             (GetParam() != Lag::kBurst && status.state == NodeState::kOk);
    };
    EXPECT_FALSE(c.soon(is_ready, 4s)) << slow.status().lease << slow.status().failures_survived;
    c.expect_still_behind(slow);
    EXPECT_TRUE(c.soon([&] { return slow.status().lease; }));
    EXPECT_TRUE(Cluster::has_backlog(slow));
  }
}

TEST(SlowCopy, ASplitWaitsForIt) {
  Script s(1, swarm_for(Lag::kBurst, Script::swarm(1, 1)));
  Place& parent = s.at(0);
  Place& copy = s.at(1);
  parent.set_options([](node::CoreOptions& options) { options.shard = "a"; });
  copy.set_options([&parent](node::CoreOptions& options) {
    options.shard = "b";
    options.join = {};
    options.split_from = {parent.address()};
  });
  const auto request = [&](ShardRequest asked) {
    const auto outcome = std::make_shared<std::optional<Status>>();
    parent.deliver([&asked, outcome](node::NodeCore& core, Instant now) {
      asked.cluster = core.cluster();
      asked.change.expected = core.shard_report(now).table.self_revision;
      core.shard_admin(now, asked, now + 1s, [outcome](const Status& ended) { *outcome = ended; });
    });
    s.pass_until([&] { return outcome->has_value(); });
    return outcome->value_or(Status::unavailable("no answer")).message();
  };
  const auto is_ready = [&] {
    const ShardReport report = parent.core().shard_report(parent.clock().now());
    return report.copies.size() == 1 && report.copies.front().waits_for.empty();
  };
  parent.start();
  s.pass(5s);
  ASSERT_EQ(request({.kind = ShardRequest::Kind::kInit, .name = "a"}), "");
  copy.start();
  ASSERT_TRUE(s.pass_until(is_ready));
  s.network().limit(parent.number(), copy.number(), kSlowLink);
  for (size_t i = 0; i < kBacklogEntries; ++i) {
    ASSERT_TRUE(s.written(parent, "key", std::string(kEntryBytes, 'v')));
  }
  s.pass(200ms);
  EXPECT_THAT(request({.kind = ShardRequest::Kind::kSplit, .name = "b", .first = 8192, .nodes = 1}),
              HasSubstr("0 of 1 copies for shard b are ready"));
  EXPECT_FALSE(s.pass_until(is_ready, kStillBehind));
  EXPECT_TRUE(s.pass_until(is_ready));
  EXPECT_EQ(s.failure(), "");
}

std::string name_of_lag(const testing::TestParamInfo<Lag>& lag) {
  return lag.param == Lag::kBurst ? "Burst" : lag.param == Lag::kReturn ? "Return" : "Snapshot";
}

INSTANTIATE_TEST_SUITE_P(, SlowMember, testing::Values(Lag::kBurst, Lag::kReturn, Lag::kSnapshot),
                         name_of_lag);

// ---- full disks ----

// Returns once the disks of `full` are full.
void fill_disks(Cluster& c, const std::vector<Place*>& full) {
  for (Place* place : full) place->disk().set_volume_bytes(1);
  const auto is_full = [](const Place* place) {
    return place->status().disk.state == DiskState::kFull;
  };
  for (int i = 0; i < 200 && !std::ranges::all_of(full, is_full); ++i) {
    c.write(c.leader(), "key" + std::to_string(i), std::string(3'000, 'v'));
    c.pass(20ms);
  }
  ASSERT_TRUE(std::ranges::all_of(full, is_full));
  c.pass(2s);
}

TEST(FullVoters, AVoterStaysOnlyIfItCanStandInForThem) {
  Swarm swarm = Script::durable();
  swarm.disk.sizes.segment_bytes = 64 << 10;
  for (const size_t count : {1U, 2U, 3U}) {
    SCOPED_TRACE(testing::Message() << count << " are full");
    Cluster c(Lag::kBurst, swarm, stay_while_needed);
    Place& stopping = c.follower(1);
    std::vector<Place*> full = {&c.follower(0), &c.leader(), &stopping};
    full.resize(count);
    fill_disks(c, full);
    stopping.stop();
    EXPECT_EQ(c.soon([&] { return !stopping.lives(); }, 5s), count > 1)
        << "it stays in vain, or exits while it is needed";
  }
}

}  // namespace
}  // namespace ram::sim::slow_members
