// A node that looks after its directory: small volumes, deleted values, and lost files.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/reason.h"
#include "node/persistence/persistence.h"
#include "sim/checkers/model.h"
#include "sim/plays/test_play.h"
#include "sim/workloads/calls.h"

namespace ram::sim::disk_upkeep {
namespace {

using namespace std::chrono_literals;
using value::OperationKind;

constexpr uint64_t kSegment = disk::Sizes::tiny().segment_bytes;

// The log is long in comparison with the volumes, as it is in production.
Swarm with_long_logs(size_t nodes) {
  Swarm swarm = Script::durable(nodes);
  for (node::CoreLimits& limits : swarm.limits) limits.snapshot_log_bytes = 16 * kSegment;
  return swarm;
}

Status edit(Script& s, Place& place, OperationKind kind, const std::string& key,
            const std::string& value = "") {
  const Transaction transaction{.conditions = {},
                                .edits = {{.kind = kind, .key = {"script", key}, .value = value}}};
  const auto ended = std::make_shared<std::optional<Status>>();
  place.deliver([bytes = encode(transaction), ended](node::NodeCore& core, Instant now) {
    core.submit(now, bytes, now + 5s,
                [ended](const Status& status, const value::Reply*) { *ended = status; });
  });
  s.pass_until([&] { return ended->has_value(); });
  return ended->value_or(Status::invalid("the call did not end"));
}

Status put_big(Script& s, Place& place, int number) {
  return edit(s, place, OperationKind::kPut, std::to_string(number), std::string(4000, 'v'));
}

bool has_on_disk(const Place& place, const std::string& text) {
  const DiskImage image = place.disk().copy();
  return std::ranges::any_of(image.files.names(), [&](const std::string& name) {
    return image.files.content(name).find(text) != std::string::npos;
  });
}

void expect_restart_with(Script& s, Place& place, const std::string& expected) {
  place.lose_power();
  place.start();
  s.expect(s.pass_until([&] { return place.core().replica() != nullptr; }) &&
               place.disk_status().start == DiskStart::kResumed,
           "the node cannot resume");
  if (s.failure().empty()) s.expect_value("key", expected);
}

TEST(SmallVolume, TheLogLeavesRoomForASnapshot) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    s.at(0).disk().set_volume_bytes(14 * kSegment);
    s.pass(6s);
    for (int i = 0; i < 300; ++i) {
      s.expect(put_big(s, s.at(0), i % 16).ok(), "the log takes the room of the snapshot");
    }
    return true;
  };
  expect_well(play, with_long_logs(1));
}

TEST(SmallVolume, ASnapshotFreesTheLogWhenNoSegmentFits) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& only = s.at(0);
    for (int i = 0; i < 20; ++i) s.expect(put_big(s, only, 0).ok(), "a write failed");
    only.disk().set_volume_bytes(only.disk().used_bytes() + kSegment / 2);
    for (int i = 0; i < 10; ++i) (void)put_big(s, only, 0);
    s.pass(3s);
    s.expect(put_big(s, only, 0).ok(), "the disk stays full");
    return true;
  };
  expect_well(play, with_long_logs(1));
}

bool is_cured_by_deletes(Script& s, size_t nodes) {
  if (!s.found()) return false;
  for (size_t i = 0; i < nodes; ++i) s.at(i).disk().set_volume_bytes(24 * kSegment);
  s.pass(6s);
  Place& place = s.at(0);
  int keys = 0;
  bool was_warned = false;
  Status refusal;
  for (; refusal.ok() && keys < 1000; ++keys) {
    was_warned = !place.core().node().persistence()->low_space().empty();
    refusal = put_big(s, place, keys);
  }
  s.expect(reason_of(refusal) == Reason::kDisksFull, "the write ends with: " + refusal.message());
  s.expect(was_warned, "there was no warning");
  s.pass(2s);
  const uint64_t operations = place.disk().operations();
  s.pass(5s);
  s.expect(place.disk().operations() == operations, "it writes snapshots that cannot fit");
  s.expect(!put_big(s, place, keys).ok(), "the data grows");
  for (int i = 0; i < keys; ++i) {
    s.expect(edit(s, place, OperationKind::kErase, std::to_string(i)).ok(), "a delete is refused");
  }
  s.pass(3s);
  s.expect(s.written(place, "key", "value"), "writes do not come back");
  expect_restart_with(s, place, "value");
  return true;
}

TEST(SmallVolume, OneNodeWarnsAndIsCuredByDeletes) {
  expect_well([](Script& s) { return is_cured_by_deletes(s, 1); }, with_long_logs(1));
}

TEST(SmallVolume, ThreeNodesWarnAndAreCuredByDeletes) {
  expect_well([](Script& s) { return is_cured_by_deletes(s, 3); }, with_long_logs(3));
}

