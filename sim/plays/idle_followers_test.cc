// When a follower without clients learns the stable index (node/outbox.h).
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <variant>

#include "node/outbox.h"
#include "sim/plays/test_play.h"

namespace ram::sim {
namespace {

using namespace std::chrono_literals;

constexpr size_t kCountedWrites = 20;

Swarm with_idle_followers(Swarm swarm = Script::swarm()) {
  for (node::CoreLimits& limits : swarm.limits) limits.idle_after = 1min;
  return swarm;
}

// Whether `follower` shows the last of a few writes long before the next heartbeat.
bool learns_promptly(Script& s, Place& leader, const Place& follower) {
  for (int i = 0; i < 3; ++i) {
    s.expect(s.written(leader, "key", std::to_string(i)), "a write fails");
  }
  return s.pass_until([&] { return follower.core().applied() == leader.core().applied(); }, 8ms);
}

bool follower_falls_idle_and_is_used(Script& s) {
  if (!s.found()) return false;
  s.pass(1s);
  Place& leader = s.leader();
  Place& follower = s.other(0, {&leader});
  s.expect(!learns_promptly(s, leader, follower), "an idle follower gets a lone stable index");
  const auto has_all = [&] { return follower.core().applied() == leader.core().applied(); };
  s.expect(s.pass_until(has_all, 60ms), "an idle follower never learns the last index");

  follower.note_use();
  s.pass(5ms);
  s.expect(learns_promptly(s, leader, follower), "a follower in use stays idle");
  s.pass(2 * node::Outbox::kDemandLifetime);
  s.expect(learns_promptly(s, leader, follower), "a follower falls idle too soon");
  return true;
}

TEST(IdleFollowers, LearnTheIndexLateUntilAClientComes) {
  expect_well(follower_falls_idle_and_is_used, with_idle_followers());
}

bool end_of_idleness_is_lost(Script& s) {
  if (!s.found()) return false;
  s.pass(1s);
  Place& leader = s.leader();
  Place& follower = s.other(0, {&leader});
  s.lose([](size_t, size_t, const node::Frame& frame) {
    return std::holds_alternative<node::StableDemand>(frame.message);
  });
  follower.note_use();
  s.pass(node::Outbox::kDemandLifetime + 10ms);
  s.expect(learns_promptly(s, leader, follower), "a follower in use stays idle");
  return true;
}

TEST(IdleFollowers, ALostDemandHeals) {
  expect_well(end_of_idleness_is_lost, with_idle_followers());
}

// How many of a stream's last writes `follower` shows before the next one begins.
size_t count_announced(Script& s, Place& leader, const Place& follower) {
  constexpr size_t kLeadIn = 2 * node::Outbox::kStreamWritesMin;
  size_t announced = 0;
  for (size_t i = 0; i < kLeadIn + kCountedWrites; ++i) {
    s.expect(s.written(leader, "key", std::to_string(i)), "a write fails");
    s.pass(3ms);
    if (i >= kLeadIn && follower.core().applied() == leader.core().applied()) ++announced;
  }
  return announced;
}

bool reader_meets_a_stream(Script& s) {
  if (!s.found()) return false;
  s.pass(node::Outbox::kIdleAfter + 1s);
  Place& leader = s.leader();
  Place& follower = s.other(0, {&leader});
  s.expect(count_announced(s, leader, follower) < kCountedWrites / 2,
           "a stream does not carry the stable index");

  if (!s.written(leader, "key", "read")) return false;
  const auto is_read = std::make_shared<bool>(false);
  follower.deliver([is_read, index = leader.core().applied()](node::NodeCore& core, Instant now) {
    core.wait_applied(now, index, kNever, [is_read](const Status& end) { *is_read = end.ok(); });
  });
  s.expect(s.pass_until([&] { return *is_read; }, 3ms), "a read waits for more than a round trip");
  s.pass(2 * node::Outbox::kDemandLifetime);
  s.expect(count_announced(s, leader, follower) == kCountedWrites,
           "a stream delays a follower whose reader has waited");
  return true;
}

TEST(IdleFollowers, AStreamCarriesTheIndexUntilAReadWaits) {
  expect_well(reader_meets_a_stream);
}

bool waiting_read_ends_idleness(Script& s) {
  if (!s.found()) return false;
  s.pass(node::Outbox::kIdleAfter + 1s);
  Place& leader = s.leader();
  Place& follower = s.other(0, {&leader});
  if (!s.written(leader, "key", "first") || !s.written(leader, "key", "read")) return false;
  if (follower.core().applied() == leader.core().applied()) return false;
  follower.deliver([index = leader.core().applied()](node::NodeCore& core, Instant now) {
    core.wait_applied(now, index, kNever, [](const Status&) {});
  });
  follower.note_use();
  s.pass(2 * node::Outbox::kDemandLifetime);
  s.expect(count_announced(s, leader, follower) == kCountedWrites,
           "a stream delays a follower whose first reader has waited");
  return true;
}

TEST(IdleFollowers, AReadThatEndsIdlenessCountsAsAWait) {
  expect_well(waiting_read_ends_idleness, with_idle_followers());
}

bool idle_followers_lose_their_leader(Script& s) {
  if (!s.found()) return false;
  s.pass(1s);
  Place& leader = s.leader();
  if (!s.written(leader, "key", "first") || !s.written(leader, "key", "last")) return false;
  leader.crash();
  s.pass(5s);
  for (const Place* place : s.but(leader)) {
    s.expect(Script::value(*place, "key") == "last", "an acknowledged write stays invisible");
  }
  return true;
}

TEST(IdleFollowers, ApplyTheLastWriteOfACrashedLeader) {
  expect_well(idle_followers_lose_their_leader, with_idle_followers(Script::durable()));
}

bool idle_follower_survives_alone(Script& s) {
  if (!s.found() || !s.settle()) return false;
  s.pass(1s);
  Place& leader = s.leader();
  Place& survivor = s.other(0, {&leader});
  if (!s.written(leader, "key", "first") || !s.written(leader, "key", "last")) return false;
  leader.crash();
  s.other(1, {&leader}).crash();
  s.pass(4s);
  if (Script::value(survivor, "key") == "last") return false;  // a heartbeat has brought the index
  const auto recovered = s.recover(survivor, /*others_are_dead=*/true);
  s.expect(s.pass_until([&] { return recovered->has_value(); }) && (*recovered)->ok(),
           "the recovery fails");
  s.expect(s.pass_until([&] { return Script::value(survivor, "key") == "last"; }),
           "an acknowledged write is lost");
  return true;
}

TEST(IdleFollowers, KeepTheLastWriteInARecovery) {
  expect_well(idle_follower_survives_alone, with_idle_followers());
  expect_well(idle_follower_survives_alone, with_idle_followers(Script::durable()));
}

}  // namespace
}  // namespace ram::sim
