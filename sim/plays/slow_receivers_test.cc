// Voters that answer but cannot acknowledge, and members that receive a snapshot over a slow link.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "node/report/cluster_view.h"
#include "sim/plays/test_play.h"
#include "sim/receivers.h"

namespace ram::sim::slow_receivers {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

constexpr size_t kKeys = 200;
constexpr size_t kValueBytes = 3'000;
constexpr uint64_t kSlowLink = 40;  // bytes per millisecond; the snapshot takes 15 s

Swarm roomy(Swarm swarm) {
  swarm.lease_times.reset();
  swarm.ordered = true;
  swarm.parameters.voters_max = static_cast<uint32_t>(swarm.founders);
  return swarm;
}

// The log has room for some twenty entries, and no store fits beside another.
Swarm tight(const Swarm& base = Script::swarm()) {
  Swarm swarm = roomy(base);
  swarm.rooms.assign(swarm.places(), MemoryShares::divide(/*data=*/0, /*spare=*/160'000));
  for (node::CoreLimits& limits : swarm.limits) limits.state_piece_bytes = 4'000;
  return swarm;
}

class Cluster : public Script {
 public:
  explicit Cluster(const Swarm& swarm) : Script(1, swarm), places_(swarm.places()) {
    EXPECT_TRUE(found());
    EXPECT_TRUE(swarm.disks.empty() || settle());
    fill(kKeys);
    pass(1s);
  }
  ~Cluster() { EXPECT_EQ(failure(), ""); }

  Place& follower(size_t number = 0) { return other(number, {&leader()}); }

  // As pass_until(), for conditions that are costly to evaluate.
  bool soon(const std::function<bool()>& holds) {
    for (const WorldTime end = now() + 30s; now() < end && !holds();) pass(50ms);
    return holds();
  }

  void fill(size_t keys) {
    for (size_t i = 0; i < keys; ++i) {
      ASSERT_TRUE(written(leader(), "key" + std::to_string(i), std::string(kValueBytes, 'v')));
    }
  }
  void limit_links_to(const Place& place, uint64_t bytes_per_ms) {
    for (size_t from = 0; from < places_; ++from) {
      network().limit(from, place.number(), bytes_per_ms);
    }
  }
  // Returns when the transfer has begun, and the others have had time to learn of it.
  void begin_transfer(Place& receiver, uint64_t bytes_per_ms = kSlowLink) {
    isolate(receiver);
    fill(60);
    // The leader repeats its newest entries with each heartbeat, which would flood so slow a link.
    for (int i = 0; i < 40; ++i) ASSERT_TRUE(written(leader(), "small", "v"));
    lose([this](size_t from, size_t, const node::Frame& frame) {
      if (const auto* piece = std::get_if<node::StatePiece>(&frame.message)) {
        source_ = from;
        transfers_.insert(piece->transfer);
      }
      return false;
    });
    pass(300ms);
    limit_links_to(receiver, bytes_per_ms);
    rejoin(receiver);
    ASSERT_TRUE(pass_until([&] { return receives(receiver); }));
    pass(1s);
    ASSERT_TRUE(receives(receiver));
  }
  Place& source() { return at(source_); }
  size_t transfers() const { return transfers_.size(); }

  static std::shared_ptr<std::optional<Status>> begin_operation(Place& place, node::AdminKind kind,
                                                                const std::string& name = "") {
    auto outcome = std::make_shared<std::optional<Status>>();
    place.deliver([=](node::NodeCore& core, Instant now) {
      core.operate(now, kind, name, now + 5s, [outcome](const Status& ended) { *outcome = ended; });
    });
    return outcome;
  }
  // The refusal; empty if there is none.
  std::string operate(Place& place, node::AdminKind kind, const std::string& name = "") {
    const auto outcome = begin_operation(place, kind, name);
    pass_until([&] { return outcome->has_value(); });
    return std::string(outcome->value_or(Status::unavailable("no answer")).message());
  }
  std::string ask_to_leave(Place& place) { return operate(place, node::AdminKind::kLeave); }

  // The highest claim of any node.
  uint64_t failures_survived() {
    uint64_t most = 0;
    for (size_t i = 0; i < places_; ++i) {
      if (at(i).lives()) most = std::max(most, at(i).status().failures_survived);
    }
    return most;
  }

  // Offers the leader one value each `gap`. Returns the percentage that was written in time.
  int64_t offer_writes(Duration gap, Duration span) {
    int64_t written = 0;
    std::shared_ptr<std::optional<Status>> last;
    for (const WorldTime end = now() + span; now() < end; pass(gap)) {
      if (last && !last->has_value()) continue;
      last = write(leader(), "load", std::string(kValueBytes, 'x'));
      ++written;
    }
    return 100 * written / (span / gap);
  }

 private:
  const size_t places_;
  size_t source_ = 0;
  std::set<Nonce> transfers_;
};

MemberState state_at(const Place& place, const Place& member) {
  const std::vector<Member> members = place.core().reporter().members(place.clock().now());
  return std::ranges::find(members, member.name(), &Member::name)->state;
}

// ---- who can acknowledge ----

TEST(Obstacles, ALeaveIsRefusedUntilTheReceiverHasItsSnapshot) {
  for (const Swarm& swarm : {tight(), tight(Script::durable())}) {
    Cluster c(swarm);
    Place& receiver = c.follower();
    Place& healthy = c.follower(1);
    c.begin_transfer(receiver);
    EXPECT_EQ(c.failures_survived(), 0U) << "it counts on the receiver";
    EXPECT_EQ(state_at(healthy, receiver), MemberState::kCatchingUp);
    for (Place* leaver : {&healthy, &c.leader()}) {
      EXPECT_THAT(c.ask_to_leave(*leaver), HasSubstr("because voter " + receiver.name() + " is"))
          << "the leave is allowed";
    }
    EXPECT_THAT(c.operate(healthy, node::AdminKind::kTransfer, receiver.name()),
                HasSubstr("is catching up"));
    EXPECT_TRUE(receives(receiver));
    ASSERT_TRUE(c.soon([&] { return state_at(healthy, receiver) == MemberState::kUp; }));
    EXPECT_EQ(c.failures_survived(), 1U);
    EXPECT_EQ(c.ask_to_leave(healthy), "");
  }
}

TEST(Obstacles, ALateAnswerOfADeadVoterPermitsNoLeave) {
  Cluster c(roomy(Script::durable()));
  Place& leader = c.leader();
  Place& dead = c.follower();
  c.keep([&](size_t from, size_t, const node::Frame& frame) {
    return from == dead.number() && node::answers_leader(frame.message);
  });
  ASSERT_TRUE(c.pass_until([&] { return c.kept(); }));
  dead.crash();
  const Duration heartbeat = leader.core().node().timeouts().heartbeat;
  const auto outcome = c.begin_operation(leader, node::AdminKind::kLeave);
  c.pass(2 * heartbeat);
  c.give();
  ASSERT_TRUE(c.pass_until([&] { return outcome->has_value(); }));
  EXPECT_THAT(std::string((*outcome)->message()), HasSubstr(dead.name() + " is unreachable"))
      << "the leave is allowed";
}

TEST(Obstacles, ANewLeaderKnowsTheReceiverToo) {
  Cluster c(tight());
  Place& receiver = c.follower();
  Place& first = c.leader();
  Place& second = c.follower(1);
  c.begin_transfer(receiver);
  ASSERT_EQ(c.operate(first, node::AdminKind::kTransfer, second.name()), "");
  EXPECT_THAT(c.ask_to_leave(first), HasSubstr("is receiving a snapshot"))
      << "the leave is allowed";
}

TEST(Obstacles, OfFiveVotersOneMayLeaveBesideAReceiverAndADeadVoter) {
  Cluster c(tight(Script::swarm(5)));
  Place& dead = c.follower(1);
  Place& leaver = c.follower(2);
  Place& receiver = c.follower();
  c.begin_transfer(receiver);
  EXPECT_EQ(c.failures_survived(), 1U);
  EXPECT_EQ(receiver.status().failures_survived, 0U) << "it relies on old reports";
  EXPECT_EQ(c.ask_to_leave(leaver), "");
  dead.crash();
  c.pass(3s);
  EXPECT_EQ(c.ask_to_leave(leaver), "") << "the dead voter can lose its vote first";
}

TEST(Obstacles, AnEvictionThatNeedsTheReceiverIsRefusedAndTheDeadVoterCanReturn) {
  Cluster c(tight(Script::durable()));
  Place& leader = c.leader();
  Place& receiver = c.follower();
  Place& dead = c.follower(1);
  const NodeId dead_id = dead.member();
  c.begin_transfer(receiver);
  dead.crash();
  // The leader misses the dead voter a moment before it steps down.
  ASSERT_TRUE(c.pass_until([&] { return !leader.core().reporter().is_reachable(dead_id); }));
  EXPECT_THAT(c.operate(leader, node::AdminKind::kEvict, dead.name()),
              HasSubstr(receiver.name() + " is receiving a snapshot"))
      << "the eviction is accepted";
  dead.start();
  EXPECT_TRUE(c.soon([&] { return c.written(leader, "key", "value"); }));
  EXPECT_TRUE(receives(receiver));
}

TEST(Obstacles, AMemoryOnlyVoterThatStopsKeepsAcknowledgingUntilTheReceiverCan) {
  Cluster c(tight());
  Place& receiver = c.follower();
  Place& stopper = c.follower(1);
  Place& leader = c.leader();
  c.begin_transfer(receiver);
  stopper.stop();
  c.pass(2s);
  EXPECT_TRUE(c.written(leader, "key", "value") && receives(receiver))
      << "the write has waited for the snapshot";
  c.limit_links_to(receiver, 0);
  EXPECT_TRUE(c.pass_until([&] { return !stopper.lives(); }));
}

TEST(Obstacles, AVoterThatIsFarBehindInTheLogDoesNotCount) {
  Cluster c(roomy(Script::swarm()));
  Place& slow = c.follower();
  Place& healthy = c.follower(1);
  c.limit_links_to(slow, kSlowLink);
  c.fill(kKeys);
  c.pass(2s);
  EXPECT_EQ(c.failures_survived(), 0U) << "it counts on a voter that is behind";
  EXPECT_THAT(c.ask_to_leave(healthy), HasSubstr(slow.name() + " is catching up"));
  ASSERT_TRUE(c.soon([&] { return state_at(healthy, slow) == MemberState::kUp; }));
  EXPECT_EQ(c.ask_to_leave(healthy), "");
}

TEST(Obstacles, AVoterWithAHungDiskDoesNotCount) {
  Cluster c(roomy(Script::durable()));
  Place& hung = c.follower();
  hung.disk().set_hung(true);
  c.fill(1);
  c.pass(7s);
  EXPECT_EQ(c.failures_survived(), 0U);
  EXPECT_THAT(c.ask_to_leave(c.follower(1)), HasSubstr(hung.name() + " is slow"));
  hung.disk().set_hung(false);
  ASSERT_TRUE(c.soon([&] { return c.leader().status().failures_survived == 1; }));
  EXPECT_EQ(c.ask_to_leave(c.follower(1)), "");
}

TEST(Obstacles, AVoterWithAFullDiskDoesNotCountButMayLeave) {
  Swarm swarm = roomy(Script::durable());
  swarm.disk.sizes.segment_bytes = 64 << 10;
  Cluster c(swarm);
  Place& full = c.follower();
  full.disk().set_volume_bytes(1);
  c.fill(kKeys);
  c.pass(1s);
  ASSERT_EQ(full.status().disk.state, DiskState::kFull);
  EXPECT_EQ(c.failures_survived(), 0U);
  EXPECT_THAT(c.ask_to_leave(c.follower(1)), HasSubstr(full.name() + " is full"));
  EXPECT_EQ(c.ask_to_leave(full), "");
  full.disk().set_volume_bytes(disk::SimulatedFileSystem::kUnlimited);
  ASSERT_TRUE(c.soon([&] { return c.leader().status().failures_survived == 1; }));
}

// ---- elections ----

TEST(Obstacles, AnElectionThatWaitsForASnapshotSaysSo) {
  for (const Swarm& swarm : {tight(), tight(Script::durable())}) {
    Cluster c(swarm);
    Place& receiver = c.follower();
    Place& healthy = c.follower(1);
    c.begin_transfer(receiver);
    c.leader().crash();
    c.pass(3s);
    for (const Place* place : {&receiver, &healthy}) {
      EXPECT_THAT(place->status().waiting_for,
                  HasSubstr(receiver.name() + " cannot vote until it has its snapshot; wait"));
      EXPECT_EQ(state_at(*place, receiver), MemberState::kCatchingUp);
    }
    EXPECT_TRUE(c.soon([&] { return healthy.status().state == NodeState::kOk; }));
  }
}

// The data directory records the applied index only with the next entry, so a leader that restarts
// can be behind the snapshot that it has offered. No leader can be elected to tell it that.
void restart_the_only_source(bool changes_members) {
  constexpr size_t kLogEntries = 10;
  Swarm swarm = roomy(Script::durable(3, 1));
  for (node::CoreLimits& limits : swarm.limits) limits.log_entries = kLogEntries;
  Cluster c(swarm);
  Place& leader = c.leader();
  Place& receiver = c.follower();
  Place& third = c.follower(1);
  Place& standby = c.at(3);
  const auto applied = [&] { return leader.core().node().applied(); };
  c.isolate(receiver);
  c.fill(60);
  c.pass(1s);
  if (changes_members) {
    standby.crash();
    standby.start();  // the leader registers that in a change
    const auto is_changing = [&] { return leader.core().replica()->changing(); };
    c.lose([=](size_t, size_t, const node::Frame& frame) {
      return is_changing() && has_entries(frame);
    });
    ASSERT_TRUE(c.pass_until(is_changing));
  }
  // That change and these entries commit together, after the last one is on the leader's disk.
  c.cut(leader, third);
  const LogIndex before = applied();
  for (size_t i = 0; i <= kLogEntries; ++i) {
    c.write(leader, "late", "v");
    c.pass(5ms);
  }
  c.lose(nullptr);
  c.mend(leader, third);
  ASSERT_TRUE(c.pass_until([&] { return applied() == leader.core().replica()->last(); }));
  third.crash();
  standby.crash();

  c.lose([](size_t, size_t, const node::Frame& frame) {
    return std::holds_alternative<node::StatePiece>(frame.message);
  });
  c.rejoin(receiver);
  ASSERT_TRUE(c.pass_until([&] { return receives(receiver); }));
  leader.crash();
  c.lose(nullptr);
  leader.start();
  ASSERT_TRUE(c.pass_until([&] { return leader.core().replica() != nullptr; }));
  ASSERT_LE(applied(), before);
  const LogIndex offered = receiver.core().replica()->log().offset();
  ASSERT_GT(offered, before);
  const auto members = leader.core().replica()->members_at(offered);
  EXPECT_EQ(members && members->since > before, changes_members) << "the members are outdated";

  ASSERT_TRUE(c.soon([&] { return !receives(receiver); })) << "the source withholds the snapshot";
  EXPECT_TRUE(c.soon([&] { return receiver.status().state == NodeState::kOk; }));
  EXPECT_TRUE(c.written(receiver, "key0", "new"));
}

TEST(Obstacles, ALeaderThatRestartsSendsTheSnapshotThatTheElectionWaitsFor) {
  restart_the_only_source(/*changes_members=*/false);
}

TEST(Obstacles, ASnapshotIsSentWithAMembershipChangeThatRaftHasYetToCommit) {
  restart_the_only_source(/*changes_members=*/true);
}

TEST(Obstacles, NobodyIsToldToWaitForASnapshotWithoutAMajority) {
  Cluster c(tight(Script::swarm(5)));
  const std::vector<Place*> receivers = {&c.follower(0), &c.follower(1), &c.follower(2)};
  Place& leader = c.leader();
  Place& healthy = c.follower(3);
  c.begin_transfer(*receivers[0]);
  c.begin_transfer(*receivers[1]);
  leader.crash();
  healthy.crash();
  c.pass(3s);
  EXPECT_THAT(receivers[2]->status().waiting_for, HasSubstr("until they have their snapshots"));
  receivers[2]->crash();
  c.pass(3s);
  EXPECT_THAT(receivers[0]->status().waiting_for, HasSubstr("ram recover"));
}

// ---- a source that dies ----

TEST(LostSource, TheReceiverTurnsToAnotherWithinTwoElectionTimeouts) {
  for (const bool has_disks : {false, true}) {
    for (const bool has_leader : {true, false}) {
      SCOPED_TRACE(::testing::Message() << "disks " << has_disks << ", leader " << has_leader);
      Cluster c(tight(has_disks ? Script::durable() : Script::swarm()));
      Place& receiver = c.follower();
      c.begin_transfer(receiver);
      c.pass(4s);  // the receiver's patience grows with the transfer
      Place& source = c.source();
      if (!has_leader) {
        ASSERT_EQ(c.operate(source, node::AdminKind::kTransfer, source.name()), "");
      }
      const uint64_t life = receiver.life();
      source.lose_power();
      // The pieces that the link has queued arrive first.
      EXPECT_TRUE(c.pass_until([&] { return &c.source() != &source; }, 2s))
          << "it waits for a dead source";
      EXPECT_TRUE(c.soon([&] { return receiver.status().state == NodeState::kOk; }));
      EXPECT_EQ(receiver.life(), life) << "it has loaded its directory again";
    }
  }
}

TEST(LostSource, ACrashNoticeIsEnough) {
  Swarm swarm = tight();
  swarm.watchdogs = {0, 1, 2};
  Cluster c(swarm);
  Place& receiver = c.follower();
  c.begin_transfer(receiver);
  Place& source = c.source();
  source.crash();
  EXPECT_TRUE(c.pass_until([&] { return &c.source() != &source; }, 400ms))
      << "it waits for a dead source";
}

TEST(LostSource, WhatHasArrivedIsKeptWhileNoOtherNodeOffersTheSnapshot) {
  Cluster c(tight());
  Place& receiver = c.follower();
  c.begin_transfer(receiver);
  c.pass(4s);
  const size_t transfers = c.transfers();
  c.isolate(receiver);
  c.pass(2s);
  c.mend(receiver, c.source());
  ASSERT_TRUE(c.pass_until([&] { return !receives(receiver); }));
  EXPECT_EQ(c.transfers(), transfers) << "the transfer has started again";
}

// ---- a member without a vote ----

Swarm with_non_voter() {
  Swarm swarm = tight(Script::swarm(3, 1));
  swarm.non_voting = {3};
  return swarm;
}

TEST(SlowNonVoter, ItDoesNotSlowWritesThatItsLinkCannotCarry) {
  Cluster c(with_non_voter());
  Place& member = c.at(3);
  c.begin_transfer(member, 100);
  EXPECT_GE(c.offer_writes(10ms, 20s), 90) << "writers wait for a slow link";
  EXPECT_THAT(member.status().waiting_for, HasSubstr("give it a faster link"));
  c.limit_links_to(member, 1'500);
  c.offer_writes(10ms, 15s);
  EXPECT_EQ(member.status().state, NodeState::kOk) << "it stays without data";
}

TEST(SlowNonVoter, ItCatchesUpWhenTheWritesEase) {
  Cluster c(with_non_voter());
  Place& member = c.at(3);
  c.begin_transfer(member, 100);
  c.offer_writes(10ms, 6s);
  c.offer_writes(100ms, 60s);
  EXPECT_EQ(member.status().state, NodeState::kOk) << "it stays without data";
}

}  // namespace
}  // namespace ram::sim::slow_receivers
