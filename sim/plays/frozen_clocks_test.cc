// Virtual machines whose clocks stand still in a pause, with a device that shows the pause
// (docs/internals/read-leases.md, section 7).
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "sim/plays/test_play.h"

namespace ram::sim::frozen_clocks {
namespace {

using namespace std::chrono_literals;

void expect_well_with_each_device(Play play, Swarm swarm = Script::swarm()) {
  for (const ClockDevice device : {ClockDevice::kMarker, ClockDevice::kHostClock}) {
    swarm.clock_device = device;
    expect_well(play, swarm);
  }
}

// The loop has not looked at the device yet, and the node's own clock says that its lease holds.
bool has_outdated_lease(const Place& place) {
  return place.gate().lease_end() > place.clock().now();
}

// Freezes the leader until a successor has acknowledged a write. It stays frozen and cut off.
bool depose(Script& s, Place& old, const std::vector<const Place*>& spared = {}) {
  old.freeze(1h);
  s.isolate(old, spared);
  std::vector<const Place*> absent = spared;
  absent.push_back(&old);
  Place& one = s.other(0, absent);
  Place& other = s.other(1, absent);
  return s.pass_until([&] { return Script::leads(one) || Script::leads(other); }) &&
         s.written(one, "key", "new");
}

bool follower_reads_after_a_pause(Script& s) {
  if (!s.found()) return false;
  Place& leader = s.leader();
  Place& frozen = s.other(0, {&leader});
  frozen.freeze(1h);
  s.isolate(frozen);
  if (!s.written(leader, "key", "new")) return false;
  frozen.wake();
  if (!has_outdated_lease(frozen)) return false;
  const auto reads_locally = [&] {
    return s.local_read(frozen, "key").holds(frozen.clock().now());
  };
  s.expect(!reads_locally(), "a stale read");
  s.pass(200ms);
  s.expect(!reads_locally(), "a stale read after the loop has seen the pause");
  s.rejoin(frozen);
  s.expect(s.pass_until(reads_locally), "it gets no new lease");
  s.pass(1s);
  s.expect(leader.status().clock_stalls == 1, "the leader does not count the pause once");
  return true;
}

TEST(FrozenClocks, AFollowerDoesNotUseItsOldLease) {
  expect_well_with_each_device(follower_reads_after_a_pause);
}

// Unlike a quorum barrier, the leader may answer this one from its own lease.
std::shared_ptr<std::optional<Status>> barrier_under_lease(Place& place) {
  auto ended = std::make_shared<std::optional<Status>>();
  place.deliver([ended](node::NodeCore& core, Instant now) {
    core.fence(now, now + 5s, node::Trust::kLeader,
               [ended](const Status& status) { *ended = status; });
  });
  return ended;
}

bool deposed_leader_is_asked(Script& s) {
  if (!s.found()) return false;
  Place& old = s.leader();
  if (!depose(s, old)) return false;
  Place& next = Script::leads(s.other(0, {&old})) ? s.other(0, {&old}) : s.other(1, {&old});
  old.wake();
  if (!has_outdated_lease(old)) return false;
  for (int i = 0; i < 2; ++i) {  // before and after the loop has seen the pause
    const auto barrier = barrier_under_lease(old);
    s.pass(100ms);
    s.expect(!barrier->has_value() || !(*barrier)->ok(), "a stale read");
  }
  s.rejoin(old);
  s.expect(s.pass_until([&] { return next.status().clock_stalls == 1; }),
           "the successor does not count the pause");
  return true;
}

TEST(FrozenClocks, ADeposedLeaderAnswersNoReadBarrier) {
  expect_well_with_each_device(deposed_leader_is_asked);
}

// The standby is never paused, and reaches only the old leader.
bool standby_asks_a_deposed_leader(Script& s) {
  if (!s.found()) return false;
  Place& old = s.leader();
  Place& standby = s.at(3);
  s.keep([&](size_t, size_t to, const node::Frame& frame) {
    const auto* ping = std::get_if<node::Ping>(&frame.message);
    return to == standby.number() && ((ping != nullptr && ping->answer) ||
                                      raft_message<consensus::AppendEntries>(frame) != nullptr);
  });
  if (!s.pass_until([&] { return s.kept(); })) return false;
  s.isolate(standby, {&old});
  if (!depose(s, old, {&standby})) return false;
  const Instant last_echo = old.core().node().leases().leader().echo(standby.member());
  old.wake();
  s.give();  // the standby's answer has a fresh time
  s.pass(2500us);
  if (old.core().node().leases().leader().echo(standby.member()) <= last_echo) return false;
  s.write(old, "other", "carries a grant");
  if (!has_outdated_lease(old)) return false;
  s.pass(200ms);
  s.expect(!Script::has_lease(standby), "the standby has a lease");
  return true;
}

TEST(FrozenClocks, ADeposedLeaderGrantsNoLease) {
  Swarm swarm = Script::swarm(3, 1);
  swarm.non_voting = {3};
  swarm.parameters.voters_max = 3;
  expect_well_with_each_device(standby_asks_a_deposed_leader, swarm);
}

Swarm with_markers() {
  Swarm swarm = Script::swarm();
  swarm.clock_device = ClockDevice::kMarker;
  return swarm;
}

bool devices_flap_beside_a_dead_member(Script& s) {
  if (!s.found()) return false;
  Place& leader = s.leader();
  s.other(0, {&leader}).crash();
  const auto write = s.write(leader, "key", "value");
  WorldTime next_flap = s.now();
  const auto flap_until_written = [&] {
    if (s.now() < next_flap) return write->has_value();
    next_flap += 200ms;  // so seldom that the devices still count as reliable
    for (size_t place = 0; place < 3; ++place) s.at(place).clock_device().change_marker();
    return write->has_value();
  };
  s.expect(s.pass_until(flap_until_written, 4s) && (*write)->ok(),
           "a write waits for a dead member beyond its lease");
  return true;
}

TEST(FrozenClocks, FlappingDevicesDoNotExtendTheLeaseOfADeadMember) {
  expect_well(devices_flap_beside_a_dead_member, with_markers());
}

bool device_of_the_leader_flaps(Script& s) {
  if (!s.found()) return false;
  Place& old = s.leader();
  const auto flap_until_replaced = [&] {
    old.clock_device().change_marker();
    return !Script::leads(old) && Script::has_lease(s.other(0, {&old})) &&
           Script::has_lease(s.other(1, {&old}));
  };
  s.expect(s.pass_until(flap_until_replaced, 5s), "it does not hand over");
  s.expect(old.status().lease_reason == NoLease::kClock, "its status does not name the clock");
  s.expect(!s.pass_until([&] { return Script::has_lease(old); }, 50s), "it recovers too soon");
  s.expect(s.pass_until([&] { return Script::has_lease(old); }, 15s), "it does not recover");
  return true;
}

TEST(FrozenClocks, ALeaderWithAFlappingDeviceHandsOver) {
  expect_well(device_of_the_leader_flaps, with_markers());
}

}  // namespace
}  // namespace ram::sim::frozen_clocks
