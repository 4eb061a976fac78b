// The short log, and receivers that have no room for a snapshot beside their old data.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>

#include "base/sanitizer.h"
#include "base/users_table.h"
#include "consensus/entry_log.h"
#include "sim/checkers/model.h"
#include "sim/plays/test_play.h"
#include "store/reading.h"

namespace ram::sim::small_rooms {
namespace {

using namespace std::chrono_literals;

constexpr size_t kShortEntries = 4;

Swarm with_short_logs(Swarm swarm) {
  swarm.lease_times.reset();
  for (node::CoreLimits& limits : swarm.limits) limits.short_log_entries = kShortEntries;
  return swarm;
}

// The log has room for some twenty entries, and no store fits beside another.
Swarm with_small_rooms(Swarm swarm) {
  swarm = with_short_logs(std::move(swarm));
  swarm.rooms.assign(swarm.places(), MemoryShares::divide(/*data=*/0, /*spare=*/160'000));
  for (node::CoreLimits& limits : swarm.limits) limits.state_piece_bytes = 500;
  return swarm;
}

bool write_keys(Script& s, int count, size_t bytes = 100) {
  for (int i = 0; i < count; ++i) {
    if (!s.written(s.leader(), "key" + std::to_string(i), std::string(bytes, 'v'))) return false;
  }
  return true;
}

size_t log_size(const Place& place) {
  return place.core().replica()->log().size();
}

bool are_logs_short(Script& s) {
  return log_size(s.at(0)) <= kShortEntries && log_size(s.at(1)) <= kShortEntries &&
         log_size(s.at(2)) <= kShortEntries;
}

void lose_later_pieces(Script& s) {
  s.lose([](size_t, size_t, const node::Frame& frame) {
    const auto* piece = std::get_if<node::StatePiece>(&frame.message);
    return piece != nullptr && piece->number > 0;
  });
}

// The follower has the value "old", misses the value "new", and gets only the start of a snapshot.
bool drops_its_data(Script& s, Place& follower) {
  // A store's first slabs fill the room. ASan builds have no slabs, so they need more data.
  if (kAddressSanitizer && !write_keys(s, 60, 3'000)) return false;
  if (!s.written(s.leader(), "key", "old") ||
      !s.pass_until([&] { return Script::value(follower, "key") == "old"; })) {
    return false;
  }
  s.pass(1s);
  s.isolate(follower);
  if (!s.written(s.leader(), "key", "new") || !write_keys(s, 60)) return false;
  lose_later_pieces(s);
  s.rejoin(follower);
  return s.pass_until([&] { return !follower.slot().has_data(); });
}

void kill_all_but(Script& s, const Place& survivor) {
  for (size_t i = 0; i < 3; ++i) {
    if (&s.at(i) != &survivor) s.at(i).crash();
  }
}

Status recovery_at(Script& s, Place& place) {
  const auto ended = s.recover(place, /*others_are_dead=*/true);
  return s.pass_until([&] { return ended->has_value(); }) ? **ended
                                                          : Status::unavailable("no answer");
}

TEST(ShortLog, ItIsKeptForAPausedMemberAcrossAnElectionAndThenShrinksWithoutAWrite) {
  Script s(1, with_short_logs(Script::swarm()));
  ASSERT_TRUE(s.found());
  ASSERT_TRUE(write_keys(s, 30));
  EXPECT_TRUE(s.pass_until([&] { return are_logs_short(s); }, 1s)) << "the log stays long";
  Place& first = s.leader();
  Place& paused = s.other(0, {&first});
  Place& second = s.other(0, {&first, &paused});
  s.isolate(paused);
  ASSERT_TRUE(write_keys(s, 50));
  first.deliver([&](node::NodeCore& core, Instant now) {
    core.operate(now, node::AdminKind::kTransfer, second.name(), now + 10s, [](const Status&) {});
  });
  ASSERT_TRUE(s.pass_until([&] { return Script::leads(second); }));
  ASSERT_TRUE(write_keys(s, 50));
  s.rejoin(paused);
  ASSERT_TRUE(s.pass_until([&] {
    return paused.core().replica()->installing() ||
           paused.core().applied() == second.core().applied();
  }));
  EXPECT_FALSE(paused.core().replica()->installing()) << "it needs a snapshot";
  EXPECT_TRUE(s.pass_until([&] { return are_logs_short(s); }, 2s)) << "the log stays long";
  EXPECT_EQ(s.failure(), "");
}

TEST(SmallRooms, AReceiverThatHasDroppedServesNothingAndKeepsItsUsers) {
  Script s(1, with_small_rooms(Script::swarm()));
  ASSERT_TRUE(s.found());
  const KeyName user{std::string(kUsersTable), "default"};
  s.leader().deliver([&](node::NodeCore& core, Instant now) {
    core.submit(now, encode({.edits = {{value::OperationKind::kPut, user, "off"}}}), now + 10s,
                [](const Status&, const value::Reply*) {});
  });
  Place& follower = s.other(0, {&s.leader()});
  ASSERT_TRUE(drops_its_data(s, follower));
  {
    const store::Reading reading(follower.slot());
    EXPECT_FALSE(reading.store().has_data());
    const store::Table* const users = reading.table(kUsersTable);
    ASSERT_NE(users, nullptr) << "the users are gone";
    EXPECT_EQ(reading.find(*users, reading.store().key(user.key))->value(), "off");
  }
  for (const auto& call : {Script::read_barrier(follower), s.write(follower, "key", "refused")}) {
    ASSERT_TRUE(s.pass_until([&] { return call->has_value(); }, 100ms)) << "a call waits";
    EXPECT_EQ((*call)->code(), Code::kJoining);
  }
  s.lose(nullptr);
  s.expect_value("key", "new");
  EXPECT_EQ(s.failure(), "");
}

TEST(SmallRooms, WithRoomForTwoCopiesTheOldDataStays) {
  Swarm swarm = with_small_rooms(Script::swarm());
  swarm.rooms.assign(3, MemoryShares::divide(/*data=*/size_t{64} << 20U, /*spare=*/160'000));
  Script s(1, swarm);
  ASSERT_TRUE(s.found());
  Place& follower = s.other(0, {&s.leader()});
  EXPECT_FALSE(drops_its_data(s, follower));
  EXPECT_TRUE(follower.core().replica()->installing());
  EXPECT_EQ(Script::value(follower, "key"), "old");
}

TEST(SmallRooms, ASurvivorWithoutDataRefusesToRecover) {
  Script s(1, with_small_rooms(Script::swarm()));
  ASSERT_TRUE(s.found());
  Place& follower = s.other(0, {&s.leader()});
  ASSERT_TRUE(drops_its_data(s, follower));
  const ClusterId cluster = follower.core().cluster();
  kill_all_but(s, follower);
  s.pass(5s);
  const Status refused = recovery_at(s, follower);
  EXPECT_NE(refused.message().find("no other survivor has data"), std::string::npos)
      << "it recovers: " << refused.message();
  EXPECT_EQ(follower.core().cluster(), cluster);
}

TEST(SmallRooms, ASurvivorWithoutDataDelegatesTheRecovery) {
  Script s(1, with_small_rooms(Script::swarm(5)));
  ASSERT_TRUE(s.found());
  Place& follower = s.other(0, {&s.leader()});
  Place& other = s.other(0, {&s.leader(), &follower});
  ASSERT_TRUE(drops_its_data(s, follower));
  for (size_t i = 0; i < 5; ++i) {
    if (&s.at(i) != &follower && &s.at(i) != &other) s.at(i).crash();
  }
  s.pass(5s);
  const ClusterId cluster = other.core().cluster();
  EXPECT_EQ(recovery_at(s, follower).message(), "");
  EXPECT_NE(other.core().cluster(), cluster);
  EXPECT_EQ(Script::value(other, "key"), "new");
}

TEST(SmallRooms, ADurableSurvivorLoadsItsDirectoryAgainAndRecoversThat) {
  Script s(1, with_small_rooms(Script::durable()));
  ASSERT_TRUE(s.found() && s.settle());
  Place& follower = s.other(0, {&s.leader()});
  ASSERT_TRUE(drops_its_data(s, follower));
  kill_all_but(s, follower);
  const auto has_loaded = [&] { return follower.lives() && follower.slot().has_data(); };
  ASSERT_TRUE(s.pass_until(has_loaded)) << "it stays without data";
  s.pass(10s);
  EXPECT_EQ(recovery_at(s, follower).message(), "");
  EXPECT_EQ(Script::value(follower, "key"), "old");
  EXPECT_EQ(s.failure(), "");
}

TEST(SmallRooms, NeitherASaveNorAStopNorACrashLeavesAnEmptyDirectory) {
  for (const bool crashes : {false, true}) {
    Script s(1, with_small_rooms(Script::durable()));
    ASSERT_TRUE(s.found() && s.settle());
    Place& follower = s.other(0, {&s.leader()});
    ASSERT_TRUE(drops_its_data(s, follower));
    const auto is_saved = std::make_shared<bool>(false);
    follower.deliver([is_saved](node::NodeCore& core, Instant) {
      core.save([is_saved](const Status& status) { *is_saved = status.ok(); });
    });
    s.pass(1s);
    EXPECT_FALSE(*is_saved) << "it saves an empty state";
    crashes ? follower.crash() : follower.stop();
    ASSERT_TRUE(s.pass_until([&] { return !follower.lives(); }));
    kill_all_but(s, follower);
    follower.start();
    s.pass(10s);
    EXPECT_EQ(recovery_at(s, follower).message(), "");
    EXPECT_EQ(Script::value(follower, "key"), "old");
    EXPECT_EQ(s.failure(), "");
  }
}

// Keeps writes of `bytes` in flight at the leader until the follower has caught up.
bool catches_up_under_load(Script& s, const Place& follower, size_t bytes) {
  Place& leader = s.leader();
  std::shared_ptr<std::optional<Status>> write;
  return s.pass_until([&] {
    if (!write || write->has_value()) write = s.write(leader, "load", std::string(bytes, 'x'));
    return follower.slot().has_data() && Script::has_lease(follower);
  });
}

TEST(SmallRooms, ATransferEndsUnderRecordsThatAreLargerThanTheLog) {
  Script s(1, with_small_rooms(Script::swarm()));
  ASSERT_TRUE(s.found());
  Place& follower = s.other(0, {&s.leader()});
  ASSERT_TRUE(drops_its_data(s, follower));
  s.lose(nullptr);
  EXPECT_TRUE(catches_up_under_load(s, follower, 40'000)) << "snapshots repeat for ever";
  EXPECT_EQ(s.failure(), "");
}

// How many snapshots the follower fetches until it has caught up under load; 0 if it never does.
size_t snapshots_to_catch_up(Script& s, const Place& follower) {
  std::set<Nonce> transfers;
  s.lose([&](size_t, size_t, const node::Frame& frame) {
    const auto* piece = std::get_if<node::StatePiece>(&frame.message);
    if (piece != nullptr) transfers.insert(piece->transfer);
    return false;
  });
  const bool has_caught_up = catches_up_under_load(s, follower, 1'000);
  s.lose(nullptr);
  return has_caught_up ? transfers.size() : 0;
}

// The log is overrun so soon that Raft still takes the member for reachable.
TEST(SmallRooms, APausedMemberFetchesOneSnapshot) {
  Script s(1, with_small_rooms(Script::swarm()));
  ASSERT_TRUE(s.found());
  Place& follower = s.other(0, {&s.leader()});
  follower.pause(1h);
  ASSERT_TRUE(write_keys(s, 200, 3'000));
  follower.wake();
  EXPECT_EQ(snapshots_to_catch_up(s, follower), 1U) << "it has followed an outdated token";
  EXPECT_EQ(s.failure(), "");
}

// The link is so long that a token is always in flight.
TEST(SmallRooms, ATokenThatArrivesAfterTheSnapshotStartsNoOther) {
  Swarm swarm = with_small_rooms(Script::swarm());
  swarm.calm.delay_min = swarm.calm.delay_max = 25ms;
  Script s(1, swarm);
  ASSERT_TRUE(s.found());
  Place& follower = s.other(0, {&s.leader()});
  s.isolate(follower);
  ASSERT_TRUE(write_keys(s, 100, 1'000));
  s.rejoin(follower);
  EXPECT_EQ(snapshots_to_catch_up(s, follower), 1U) << "it has followed a newer token";
  EXPECT_EQ(s.failure(), "");
}

// A fourth node restores no voter. Its snapshot arrives three times as fast as the log grows.
TEST(SmallRooms, WritersWaitForAStandbyThatHasDropped) {
  Swarm swarm = with_small_rooms(Script::swarm(3, 1));
  swarm.parameters.voters_max = 3;
  swarm.calm.delay_min = swarm.calm.delay_max = 10ms;
  Script s(1, swarm);
  ASSERT_TRUE(s.found());
  Place& standby = s.at(3);
  ASSERT_TRUE(write_keys(s, 200, 3'000));
  ASSERT_TRUE(drops_its_data(s, standby));
  s.lose(nullptr);
  EXPECT_TRUE(catches_up_under_load(s, standby, 1'000)) << "it stays without data";
  EXPECT_EQ(s.failure(), "");
}

}  // namespace
}  // namespace ram::sim::small_rooms
