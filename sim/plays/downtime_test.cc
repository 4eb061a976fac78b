// The time for which all nodes were down counts towards TTLs only with --count-downtime. Such an
// outage also loses the time since the leader's last stamp. measured_outages_test.cc has the
// others.

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "machine/record.h"
#include "sim/checkers/model.h"
#include "sim/plays/test_play.h"

namespace ram::sim::downtime_plays {
namespace {

using namespace std::chrono_literals;

constexpr size_t kNodes = 3;

// Whether the frame's first entry was stamped after the first minute of cluster time.
bool has_late_stamp(const node::Frame& frame) {
  if (!has_entries(frame)) return false;
  const consensus::LogEntry& entry = raft_message<consensus::AppendEntries>(frame)->entries[0];
  return entry.kind == consensus::EntryKind::kRecord &&
         machine::RecordReader(entry.payload.view()).header().elapsed > ElapsedMs(1min / 1ms);
}

class Downtime : public testing::Test {
 protected:
  // The keys "minute" and "hour" get these TTLs.
  void start(bool counts) {
    Swarm swarm = Script::durable(kNodes);
    swarm.count_downtime = counts;
    for (node::CoreLimits& limits : swarm.limits) limits.message_entries = 1;
    s_ = std::make_unique<Script>(1, swarm);
    const auto wall = static_cast<int64_t>(s_->at(0).clock().wall());
    for (size_t i = 0; i < kNodes; ++i) {
      s_->at(i).clock().shift_wall(wall - static_cast<int64_t>(s_->at(i).clock().wall()));
    }
    ASSERT_TRUE(s_->found());
    put_keys();
  }
  void put_keys() {
    Transaction puts;
    for (const bool is_long : {false, true}) {
      puts.edits.push_back({.kind = value::OperationKind::kPutUntil,
                            .key = {"script", is_long ? "hour" : "minute"},
                            .value = "value",
                            .delta = (is_long ? 60min : 1min) / 1ms});
    }
    s_->leader().deliver([puts](node::NodeCore& core, Instant now) {
      core.submit(now, encode(puts), kNever, [](const Status&, const value::Reply*) {});
    });
    ASSERT_TRUE(s_->pass_until([&] { return has("hour"); }));
  }
  void TearDown() override { EXPECT_EQ(s_->failure(), ""); }

  void restart_after(Duration outage) {
    for (size_t i = 0; i < kNodes; ++i) s_->at(i).clock().shift_wall(outage / 1ms);
    s_->start_all();
  }
  void power_off_for(Duration outage) {
    s_->lose_power();
    restart_after(outage);
    ASSERT_TRUE(s_->settle());
    s_->pass(500ms);
  }
  void partition_for(Duration outage) {
    s_->pass(1s);
    for (size_t i = 0; i < kNodes; ++i) s_->isolate(s_->at(i));
    s_->pass(outage);
    for (size_t i = 0; i < kNodes; ++i) s_->rejoin(s_->at(i));
  }
  // Each node has counted `outage` by the time that it gets a lease.
  void expect_counted_before_reads(Duration outage) {
    EXPECT_TRUE(s_->pass_until([&] {
      size_t serving = 0;
      for (size_t i = 0; i < kNodes; ++i) {
        if (!Script::has_lease(s_->at(i))) continue;
        ++serving;
        s_->expect(s_->at(i).slot().time_now() >= ElapsedMs(outage / 1ms), "reads are too early");
      }
      return serving == kNodes;
    }));
  }
  bool has(const std::string& key) { return Script::value(s_->leader(), key).has_value(); }