TEST(SmallVolume, AFollowerThatHasFallenBehindIsCuredByDeletesToo) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& leader = s.leader();
    Place& small = s.other(0, {&leader});
    small.disk().set_volume_bytes(5 * kSegment + kSegment * 3 / 4);
    s.pass(6s);
    for (int i = 0; i < 80; ++i) s.expect(put_big(s, leader, i).ok(), "a write failed");
    s.pass(2s);
    s.expect(small.disk_status().state == DiskState::kFull, "the disk is not full");
    s.expect(edit(s, leader, OperationKind::kClear, "").ok(), "the table is not cleared");
    s.expect(s.pass_until([&] { return small.disk_status().state == DiskState::kOk; }),
             "the follower stays full");
    s.expect(s.written(leader, "key", "value"), "a write failed");
    s.pass(1s);
    expect_restart_with(s, small, "value");
    return true;
  };
  expect_well(play, with_long_logs(3));
}

TEST(SmallVolume, DeletesThatFreeNothingLeaveRoomForOneThatDoes) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& only = s.at(0);
    only.disk().set_volume_bytes(24 * kSegment);
    s.pass(6s);
    for (int i = 0; i < 1000 && put_big(s, only, i).ok();) ++i;
    int passed = 0;
    while (passed < 2000 && edit(s, only, OperationKind::kErase, "absent").ok()) ++passed;
    s.expect(edit(s, only, OperationKind::kClear, "").ok(), "the table cannot be cleared");
    s.pass(3s);
    s.expect(s.written(only, "key", "value"), "writes do not come back");
    return true;
  };
  expect_well(play, with_long_logs(1));
}

TEST(SmallVolume, DeletesAtANodeWithRoomLeaveRoomInTheLogsOfTheOthers) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& leader = s.leader();
    for (size_t i = 0; i < 2; ++i) s.other(i, {&leader}).disk().set_volume_bytes(24 * kSegment);
    s.pass(6s);
    constexpr int kSmallKeys = 2000;
    for (int i = 0; i < kSmallKeys; ++i) {
      s.expect(edit(s, leader, OperationKind::kPut, "s" + std::to_string(i)).ok(),
               "a write failed");
    }
    for (int i = 0; i < 1000 && put_big(s, leader, i).ok();) ++i;
    Status refusal;
    for (int i = 0; i < kSmallKeys && refusal.ok(); ++i) {
      refusal = edit(s, leader, OperationKind::kErase, "s" + std::to_string(i));
    }
    s.expect(reason_of(refusal) == Reason::kDisksFull, "a delete ends with: " + refusal.message());
    s.expect(edit(s, leader, OperationKind::kClear, "").ok(), "the table cannot be cleared");
    s.pass(3s);
    s.expect(s.written(leader, "key", "value"), "writes do not come back");
    return true;
  };
  expect_well(play, with_long_logs(3));
}

TEST(DeletedData, TheDirectoryShrinksByItself) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    for (int i = 0; i < 80; ++i) s.expect(put_big(s, s.at(0), i).ok(), "a write failed");
    Transaction erases;
    for (int i = 0; i < 80; ++i) {
      erases.edits.push_back({.kind = OperationKind::kErase, .key = {"script", std::to_string(i)}});
    }
    s.at(0).deliver([bytes = encode(erases)](node::NodeCore& core, Instant now) {
      core.submit(now, bytes, kNever, [](const Status&, const value::Reply*) {});
    });
    s.pass(1s);
    s.expect(s.at(0).disk().used_bytes() < 3 * kSegment, "the directory keeps its size");
    return true;
  };
  expect_well(play, with_long_logs(1));
}

TEST(DeletedData, AReplayThatWouldBeSlowCausesASnapshot) {
  const Play play = [](Script& s) {
    if (!s.found() || !s.written(s.at(0), "key", "value")) return false;
    s.at(0).core().node().persistence()->snapshots().schedule().on_applied(2s);
    s.pass(1s);
    s.expect(s.at(0).disk_status().changes_since_save == 0, "there is no snapshot");
    return true;
  };
  expect_well(play, with_long_logs(1));
}

// The follower has the delete in its log, but does not know yet that it is committed.
TEST(DeletedData, ASaveWaitsForTheEntriesBeforeIt) {
  expect_well_on_disks([](Script& s) {
    if (!s.found()) return false;
    Place& leader = s.leader();
    Place& follower = s.other(0, {&leader});
    if (!s.written(leader, "key", "the secret")) return false;
    s.pass(100ms);
    const LogIndex before = follower.core().replica()->last();
    s.write(leader, "key", "value");
    if (!s.pass_until([&] { return follower.core().replica()->last() > before; })) return false;
    s.cut_one_way(leader, follower);
    const auto ended = std::make_shared<std::optional<Status>>();
    follower.deliver([ended](node::NodeCore& core, Instant) {
      core.save([ended](const Status& status) { *ended = status; });
    });
    s.pass(30ms);
    s.mend(leader, follower);
    s.expect(s.pass_until([&] { return ended->has_value(); }), "the save does not end");
    s.pass(100ms);
    s.expect(!has_on_disk(follower, "the secret"), "the value is still on the disk");
    return true;
  });
}

