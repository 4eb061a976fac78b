// Only a guarded node holds or grants leases (docs/internals/read-leases.md, section 7). These are
// the counterexamples of model/ for guards that begin and end, and the leadership of mixed
// clusters.
//
// Most plays end with a pause of the first machine. Script then fails if an entry becomes visible
// elsewhere while a node there has a lease.
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <utility>
#include <vector>

#include "base/timeouts.h"
#include "sim/plays/test_play.h"

namespace ram::sim::guard_plays {
namespace {

using namespace std::chrono_literals;

constexpr MachineKind kUnguarded{Evidence::kNone};
constexpr MachineKind kSteady{Evidence::kSteady};
constexpr MachineKind kFoundMarker{Evidence::kFound, ClockDevice::kMarker};
constexpr MachineKind kFoundHostClock{Evidence::kFound, ClockDevice::kHostClock};

Swarm on_machines(Swarm swarm, std::vector<MachineKind> kinds, std::vector<size_t> of_places) {
  swarm.machines = std::move(kinds);
  swarm.first_machines = std::move(of_places);
  return swarm;
}

bool start_first(Script& s, size_t count) {
  for (size_t place = 0; place < count; ++place) s.at(place).start();
  return s.settle();
}

bool may_read_locally(const Place& place) {
  return place.gate().take_lease() > place.clock().now();
}

bool start_with_leases(Script& s, size_t count) {
  const auto all_have_leases = [&] {
    for (size_t place = 0; place < count; ++place) {
      if (!may_read_locally(s.at(place))) return false;
    }
    return true;
  };
  return start_first(s, count) && s.pass_until(all_have_leases);
}

bool serves_as_leader(const Place& place) {
  return Script::leads(place) && place.core().replica()->barrier_committed();
}

bool make_leader(Script& s, Place& next) {
  return s.pass_until([&] {
    if (Script::leads(next)) return serves_as_leader(next);
    for (const Place* const other : s.but(next)) {
      if (!Script::leads(*other) || other->core().membership().is_handing_over()) continue;
      s.at(other->number()).deliver([name = next.name()](node::NodeCore& core, Instant now) {
        core.operate(now, node::AdminKind::kTransfer, name, now + 1s, [](const Status&) {});
      });
      s.pass(1ms);
    }
    return false;
  });
}

// Its readers keep their lease, because its loop does not notice that it has lost its quorum.
void strand(Script& s, Place& leader) {
  leader.stall(1h);
  s.isolate(leader);
}

// For longer than any wait for earlier leases.
void pause_first_machine(Script& s) {
  s.machine(0).pause(15s);
  s.pass(15s);
}

// Its clock almost stands still, but its voters answer often enough for a leader elsewhere to stay.
void slow_first_machine(Script& s) {
  for (int i = 0; i < 50; ++i) {
    s.machine(0).pause(100ms);
    s.pass(103ms);
  }
}

// ---- a cluster grows from one machine to two ----

// Two voters and a non-voting member run on the first machine. The third voter joins from another.
Swarm growing(MachineKind first, MachineKind second) {
  Swarm swarm = on_machines(Script::swarm(2, 2), {first, second}, {0, 0, 0, 1});
  swarm.non_voting = {2};
  return swarm;
}

void expect_well_while_growing(Play play) {
  for (const MachineKind first : {kUnguarded, kFoundMarker, kFoundHostClock}) {
    for (const MachineKind second : {kUnguarded, kSteady}) {
      expect_well(play, growing(first, second));
    }
  }
}

bool joiner_leads_during_a_pause(Script& s) {
  if (!make_leader(s, s.at(3))) return false;
  slow_first_machine(s);
  s.rejoin(s.at(2));
  s.expect(s.settle() && s.written(s.at(2), "key", "value"), "the cluster does not continue");
  return true;
}

TEST(Guards, AHolderThatMissesTheJoinDelaysThePromotion) {
  expect_well_while_growing([](Script& s) {
    if (!start_with_leases(s, 3)) return false;
    s.isolate(s.at(2));
    s.at(3).start();
    return joiner_leads_during_a_pause(s);
  });
}

TEST(Guards, AHolderReleasesItsLeaseBeforeItAcknowledgesTheJoin) {
  expect_well_while_growing([](Script& s) {
    if (!start_with_leases(s, 3)) return false;
    const consensus::Replica& holder = *s.at(2).core().replica();
    s.at(3).start();
    if (!s.pass_until([&] { return holder.latest().servers.size() == 4; })) return false;
    if (holder.committed().servers.size() != 3) return false;
    for (const Place* const other : s.but(s.at(2))) s.cut_one_way(*other, s.at(2));
    return joiner_leads_during_a_pause(s);
  });
}

TEST(Guards, AFoundDeviceTakesOverFromOneKernel) {
  const Play play = [](Script& s) {
    if (!start_with_leases(s, 3)) return false;
    Place& holder = s.at(2);
    s.expect(!holder.gate().witness().is_watching(), "a node on one kernel reads its device");
    s.at(3).start();
    if (!s.settle() || !s.pass_until([&] { return may_read_locally(holder); })) return false;
    s.isolate(holder);
    return joiner_leads_during_a_pause(s);
  };
  expect_well(play, growing(kFoundMarker, kSteady));
  expect_well(play, growing(kFoundHostClock, kSteady));
}

TEST(Guards, OneKernelGuardsAgainOnceTheOtherMachineHasLeft) {
  Script s(1, growing(kUnguarded, kUnguarded));
  ASSERT_TRUE(start_with_leases(s, 3));
  s.at(3).start();
  ASSERT_TRUE(s.settle());
  for (size_t place = 0; place < 4; ++place) EXPECT_FALSE(Script::has_lease(s.at(place)));
  s.at(3).set_enabled(false);
  s.at(3).deliver([](node::NodeCore& core, Instant) { core.membership().leave(); });
  for (size_t place = 0; place < 3; ++place) {
    EXPECT_TRUE(s.pass_until([&] { return may_read_locally(s.at(place)); }, 2s));
  }
  EXPECT_EQ(s.failure(), "");
}

// ---- a node resumes on another machine ----

// All nodes begin on the first machine, and their leases outlast a restart.
Swarm movable(size_t voters, size_t non_voting = 0) {
  Swarm swarm = on_machines(Script::swarm(voters, non_voting), {kUnguarded, kSteady},
                            std::vector<size_t>(voters + non_voting, 0));
  for (size_t place = 0; place < swarm.places(); ++place) swarm.disks.insert(place);
  for (size_t place = voters; place < swarm.places(); ++place) swarm.non_voting.insert(place);
  return swarm;
}

void move_to_second_machine(Script& s, Place& place) {
  place.crash();
  place.move_to(s.machine(1));
  place.start();
}

TEST(Guards, AMovedLeaderWaitsOnTheClocksOfAMajority) {
  const Play play = [](Script& s) {
    if (!start_with_leases(s, 3)) return false;
    Place& old = s.leader();
    Place& moved = s.other(0, {&old});
    s.lose(vote_requests_from(s.other(1, {&old})));
    strand(s, old);
    move_to_second_machine(s, moved);
    if (!s.pass_until([&] { return serves_as_leader(moved); })) return false;
    if (!may_read_locally(old)) return false;
    slow_first_machine(s);
    s.expect(s.pass_until([&] { return moved.core().node().is_described(); }), "it waits for ever");
    return true;
  };
  expect_well(play, movable(3));
}

// Without the other voter, the moved leader would be a majority by itself.
TEST(Guards, AMovedLeaderChangesNoMemberWhileItWaits) {
  const Play play = [](Script& s) {
    if (!start_with_leases(s, 3)) return false;
    Place& moved = s.leader();
    Place& other = s.other(0, {&moved});
    Place& holder = s.at(2);
    s.lose(vote_requests_from(other));
    s.isolate(holder);
    move_to_second_machine(s, moved);
    if (!s.pass_until([&] { return serves_as_leader(moved); })) return false;
    other.set_enabled(false);
    other.deliver([](node::NodeCore& core, Instant) { core.membership().leave(); });
    s.pass(500ms);
    if (!may_read_locally(holder)) return false;
    pause_first_machine(s);
    return true;
  };
  expect_well(play, movable(2, 1));
}

// Only the moved voter has answered the old leader to the last, so its time decides the wait.
TEST(Guards, TheQuietTimeOfAMovedVoterDoesNotCount) {
  const Play play = [](Script& s) {
    if (!start_with_leases(s, 3)) return false;
    Place& old = s.leader();
    Place& moved = s.other(0, {&old});
    Place& candidate = s.other(1, {&old});
    s.isolate(candidate);
    s.pass(400ms);  // a silence mark would put its log behind
    s.lose(vote_requests_from(moved));
    strand(s, old);
    move_to_second_machine(s, moved);
    pause_first_machine(s);
    s.mend(candidate, moved);
    if (!s.pass_until([&] { return serves_as_leader(candidate); })) return false;
    if (!may_read_locally(old)) return false;
    s.expect(s.written(candidate, "key", "value"), "the cluster does not continue");
    return true;
  };
  Swarm swarm = movable(3);
  swarm.lease_times->drift_permille = 10;  // the margin for drift must not hide those 400 ms
  expect_well(play, swarm);
}

// ---- clones of one memory snapshot ----

// A voter and a non-voting member run on the original, and two voters on its clone.
Swarm with_clone(MachineKind kind) {
  MachineKind clone = kind;
  clone.is_clone = true;
  Swarm swarm = on_machines(Script::swarm(3, 1), {kind, clone}, {0, 1, 1, 0});
  swarm.non_voting = {3};
  return swarm;
}

// The non-voting member gets times only from its leader, which has the same clock.
bool original_leads_and_is_paused(Script& s) {
  if (!start_first(s, 3)) return false;
  // A voter that has led knows of the clone, so no leader yields to it any more.
  for (const size_t place : {1, 2, 0}) {
    if (!make_leader(s, s.at(place))) return false;
  }
  s.at(3).start();
  if (!s.settle() || !Script::leads(s.at(0))) return false;
  s.pass(1s);
  s.isolate(s.at(0));
  s.isolate(s.at(3));
  pause_first_machine(s);
  s.expect(s.written(s.at(1), "key", "value"), "the clone does not continue");
  return true;
}

TEST(Guards, ClonesAreNotOneKernel) {
  expect_well(original_leads_and_is_paused, with_clone(kUnguarded));
}

TEST(Guards, AMemberThatHasMetNoCloneGetsNoLease) {
  expect_well(original_leads_and_is_paused, with_clone(kFoundMarker));
}

// A follower hears no other follower, so it does not know of the clone when it begins to lead.
TEST(Guards, ACloneWaitsForTheLeasesOfALeaderThatHadNotMetIt) {
  const Play play = [](Script& s) {
    Place& clone = s.at(2);
    Place& holder = s.at(3);
    s.lose(vote_requests_from(clone));
    if (!start_first(s, 4)) return false;
    s.isolate(clone);
    if (!make_leader(s, s.other(0, {&s.leader()}))) return false;
    if (!s.pass_until([&] { return may_read_locally(holder); }, 5s)) return false;
    s.lose(nullptr);
    s.rejoin(clone);
    s.isolate(holder);
    if (!make_leader(s, clone) || !may_read_locally(holder)) return false;
    slow_first_machine(s);
    s.rejoin(holder);
    s.expect(s.settle() && s.written(clone, "key", "value"), "the cluster does not continue");
    return true;
  };
  Swarm swarm = with_clone(kUnguarded);
  swarm.first_machines = {0, 0, 1, 0};
  expect_well(play, swarm);
}

// ---- the leadership of a mixed cluster ----

// Only the first voter may be guarded.
Swarm mixed(MachineKind first) {
  Swarm swarm = on_machines(Script::swarm(), {first, kUnguarded, kUnguarded}, {0, 1, 2});
  swarm.lease_times.reset();
  return swarm;
}

void expect_leader_to_stay(Script& s) {
  const Term term = Script::term(s.leader());
  s.pass(30s);
  EXPECT_EQ(Script::term(s.leader()), term) << "the leadership moves";
  for (size_t place = 0; place < 3; ++place) {
    const NodeStatus status = s.at(place).status();
    EXPECT_EQ(status.health, Health::kOk) << health_reason(status.reasons);
  }
  EXPECT_EQ(s.failure(), "");
}

TEST(Guards, ADeposedUnguardedLeaderAnswersNoReadBarrier) {
  Script s(1, mixed(kUnguarded));
  ASSERT_TRUE(start_first(s, 3) && make_leader(s, s.at(0)));
  s.pass(1s);
  s.isolate(s.at(0));
  s.machine(0).pause(1h);
  s.pass(3s);
  ASSERT_TRUE(s.written(s.at(1), "key", "value"));
  s.machine(0).resume();
  ASSERT_TRUE(Script::leads(s.at(0)));
  bool has_ended = false;
  s.at(0).deliver([&](node::NodeCore& core, Instant now) {
    core.fence(now, now + 1s, node::Trust::kLeader, [&](const Status& status) {
      has_ended = true;
      EXPECT_FALSE(status.ok()) << "a stale read";
    });
  });
  EXPECT_TRUE(s.pass_until([&] { return has_ended; }));
}

TEST(Guards, AnUnguardedLeaderYieldsToAGuardedVoter) {
  Script s(1, mixed(kSteady));
  ASSERT_TRUE(start_first(s, 3) && make_leader(s, s.at(0)));
  s.isolate(s.at(0));
  ASSERT_TRUE(s.pass_until([&] { return Script::leads(s.at(1)) || Script::leads(s.at(2)); }));
  s.pass(2s);
  s.rejoin(s.at(0));
  ASSERT_TRUE(s.pass_until([&] { return Script::leads(s.at(0)) && may_read_locally(s.at(0)); }))
      << "the unguarded leader stays";
  expect_leader_to_stay(s);
}

TEST(Guards, AnUnguardedLeaderYieldsToItsPredecessorOnlyAfterTenMinutes) {
  Script s(1, mixed(kSteady));
  ASSERT_TRUE(start_first(s, 3) && make_leader(s, s.at(0)) && make_leader(s, s.at(1)));
  const Term term = Script::term(s.at(1));
  s.pass(Timeouts().handover_memory - 10s);
  EXPECT_EQ(Script::term(s.leader()), term) << "the leadership moves";
  EXPECT_TRUE(s.pass_until([&] { return Script::leads(s.at(0)); }));
  EXPECT_EQ(s.failure(), "");
}

void expect_unguarded_leader_to_stay(const Swarm& swarm) {
  Script s(1, swarm);
  s.lose(vote_requests_from(s.at(0)));  // so it is nobody's predecessor
  ASSERT_TRUE(start_first(s, 3));
  s.lose(nullptr);
  expect_leader_to_stay(s);
}

TEST(Guards, AnUnguardedLeaderStaysAmongUnguardedVoters) {
  expect_unguarded_leader_to_stay(mixed(kUnguarded));
}

TEST(Guards, AnUnguardedLeaderDoesNotYieldToADistantVoter) {
  Swarm swarm = mixed(kSteady);
  swarm.far = {0};
  swarm.distance = 10ms;
  expect_unguarded_leader_to_stay(swarm);
}

TEST(Guards, AnUnguardedLeaderDoesNotYieldToAVoterThatAvoidsLeading) {
  Swarm swarm = mixed(kSteady);
  swarm.avoid_leading = {0};
  expect_unguarded_leader_to_stay(swarm);
}

}  // namespace
}  // namespace ram::sim::guard_plays
