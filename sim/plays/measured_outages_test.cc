// TTLs count each outage that a running node has measured, and no key expires early, whatever the
// clocks do (node/expiry/cluster_clock.h).

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <variant>

#include "base/random.h"
#include "sim/checkers/model.h"
#include "sim/plays/test_play.h"

namespace ram::sim::measured_outages {
namespace {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

constexpr size_t kNodes = 3;
// The delay of the leader's time, and of a removal.
constexpr Duration kLateMax = 100ms;

// Writes keys with TTLs, and compares their lives with the simulator's true time.
class Outages : public Script {
 public:
  explicit Outages(uint64_t seed, bool has_disks = false, bool counts_downtime = false)
      : Script(seed, swarm_with(has_disks, counts_downtime)), has_disks_(has_disks), random_(seed) {
    expect(found() && settle(), "no cluster");
    put(leader(), 24h);  // so the leader always announces its time
    run(100ms);
  }

  void put(Place& place, Duration ttl) {
    const Key& key = keys_.emplace_back(Key{"k" + std::to_string(++count_), ttl, now() + ttl});
    const Transaction write{.edits = {{.kind = value::OperationKind::kPutUntil,
                                       .key = {"script", key.name},
                                       .value = "value",
                                       .delta = ttl / 1ms}}};
    place.deliver([write](node::NodeCore& core, Instant at) {
      core.submit(at, encode(write), at + 1s, [](const Status&, const value::Reply*) {});
    });
  }