TEST(DeletedData, ASaveKeepsNoReplyThatHasIt) {
  const Play play = [](Script& s) {
    if (!s.found() || !s.written(s.at(0), "key", "the secret")) return false;
    s.expect(edit(s, s.at(0), OperationKind::kTake, "key").ok() && s.saved(s.at(0)), "no save");
    s.expect(!has_on_disk(s.at(0), "the secret"), "the value is still on the disk");
    return true;
  };
  expect_well(play, Script::durable(1));
}

bool saves_again_without(Script& s, const std::string& prefix) {
  if (!s.found()) return false;
  Place& place = s.leader();
  if (!s.saved(place) || !s.written(place, "key", "value")) return false;
  place.disk().remove(place.disk().newest(prefix));
  s.expect(s.pass_until([&] { return place.disk_status().state == DiskState::kPending; }, 7s),
           "the loss is not reported");
  s.expect(s.written(place, "key", "later"), "a write failed");
  s.expect(s.pass_until([&] { return place.disk_status().state == DiskState::kOk; }, 7s),
           "nothing is saved again");
  s.expect(place.disk_status().damaged_files == 1, "the loss is not counted");
  expect_restart_with(s, place, "later");
  return true;
}

TEST(LostFiles, AreSavedAgain) {
  for (const size_t nodes : {size_t{1}, size_t{3}}) {
    expect_well([](Script& s) { return saves_again_without(s, "snapshot-"); },
                Script::durable(nodes));
    expect_well([](Script& s) { return saves_again_without(s, "log-"); }, Script::durable(nodes));
  }
}

TEST(LostFiles, RepairsBackOff) {
  const Play play = [](Script& s) {
    if (!s.found() || !s.saved(s.at(0))) return false;
    SimDisk& disk = s.at(0).disk();
    for (int second = 0; second < 200; ++second) {
      if (const std::string name = disk.newest("snapshot-"); !name.empty()) disk.remove(name);
      s.pass(1s);
    }
    s.expect(s.at(0).disk_status().damaged_files <= 9, "it saves again and again");
    return true;
  };
  expect_well(play, Script::durable(1));
}

TEST(CleanStop, RefusesCallsWhileItWaitsForTheDisk) {
  expect_well_on_disks([](Script& s) {
    if (!s.found() || !s.written(s.leader(), "key", "value") || !s.settle()) return false;
    Place& follower = s.other(0, {&s.leader()});
    follower.disk().set_hung(true);
    follower.stop();
    s.pass(1s);
    const Status refusal = edit(s, follower, OperationKind::kErase, "key");
    s.expect(refusal.message().starts_with("this node is stopping"),
             "the call ends with: " + refusal.message());
    follower.disk().set_hung(false);
    return true;
  });
}

TEST(LostFiles, ACleanStopSavesThemAgain) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& only = s.at(0);
    if (!s.written(only, "key", "value") || !s.saved(only)) return false;
    s.pass(100ms);
    only.disk().remove(only.disk().newest("snapshot-"));
    only.stop();
    s.expect(s.pass_until([&] { return !only.lives(); }, 3s), "the node does not stop");
    if (s.failure().empty()) expect_restart_with(s, only, "value");
    return true;
  };
  expect_well(play, Script::durable(1));
}

TEST(LostFiles, ACleanStopAlsoSavesEntriesThatAreNotApplied) {
  expect_well_on_disks([](Script& s) {
    if (!s.found() || !s.written(s.leader(), "key", "value") || !s.settle()) return false;
    Place& leader = s.leader();
    s.isolate(leader);
    s.write(leader, "other", "value");
    s.pass(20ms);
    const LogIndex last = leader.core().replica()->last();
    if (last == leader.core().applied()) return false;
    for (const std::string& name : leader.disk().files()) {
      if (name.starts_with("log-")) leader.disk().remove(name);
    }
    leader.stop();
    s.expect(s.pass_until([&] { return !leader.lives(); }) && leader.exit_status().ok(),
             "the node does not stop cleanly");
    if (!s.failure().empty()) return true;
    leader.lose_power();
    leader.start();
    s.expect(s.pass_until([&] { return leader.core().replica() != nullptr; }) &&
                 leader.disk_status().start == DiskStart::kResumed &&
                 leader.core().replica()->last() >= last,
             "the node cannot resume with its whole log");
    return true;
  });
}

}  // namespace
}  // namespace ram::sim::disk_upkeep