  std::unique_ptr<Script> s_;
};

TEST_F(Downtime, ExtendsTtlsByDefault) {
  start(false);
  power_off_for(24h);
  EXPECT_TRUE(has("minute"));
}

TEST_F(Downtime, CountsEachOutageOnce) {
  start(true);
  power_off_for(40min);
  EXPECT_FALSE(has("minute"));
  power_off_for(19min);
  EXPECT_TRUE(has("hour"));
  power_off_for(1min);
  EXPECT_FALSE(has("hour"));
}

TEST_F(Downtime, AClockThatWasOnceAheadIsForgotten) {
  start(true);
  power_off_for(24h);
  ASSERT_TRUE(s_->written(s_->leader(), "key", "value"));
  power_off_for(-24h);
  put_keys();
  for (size_t i = 0; i < kNodes; ++i) ASSERT_TRUE(s_->saved(s_->at(i)));
  power_off_for(40min);
  EXPECT_FALSE(has("minute"));
  EXPECT_TRUE(has("hour"));
}

TEST_F(Downtime, AClockThatGoesBackAndReturnsCountsNothing) {
  start(true);
  power_off_for(-24h);
  ASSERT_TRUE(s_->written(s_->leader(), "key", "value"));
  power_off_for(24h);
  EXPECT_TRUE(has("minute"));
}

TEST_F(Downtime, IsCountedBeforeARestartedNodeServes) {
  start(true);
  s_->lose_power();
  restart_after(5min);
  expect_counted_before_reads(5min);
}

TEST_F(Downtime, IsCountedBeforeANodeServesThatKeptRunning) {
  start(false);
  partition_for(61s);
  expect_counted_before_reads(61s);
}

TEST_F(Downtime, ANodeThatMissesTheLeadersTimeServesNothing) {
  start(false);
  partition_for(61s);
  // The followers get the new leader's first entry, but neither its stamp nor its time.
  s_->lose([](size_t, size_t, const node::Frame& frame) {
    return std::holds_alternative<node::ClusterTime>(frame.message) || has_late_stamp(frame);
  });
  ASSERT_TRUE(s_->pass_until([&] {
    return Script::has_lease(s_->at(0)) || Script::has_lease(s_->at(1)) ||
           Script::has_lease(s_->at(2));
  }));
  Place& follower = s_->other(0, {&s_->leader()});
  s_->pass(20ms);
  const auto read = Script::read_barrier(follower);
  const auto write = s_->write(follower, "minute", "renewed");
  s_->pass(50ms);
  ASSERT_LT(follower.slot().time_now(), ElapsedMs(1min / 1ms));
  ASSERT_GE(follower.core().applied(), s_->leader().core().replica()->barrier());
  EXPECT_FALSE(Script::has_lease(follower));
  EXPECT_FALSE(read->has_value());
  EXPECT_FALSE(write->value_or(Status()).ok());

  s_->lose(nullptr);
  expect_counted_before_reads(61s);
  EXPECT_TRUE(s_->pass_until([&] { return *read && (*read)->ok(); }));
}

TEST_F(Downtime, AFailoverToAClockThatIsAheadCountsNothing) {
  start(true);
  Place& leader = s_->leader();
  for (size_t i = 0; i < 2; ++i) {
    Place& follower = s_->other(i, {&leader});
    follower.crash();
    follower.clock().shift_wall(2h / 1ms);
    follower.start();
    ASSERT_TRUE(s_->settle());
  }
  leader.crash();
  s_->pass(2s);
  EXPECT_TRUE(has("minute")) << "a live key has expired";
}

TEST_F(Downtime, AnOrdinaryFailoverRefusesNoWrite) {
  start(false);
  s_->pass(15s);
  Place& follower = s_->other(0, {&s_->leader()});
  const Term term = Script::term(follower);
  s_->leader().crash();
  ASSERT_TRUE(s_->pass_until([&] { return Script::term(follower) > term; }));
  EXPECT_TRUE(s_->written(follower, "key", "value"));
}

// The leader continues in its term if it is alone, and often if all nodes stop together.
//
// Returns the seconds of cluster time that are counted for `halt`.
double seconds_counted(size_t nodes, bool counts, void (Place::*halt)(Duration), Duration span,
                       Duration wall_step = {}) {
  Swarm swarm = Script::durable(nodes);
  swarm.count_downtime = counts;
  Script s(1, swarm);
  const auto wall = static_cast<int64_t>(s.at(0).clock().wall());
  for (size_t i = 0; i < nodes; ++i) {
    s.at(i).clock().shift_wall(wall - static_cast<int64_t>(s.at(i).clock().wall()));
  }
  EXPECT_TRUE(s.found());
  const Transaction put{.edits = {{.kind = value::OperationKind::kPutUntil,
                                   .key = {"script", "key"},
                                   .value = "value",
                                   .delta = 24h / 1ms}}};
  s.leader().deliver([put](node::NodeCore& core, Instant now) {
    core.submit(now, encode(put), kNever, [](const Status&, const value::Reply*) {});
  });
  s.pass(1s);
  const auto before = static_cast<int64_t>(s.leader().slot().time());
  for (size_t i = 0; i < nodes; ++i) {
    s.at(i).clock().shift_wall(wall_step / 1ms);
    if (halt != nullptr) (s.at(i).*halt)(span);
  }
  s.pass(span + 2s);
  // A successor must not count it again.
  if (nodes > 1 && halt != nullptr) s.leader().crash();
  s.pass(2s);
  EXPECT_EQ(s.failure(), "");
  return static_cast<double>(static_cast<int64_t>(s.leader().slot().time()) - before) / 1000 - 4;
}

TEST(Freeze, IsCountedOnce) {
  for (const size_t nodes : {size_t{1}, kNodes}) {
    for (const bool counts : {false, true}) {
      EXPECT_NEAR(seconds_counted(nodes, counts, &Place::pause, 15s), 15, 0.2) << nodes;
    }
    EXPECT_NEAR(seconds_counted(nodes, true, &Place::suspend, 10min), 600, 0.2)
        << "it is not counted once";
  }
}

TEST(Freeze, ASuspendIsNotCountedIfItIsShortOrWithoutTheOption) {
  for (const size_t nodes : {size_t{1}, kNodes}) {
    EXPECT_NEAR(seconds_counted(nodes, true, &Place::suspend, 6s), 0, 0.2) << nodes;
    EXPECT_NEAR(seconds_counted(nodes, false, &Place::suspend, 15s), 0, 0.2)
        << "it counts without the option";
  }
}

TEST(Freeze, AStepOfTheWallClockIsNone) {
  for (const size_t nodes : {size_t{1}, kNodes}) {
    EXPECT_NEAR(seconds_counted(nodes, true, nullptr, 0s, 1h), 0, 2) << nodes;
  }
}

// An idle durable cluster with one key that has a TTL.
class IdleCluster {
 public:
  IdleCluster(size_t nodes, Duration ttl, bool counts_downtime = false) : nodes_(nodes) {
    Swarm swarm = Script::durable(nodes);
    swarm.count_downtime = counts_downtime;
    s_ = std::make_unique<Script>(1, swarm);
    EXPECT_TRUE(s_->found());
    const Transaction put{.edits = {{.kind = value::OperationKind::kPutUntil,
                                     .key = {"script", "key"},
                                     .value = "value",
                                     .delta = ttl / 1ms}}};
    s_->leader().deliver([put](node::NodeCore& core, Instant now) {
      core.submit(now, encode(put), kNever, [](const Status&, const value::Reply*) {});
    });
    s_->pass(1s);
  }
  IdleCluster(const IdleCluster&) = delete;
  ~IdleCluster() { EXPECT_EQ(s_->failure(), ""); }

