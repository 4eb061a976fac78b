// An outage counts towards TTLs only with --count-downtime.

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "sim/checkers/model.h"
#include "sim/plays/test_play.h"

namespace ram::sim::downtime_plays {
namespace {

using namespace std::chrono_literals;

constexpr size_t kNodes = 3;

class Downtime : public testing::Test {
 protected:
  // The keys "minute" and "hour" get these TTLs.
  void start(bool counts) {
    Swarm swarm = Script::durable(kNodes);
    swarm.count_downtime = counts;
    s_ = std::make_unique<Script>(1, swarm, "");
    const auto wall = static_cast<int64_t>(s_->at(0).clock().wall());
    for (size_t i = 0; i < kNodes; ++i) {
      s_->at(i).clock().shift_wall(wall - static_cast<int64_t>(s_->at(i).clock().wall()));
    }
    ASSERT_TRUE(s_->found());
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
  start(true);
  s_->pass(1s);
  for (size_t i = 0; i < kNodes; ++i) s_->isolate(s_->at(i));
  s_->pass(3s);
  restart_after(5min);
  for (size_t i = 0; i < kNodes; ++i) s_->rejoin(s_->at(i));
  expect_counted_before_reads(5min);
}

}  // namespace
}  // namespace ram::sim::downtime_plays
