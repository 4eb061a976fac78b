// Crash notices end the wait for a dead member's lease, and for nobody else's.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "node/peer/member_description.h"
#include "sim/plays/test_play.h"
#include "store/reading.h"
#include "value/transaction_codec.h"

namespace ram::sim::crash_notices {
namespace {

using namespace std::chrono_literals;

// Its leases last three seconds, so a write that is faster has not waited for one.
Swarm watched(size_t founders = 3) {
  Swarm swarm = Script::swarm(founders);
  for (size_t i = 0; i < founders; ++i) swarm.watchdogs.insert(i);
  return swarm;
}

size_t hashes_at(const Place& place) {
  if (place.core().replica() == nullptr) return 0;
  const auto has_hash = [](const consensus::Server& server) {
    const auto described = node::decode_description(server.description);
    return described && !described->token_hash.empty();
  };
  const auto& members = place.core().replica()->committed().servers;
  return static_cast<size_t>(std::ranges::count_if(members, has_hash));
}

// Waits until all nodes have a lease, and know all hashes.
bool settle(Script& s, size_t nodes = 3) {
  for (size_t i = 0; i < nodes; ++i) {
    const Place& place = s.at(i);
    if (!s.pass_until([&] { return hashes_at(place) == nodes && Script::has_lease(place); })) {
      return false;
    }
  }
  return true;
}

Duration write_time(Script& s, Place& place) {
  const WorldTime start = s.now();
  s.expect(s.written(place, "key", "value"), "a write failed");
  return s.now() - start;
}

void notify(Place& place, const std::string& token) {
  place.deliver(
      [token](node::NodeCore& core, Instant now) { core.crash_notices().on_notice(now, token); });
}

// From now on only its notices leave the place, and nothing arrives there.
void revoke_and_isolate(Script& s, Place& place) {
  s.lose([number = place.number()](size_t from, size_t to, const node::Frame& frame) {
    const bool is_notice = std::holds_alternative<node::CrashNotice>(frame.message);
    return to == number || (from == number && !is_notice);
  });
  place.revoke();
}

// The longest pause at any survivor in microseconds, with default settings.
int64_t longest_pause_us(bool of_leader, Duration round_trip) {
  Swarm swarm = watched();
  swarm.lease_times.reset();
  swarm.calm.delay_min = swarm.calm.delay_max = round_trip / 2;
  Duration longest{};
  for (size_t seed = 0; seed < 8; ++seed) {
    Script s(seed, swarm);
    s.expect(s.found() && settle(s), "no cluster");
    s.pass(seed * 7ms);
    Place& victim = of_leader ? s.leader() : s.other(seed / 2 % 2, {&s.leader()});
    victim.crash();
    longest = std::max(longest, write_time(s, s.other(seed % 2, {&victim})));
    EXPECT_EQ(s.failure(), "");
  }
  return longest / 1us;
}

TEST(CrashNotices, AFollowersCrashMeetsItsTarget) {
  EXPECT_LE(longest_pause_us(/*of_leader=*/false, 1ms), 20'000);
  EXPECT_LE(longest_pause_us(/*of_leader=*/false, 20ms), 80'000);
}

TEST(CrashNotices, TheLeadersCrashMeetsItsTarget) {
  EXPECT_LE(longest_pause_us(/*of_leader=*/true, 1ms), 30'000);
  EXPECT_LE(longest_pause_us(/*of_leader=*/true, 20ms), 160'000);
}

TEST(CrashNotices, ACrashedFollowerIsNoSlowLink) {
  for (const Duration round_trip : {1ms, 120ms}) {
    Swarm swarm = watched();
    swarm.lease_times.reset();
    swarm.calm.delay_min = swarm.calm.delay_max = round_trip / 2;
    Script s(1, swarm);
    for (size_t i = 0; i < 3; ++i) s.at(i).start();
    s.pass(20s);
    Place& leader = s.leader();
    const auto advice = [&] { return leader.core().status(leader.clock().now()).waiting_for; };
    // Of two equally slow links, only one is named.
    const bool is_first_named = advice().find(s.other(0, {&leader}).name()) != std::string::npos;
    Place& victim = s.other(is_first_named ? 0 : 1, {&leader});
    const auto is_named = [&] {
      return advice().find(victim.name() + " takes") != std::string::npos;
    };
    ASSERT_EQ(is_named(), round_trip == 120ms) << advice();
    victim.crash();
    s.pass(1s);
    for (Duration passed{}; passed < 15s; passed += 100ms) {
      ASSERT_FALSE(is_named()) << advice();
      s.pass(100ms);
    }
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(CrashNotices, OneNoticeReachesAllAndALateHeartbeatChangesNothing) {
  for (size_t told = 0; told < 2; ++told) {
    Script s(1, watched());
    ASSERT_TRUE(s.found() && settle(s));
    Place& old = s.leader();
    Place& first = s.other(told, {&old});
    s.keep([&](size_t, size_t to, const node::Frame& frame) {
      return to == first.number() && raft_message<consensus::AppendEntries>(frame) != nullptr;
    });
    ASSERT_TRUE(s.pass_until([&] { return s.kept(); }));
    const std::string token = old.token();
    s.isolate(old);
    old.crash();
    notify(first, token);
    s.give();
    EXPECT_LT(write_time(s, first) / 1ms, 30);
    EXPECT_EQ(s.failure(), "");
  }
}

TEST(CrashNotices, ARestartedNodeReplacesItsPredecessorAtOnce) {
  Swarm swarm = watched();
  swarm.parameters.failover_after = 2s;
  swarm.lease_times.reset();
  Script s(1, swarm);
  ASSERT_TRUE(s.found() && settle(s));
  Place& leader = s.leader();
  Place& victim = s.other(0, {&leader});
  const NodeId old = victim.id();
  victim.crash();
  victim.start();
  EXPECT_TRUE(
      s.pass_until([&] { return leader.core().replica()->latest().find(old) == nullptr; }, 1s));
}

TEST(CrashNotices, EverySurvivorReportsTheNodeWithinAHeartbeat) {
  Script s(1, watched());
  ASSERT_TRUE(s.found() && settle(s));
  Place& old = s.leader();
  old.crash();
  s.pass(60ms);
  for (const Place* place : s.but(old)) {
    EXPECT_EQ(place->core().status(place->clock().now()).unreachable_voters.size(), 1U);
  }
}

TEST(CrashNotices, ACrashEndsTheNodesReservation) {
  Script s(1, watched());
  ASSERT_TRUE(s.found() && settle(s));
  Place& leader = s.leader();
  Place& holder = s.other(0, {&leader});
  holder.deliver([](node::NodeCore& core, Instant now) {
    core.reserve(now, {Nonce(1), 100ms, 0, now + 5s, [](const Status&) {}});
  });
  ASSERT_TRUE(s.pass_until([&] { return leader.core().grants().since() != kNever; }));
  holder.crash();
  EXPECT_LT(write_time(s, leader) / 1ms, 20);
}

TEST(CrashNotices, ABrokenConnectionOrAWrongTokenIsNoNotice) {
  const Play play = [](Script& s) {
    if (!s.found() || !settle(s)) return false;
    Place& leader = s.leader();
    Place& holder = s.other(0, {&leader});
    s.isolate(holder);
    notify(leader, std::string(32, 'x'));
    leader.deliver([&](node::NodeCore& core, Instant now) { core.link_up(now, holder.address()); });
    return s.written(leader, "key", "value");
  };
  expect_well(play, watched());
}

TEST(CrashNotices, ARevokedFollowerThatStillRunsClaimsNothing) {
  const Play play = [](Script& s) {
    if (!s.found() || !settle(s)) return false;
    revoke_and_isolate(s, s.other(0, {&s.leader()}));
    const bool is_fast = write_time(s, s.leader()) < 20ms;
    s.pass(200ms);
    return is_fast;
  };
  expect_well(play, watched());
}

TEST(CrashNotices, ARevokedLeaderThatStillRunsAnswersNoReadBarrier) {
  const Play play = [](Script& s) {
    if (!s.found() || !settle(s)) return false;
    Place& old = s.leader();
    revoke_and_isolate(s, old);
    if (!s.written(s.other(0, {&old}), "key", "value") || !Script::leads(old)) return false;
    old.deliver([&s](node::NodeCore& core, Instant now) {
      core.fence(now, now + 50ms, node::Trust::kLeader,
                 [&s](const Status& status) { s.expect(!status.ok(), "a stale read"); });
    });
    s.pass(100ms);
    return true;
  };
  expect_well(play, watched());
}

TEST(CrashNotices, ANewLeaderWaitsForTheLeasesThatTheDeadOneGranted) {
  const Play play = [](Script& s) {
    if (!s.found() || !settle(s, 5)) return false;
    Place& old = s.leader();
    s.isolate(s.other(3, {&old}));
    old.crash();
    return s.written(s.other(0, {&old}), "key", "value");
  };
  expect_well(play, watched(5));
}

TEST(CrashNotices, ALateNoticeDoesNotApplyToTheNextIncarnation) {
  const Play play = [](Script& s) {
    if (!s.found() || !settle(s)) return false;
    Place& leader = s.leader();
    Place& holder = s.other(0, {&leader});
    const std::string token = holder.token();
    holder.crash();
    holder.start();
    if (!settle(s)) return false;
    s.isolate(holder);
    notify(leader, token);
    return s.written(leader, "key", "value");
  };
  expect_well(play, watched());
}

bool has_lock(const Place& place) {
  const store::Reading reading(place.slot());
  const store::Table* const table = reading.table("locks");
  return table != nullptr && reading.find(*table, reading.store().key("lock")) != nullptr;
}

TEST(CrashNotices, ALockIsNotFreedWhileItsOwnerCountsOnIt) {
  const Play play = [](Script& s) {
    if (!s.found() || !settle(s)) return false;
    Place& leader = s.leader();
    Place& holder = s.other(0, {&leader});
    const std::optional<Owner> owner = holder.owners().begin(nullptr);
    const uint64_t number = owners::Owners::number_of(*owner);
    std::string edits;
    value::encode(edits, {.kind = value::OperationKind::kPut, .table = "locks", .key = "lock"});
    const Level level = value::encode(
        edits,
        {.kind = value::OperationKind::kOwn, .table = "locks", .key = "lock", .owner = number});
    holder.deliver([&](node::NodeCore& core, Instant now) {
      core.submit(now, value::encode_transaction(0, {}, 2, edits, level), now + 1s,
                  [](const Status&, const value::Reply*) {});
    });
    s.pass(2s);
    if (!has_lock(leader)) return false;
    revoke_and_isolate(s, holder);
    if (!s.pass_until([&] { return !has_lock(leader); })) return false;
    s.expect(!holder.owners().has(number), "a lock can have two holders");
    return true;
  };
  Swarm swarm = watched();
  swarm.parameters.owner_timeout = 1500ms;
  expect_well(play, swarm);
}

}  // namespace
}  // namespace ram::sim::crash_notices