  Script& script() { return *s_; }
  ElapsedMs stamp() { return s_->leader().core().node().machine().elapsed(); }

  // Waits for the next stamp, and returns the milliseconds since the previous one.
  double next_interval_ms() {
    const ElapsedMs before = stamp();
    EXPECT_TRUE(s_->pass_until([&] { return stamp() != before; }, 70s)) << "no stamp follows";
    return static_cast<double>(static_cast<int64_t>(stamp()) - static_cast<int64_t>(before));
  }

  // Runs `end`, restarts the nodes, and returns the milliseconds of cluster time that were lost.
  template <class End>
  int64_t ms_lost_by(End end) {
    const auto before = static_cast<int64_t>(s_->leader().slot().time());
    end();
    s_->start_all();
    EXPECT_TRUE(s_->settle());
    return before - static_cast<int64_t>(s_->leader().slot().time());
  }

  void stop_all(bool is_at_once) {
    Place& leader = s_->leader();
    const auto stop = [&](Place& place) {
      place.stop();
      if (!is_at_once) s_->pass_until([&] { return !place.lives(); });
    };
    for (size_t i = 0; i + 1 < nodes_; ++i) stop(s_->other(i, {&leader}));
    stop(leader);
    for (size_t i = 0; i < nodes_; ++i) {
      EXPECT_TRUE(s_->pass_until([&] { return !s_->at(i).lives(); }, 2s)) << "the stop is slow";
    }
  }

 private:
  const size_t nodes_;
  std::unique_ptr<Script> s_;
};

TEST(TimeStamps, FollowTheNearestDeadline) {
  EXPECT_NEAR(IdleCluster(kNodes, 1min).next_interval_ms(), 2'000, 200);
  EXPECT_NEAR(IdleCluster(kNodes, 1'010s).next_interval_ms(), 10'000, 200) << "a wrong interval";
  EXPECT_NEAR(IdleCluster(kNodes, 24h).next_interval_ms(), 60'000, 200);
  EXPECT_NEAR(IdleCluster(kNodes, 24h, /*counts_downtime=*/true).next_interval_ms(), 2'000, 200);
}

TEST(TimeStamps, ACrashOfAllNodesLosesAtMostAMinute) {
  IdleCluster cluster(kNodes, 24h);
  cluster.script().pass(115s);
  EXPECT_LE(cluster.ms_lost_by([&] { cluster.script().lose_power(); }), 60'000);
}

TEST(TimeStamps, AFailoverLosesAtMostTwoSeconds) {
  IdleCluster cluster(kNodes, 24h);
  Script& s = cluster.script();
  s.pass(30s);
  const auto fail_over = [&] {
    s.leader().crash();
    s.pass(1s);
  };
  EXPECT_LE(cluster.ms_lost_by(fail_over), 2'000);
}

TEST(TimeStamps, ACleanStopLosesAtMostTwoSeconds) {
  for (const size_t nodes : {size_t{1}, kNodes}) {
    for (const bool is_at_once : {true, false}) {
      IdleCluster cluster(nodes, 24h);
      cluster.script().pass(30s);
      EXPECT_LE(cluster.ms_lost_by([&] { cluster.stop_all(is_at_once); }), 2'000)
          << "a clean stop extends TTLs: " << nodes << " nodes, at once: " << is_at_once;
    }
  }
}

}  // namespace
}  // namespace ram::sim::downtime_plays
