// A follower and a leader of which one has compacted its log.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

#include "sim/plays/test_play.h"

namespace ram::sim::catching_up {
namespace {

using namespace std::chrono_literals;

// The first `count` nodes keep only a few entries.
Swarm with_short_logs(size_t count = 3) {
  Swarm swarm = Script::swarm();
  swarm.lease_times.reset();
  for (size_t i = 0; i < count; ++i) swarm.limits[i].log_entries = 4;
  return swarm;
}

bool write_many(Script& s) {
  for (int i = 0; i < 20; ++i) {
    if (!s.written(s.leader(), "key", std::to_string(i))) return false;
  }
  return true;
}

bool begins_snapshot(Script& s, Place& follower) {
  s.isolate(follower);
  if (!write_many(s)) return false;
  s.rejoin(follower);
  return s.pass_until([&] { return follower.core().replica()->installing(); });
}

bool ends_snapshot(Script& s, const Place& follower) {
  return s.pass_until([&] { return !follower.core().replica()->installing(); });
}

TEST(CatchingUp, TheLeaderMayResendWhatAFollowerHasCompacted) {
  const Play play = [](Script& s) {
    Place& mute = s.at(0);
    if (!s.found() || Script::leads(mute)) return false;
    for (const Place* to : s.but(mute)) s.cut_one_way(mute, *to);
    if (!write_many(s)) return false;
    s.pass(2s);
    s.rejoin(mute);
    const auto write = s.write(mute, "key", "value");
    s.expect(s.pass_until([&] { return write->has_value(); }, 2s), "it does not catch up");
    return true;
  };
  // A follower that sees bytes arrive acknowledges them, which would end the resending. A network
  // with a bandwidth counts no bytes.
  Swarm swarm = with_short_logs(1);
  swarm.calm.bytes_per_ms = 1'000'000;
  expect_well(play, swarm);
}

TEST(CatchingUp, SubscribersAndWatchersLearnOfTheGap) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& follower = s.other(0, {&s.leader()});
    const auto errors = std::make_shared<int>(0);
    const auto count = [errors](const auto& event) { *errors += event.ok() ? 0 : 1; };
    const auto subscription = follower.audience().subscribe({ChannelKind::kPlain, "news"}, count);
    const auto watch =
        follower.watches().watch({.table = "script", .key = {}}, std::nullopt, count);
    if (!subscription.ok() || !watch.ok()) return false;
    if (!begins_snapshot(s, follower) || !ends_snapshot(s, follower)) return false;
    follower.watches().tell();
    s.expect(*errors == 2, "a client has missed events, and is not told");
    return true;
  };
  expect_well(play, with_short_logs());
}

TEST(CatchingUp, ANodeIsOkOnlyWhenItHearsALeaderAfterItsSnapshot) {
  Script s(1, with_short_logs());
  ASSERT_TRUE(s.found());
  Place& follower = s.other(0, {&s.leader()});
  const auto is_ok = [&] {
    return follower.core().status(follower.clock().now()).state == NodeState::kOk;
  };
  ASSERT_TRUE(begins_snapshot(s, follower));
  s.lose([](size_t, size_t, const node::Frame& frame) { return leader_news(frame) != nullptr; });
  ASSERT_TRUE(ends_snapshot(s, follower));
  s.leader().crash();
  s.lose(nullptr);
  const Term term = Script::term(follower);
  ASSERT_TRUE(s.pass_until(is_ok));
  EXPECT_GT(Script::term(follower), term);
}

}  // namespace
}  // namespace ram::sim::catching_up