  // Fails the play if a key expires early. With `writes`, clients go on writing.
  void run(Duration span, bool writes = false) {
    for (const WorldTime end = now() + span; now() < end && failure().empty(); pass(5ms)) {
      if (Place& place = any(); writes && random_.one_in(10) && place.lives()) {
        put(place, milliseconds(random_.between(100, 6'000)));
      }
      for (size_t i = 0; i < kNodes; ++i) look_at(at(i));
    }
  }

  // No clock has to count `span`, so the keys so far may be that much late.
  void excuse(Duration span) {
    for (Key& key : keys_) key.excused += span;
  }

  // Waits until the running nodes serve, and fails the play if a key is overdue then.
  void expect_none_late() {
    run(1s);
    for (int i = 0; i < 100 && !serves(); ++i) run(100ms);
    expect(serves(), "the cluster does not come back");
    run(kLateMax);
    for (const Key& key : keys_) {
      expect(!key.seen_at || now() < key.latest + key.excused + kLateMax,
             key.name + " expires late, by more than " +
                 std::to_string((now() - key.latest - key.excused) / 1ms) + " ms");
    }
  }

  void disturb_clocks() {
    const uint64_t drift_ppm = 1'000 * uint64_t{durable().parameters.clock_drift_permille};
    for (size_t i = 0; i < kNodes; ++i) {
      at(i).clock().set_drift_ppm(static_cast<int64_t>(random_.below(drift_ppm + 1)));
      at(i).clock().shift_wall(static_cast<int64_t>(random_.below(20'000'001)) - 10'000'000);
    }
  }

  void draw_outage() {
    const milliseconds span(random_.between(300, 4'000));
    Place& first = leader();
    Place& second = other(0, {&first});
    Place& third = other(1, {&first});
    const uint64_t kind = random_.below(8);
    const bool stops_clocks = kind >= 5;
    switch (kind) {
      case 0:
        for (size_t i = 0; i < kNodes; ++i) isolate(at(i));
        break;
      case 1:
        first.pause(span);
        [[fallthrough]];
      case 2:
        second.pause(span);
        third.pause(span);
        break;
      case 3:  // the third node is left alone
        first.crash();
        isolate(second);
        break;
      case 4:
        second.crash();
        has_disks_ ? third.crash() : isolate(third);
        break;
      case 5:
        for (size_t i = 0; i < kNodes; ++i) at(i).freeze(span);
        break;
      case 6:
        first.freeze(span);
        isolate(second);
        break;
      default:
        any().suspend(span);
    }
    run(span, /*writes=*/true);
    if (stops_clocks) excuse(span);
    for (size_t i = 0; i < kNodes; ++i) rejoin(at(i));
    start_all();
  }

 private:
  struct Key {
    std::string name;
    Duration ttl;
    WorldTime earliest;  // its TTL has begun after the call
    WorldTime latest{};  // and before the key was first seen
    Duration excused{};
    std::optional<LogIndex> seen_at = std::nullopt;
  };

  static Swarm swarm_with(bool has_disks, bool counts_downtime) {
    Swarm swarm = durable(kNodes);
    if (!has_disks) swarm.disks.clear();
    swarm.count_downtime = counts_downtime;
    swarm.clock_device = ClockDevice::kMarker;  // so a freeze stops the machine's clocks
    return swarm;
  }

  Place& any() { return at(random_.below(kNodes)); }

  bool serves() {
    for (size_t i = 0; i < kNodes; ++i) {
      if (at(i).lives() && at(i).status().state != NodeState::kOk) return false;
    }
    return leads(at(0)) || leads(at(1)) || leads(at(2));
  }

  void look_at(const Place& place) {
    if (!place.lives() || !place.has_machine()) return;
    keys_.remove_if([&](Key& key) {
      const bool is_there = value(place, key.name).has_value();
      if (is_there && !key.seen_at) {
        key.seen_at = place.core().applied();
        key.latest = now() + key.ttl;
      }
      if (!key.seen_at) return now() > key.earliest + 10s;  // its write has failed
      if (is_there || place.core().applied() < *key.seen_at) return false;
      // Cluster time counts whole milliseconds.
      expect(now() >= key.earliest - 1ms, key.name + " has expired early, by " +
                                              std::to_string((key.earliest - now()) / 1ms) + " ms");
      return true;
    });
  }

  const bool has_disks_;
  Random random_;
  std::list<Key> keys_;
  uint64_t count_ = 0;
};

TEST(MeasuredOutages, NoKeyExpiresEarlyOrLate) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    Outages s(seed, /*has_disks=*/seed % 3 != 0, /*counts_downtime=*/seed % 3 == 1);
    for (int i = 0; i < 6 && s.failure().empty(); ++i) {
      s.disturb_clocks();
      s.run(500ms, /*writes=*/true);
      s.draw_outage();
      s.expect_none_late();
      s.expect(s.settle(), "a node does not come back");
    }
    EXPECT_EQ(s.failure(), "") << "seed " << seed;
  }
}

// The last time that the followers were told is from before the pause.
TEST(MeasuredOutages, ATtlThatBeginsAfterTheLeadersClockHasStoppedIsNotShortened) {
  Outages s(1);
  Place& leader = s.leader();
  s.lose([](size_t, size_t, const node::Frame& frame) {
    return std::holds_alternative<node::ClusterTime>(frame.message) ||
           raft_message<consensus::RequestVote>(frame) != nullptr;
  });
  leader.freeze(3s);
  s.run(3s);
  s.put(leader, 2s);
  s.run(20ms);
  ASSERT_TRUE(Script::value(leader, "k2"));
  leader.crash();
  s.lose(nullptr);
  s.expect_none_late();
  EXPECT_EQ(s.failure(), "");
}

// The followers read the last records only when they resume, and one of them is elected.
TEST(MeasuredOutages, ALeaderWithoutAQuorumMeasuresForFrozenFollowers) {
  Outages s(1);
  Place& leader = s.leader();
  s.put(leader, 4s);
  s.run(100ms);
  s.lose(vote_requests_from(leader));
  for (size_t i = 0; i < 2; ++i) s.other(i, {&leader}).pause(5s);
  s.put(leader, 1h);
  s.run(5s);
  s.expect_none_late();
  EXPECT_EQ(s.failure(), "");
}

TEST(MeasuredOutages, ARecoveryCountsTheTimeWithoutAQuorum) {
  for (const bool is_at_leader : {true, false}) {
    Outages s(1);
    Place& survivor = is_at_leader ? s.leader() : s.other(0, {&s.leader()});
    s.put(survivor, 4s);
    s.put(survivor, 9s);
    s.run(100ms);
    for (size_t i = 0; i < 2; ++i) s.other(i, {&survivor}).crash();
    s.run(5s);
    const auto recovered = s.recover(survivor, /*others_are_dead=*/true);
    ASSERT_TRUE(s.pass_until([&] { return recovered->has_value(); }));
    s.expect_none_late();
    EXPECT_EQ(s.failure(), "");
  }
}

}  // namespace
}  // namespace ram::sim::measured_outages
