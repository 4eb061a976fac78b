// The only member of a cluster keeps its owners through a pause, and a member of a larger cluster
// gives them up before another node removes their keys.

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>

#include "sim/plays/test_play.h"
#include "store/reading.h"
#include "value/transaction_codec.h"

namespace ram::sim::lone_owner_plays {
namespace {

using namespace std::chrono_literals;

// One founder and two joiners, with ordinary leases.
Swarm growing(bool has_disks = false) {
  Swarm swarm = Script::durable(1, 2);
  if (!has_disks) swarm.disks.clear();
  swarm.parameters.owner_timeout = 5s;
  return swarm;
}

bool has_lock(const Place& place) {
  const store::Reading reading(place.slot());
  const store::Table* const table = reading.table("locks");
  return table != nullptr && reading.find(*table, reading.store().key("lock")) != nullptr;
}

Owner take_lock(Script& s, Place& place) {
  Owner owner = place.owners().begin(nullptr);
  std::string edits;
  value::encode(edits, {.kind = value::OperationKind::kPut, .table = "locks", .key = "lock"});
  const Level level = value::encode(edits, {.kind = value::OperationKind::kOwn,
                                            .table = "locks",
                                            .key = "lock",
                                            .owner = owners::Owners::number_of(owner)});
  place.deliver([edits, level](node::NodeCore& core, Instant now) {
    core.submit(now, value::encode_transaction(0, {}, 2, edits, level), kNever,
                [](const Status&, const value::Reply*) {});
  });
  s.expect(s.pass_until([&] { return has_lock(place); }), "the lock was not taken");
  return owner;
}

// Whether a joiner leads, and has removed the founder's lock.
bool is_taken_over(Script& s) {
  const auto has_removed = [](const Place& place) {
    return Script::leads(place) && place.core().replica()->barrier_committed() && !has_lock(place);
  };
  return has_removed(s.at(1)) || has_removed(s.at(2));
}

constexpr const char* kTwoHolders = "the owner holds a lock that another node has removed";

void expect_lock_outlasts(const Swarm& swarm, void (Place::*pause)(Duration)) {
  Script s(1, swarm);
  ASSERT_TRUE(s.found(1));
  Place& lone = s.at(0);
  const Owner owner = take_lock(s, lone);
  (lone.*pause)(10min);
  s.pass(10min);
  EXPECT_TRUE(owner.holds()) << "a pause has ended the owner, before the node's next pass";
  s.pass(6s);
  ASSERT_TRUE(owner.holds() && has_lock(lone)) << "a pause has ended the owner";

  // The pause does not count later either.
  s.at(1).start();
  s.at(2).start();
  ASSERT_TRUE(s.pass_until([&] { return lone.core().replica()->committed().voters() == 3; }));
  s.pass(6s);
  EXPECT_TRUE(owner.holds() && has_lock(s.at(2))) << "the join has ended the owner";
  EXPECT_EQ(s.failure(), "");
}

TEST(LoneOwners, KeepTheirKeysThroughEachKindOfPause) {
  for (const bool has_disks : {false, true}) {
    Swarm swarm = growing(has_disks);
    expect_lock_outlasts(swarm, &Place::pause);
    expect_lock_outlasts(swarm, &Place::suspend);
    for (const ClockDevice device : {ClockDevice::kMarker, ClockDevice::kHostClock}) {
      swarm.clock_device = device;
      expect_lock_outlasts(swarm, &Place::freeze);
    }
  }
}

TEST(LoneOwners, AreToldFirstOnceTheClusterHasGrown) {
  Script s(1, growing());
  ASSERT_TRUE(s.found(1));
  Place& founder = s.at(0);
  const Owner owner = take_lock(s, founder);
  s.at(1).start();
  s.at(2).start();
  ASSERT_TRUE(s.pass_until([&] { return founder.core().replica()->committed().voters() == 3; }));
  s.pass(1s);
  ASSERT_TRUE(owner.holds());
  s.isolate(founder);
  ASSERT_TRUE(s.pass_until([&] { return is_taken_over(s); }));
  EXPECT_FALSE(owner.holds()) << kTwoHolders;
  EXPECT_TRUE(founder.owners().is_empty()) << "the owner was not told";
  EXPECT_EQ(s.failure(), "");
}

TEST(LoneOwners, KnowAfterAReadBarrierThatTheirClockHasMissedTheRemoval) {
  Swarm swarm = growing();
  swarm.unguarded = {2};
  Script s(1, swarm);
  ASSERT_TRUE(s.found(1));
  Place& guest = s.at(2);
  s.at(1).start();
  guest.start();
  s.pass(3s);
  const Owner owner = take_lock(s, guest);
  s.pass(100ms);
  guest.freeze(10min);
  s.isolate(guest);
  ASSERT_TRUE(s.pass_until([&] { return !has_lock(s.at(0)); }));
  guest.wake();
  ASSERT_TRUE(owner.holds()) << "its clock has counted the pause";
  ASSERT_FALSE(s.local_read(guest, "key").holds(guest.clock().now())) << kTwoHolders;
  bool has_ended = false;
  guest.deliver([&](node::NodeCore& core, Instant now) {
    core.fence(now, now + 5s, node::Trust::kLeader, [&](const Status& status) {
      has_ended = true;
      EXPECT_TRUE(status.ok()) << status.message();
      EXPECT_FALSE(owner.holds()) << kTwoHolders;
    });
  });
  s.rejoin(guest);
  EXPECT_TRUE(s.pass_until([&] { return has_ended; }));
  EXPECT_EQ(s.failure(), "");
}

TEST(LoneOwners, AreToldFirstAfterAPauseAtAnyStepOfTheFirstJoin) {
  int takeovers_during_join = 0;
  bool has_joined = false;
  // A step is a change of the founder's latest or committed configuration.
  for (int steps = 0; !has_joined; ++steps) {
    SCOPED_TRACE(steps);
    Script s(1, growing());
    ASSERT_TRUE(s.found(1));
    Place& founder = s.at(0);
    const Owner owner = take_lock(s, founder);
    s.at(1).start();
    s.at(2).start();
    const consensus::Replica& replica = *founder.core().replica();
    const auto members = [&] { return std::pair(replica.latest(), replica.committed()); };
    for (int step = 0; step < steps; ++step) {
      ASSERT_TRUE(s.pass_until([&, before = members()] { return members() != before; }));
    }
    has_joined = replica.committed().voters() == 3;
    s.pass(500us);  // the founder sends that step, and gets no answer yet
    founder.pause(10min);
    if (s.pass_until([&] { return is_taken_over(s); }, 8s)) {
      EXPECT_FALSE(owner.holds()) << kTwoHolders;
      takeovers_during_join += has_joined ? 0 : 1;
    }
    founder.wake();
    s.pass(3s);
    EXPECT_EQ(owner.holds(), has_lock(founder));
    EXPECT_EQ(s.failure(), "");
  }
  EXPECT_GT(takeovers_during_join, 0);
}

TEST(LoneOwners, StayLostIfTheLastOtherMemberGoesDuringAPause) {
  Script s(1, growing());
  ASSERT_TRUE(s.found(1));
  Place& founder = s.at(0);
  s.at(1).start();
  const consensus::Replica& replica = *founder.core().replica();
  ASSERT_TRUE(s.pass_until([&] { return replica.committed().servers.size() == 2; }));
  s.pass(1s);
  const Owner owner = take_lock(s, founder);
  s.at(1).crash();
  s.pass(2s);
  s.evict(founder, s.at(1));
  ASSERT_TRUE(s.pass_until([&] { return replica.latest().servers.size() == 1; }));
  founder.pause(10s);
  s.pass(9s);
  ASSERT_FALSE(owner.holds());
  s.pass(2s);
  ASSERT_EQ(replica.committed().servers.size(), 1U);
  EXPECT_FALSE(owner.holds()) << "the owner holds again";
  EXPECT_EQ(s.failure(), "");
}

}  // namespace
}  // namespace ram::sim::lone_owner_plays
