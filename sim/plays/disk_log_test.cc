// The log and the snapshots on a node's disk, and disks that are full, slow or failing.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/limits.h"
#include "consensus/entry_log.h"
#include "node/persistence/disk_status.h"
#include "sim/plays/test_play.h"

namespace ram::sim::disk_log {
namespace {

using namespace std::chrono_literals;
using DiskState = node::DiskStatus::State;

Swarm with_short_logs() {
  Swarm swarm = Script::durable();
  for (node::CoreLimits& limits : swarm.limits) {
    limits.log_entries = 8;
    limits.state_piece_bytes = 512;
  }
  return swarm;
}

void write_keys(Script& s, Place& place, int count, size_t bytes = 2000) {
  for (int i = 0; i < count && s.failure().empty(); ++i) {
    s.expect(s.written(place, "k" + std::to_string(i % 16), std::string(bytes, 'v')),
             "a write failed");
  }
}

Status result_of(Script& s, const std::shared_ptr<std::optional<Status>>& call) {
  s.pass_until([&] { return call->has_value(); });
  return call->value_or(Status::invalid("the call did not end"));
}

// False: the node has no replica under its old id.
bool resumes(Script& s, Place& place) {
  place.start();
  const bool has_resumed = s.pass_until([&] {
    return place.lives() && place.core().replica() != nullptr;
  }) && place.disk_status().start == node::DiskStatus::Start::kResumed;
  s.expect(has_resumed, place.name() + " could not resume");
  return has_resumed;
}

// ---- snapshots and compaction ----

TEST(DiskLog, AVoteSurvivesTheSegmentThatHadIt) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& voter = s.leader();
    const NodeId id = voter.member();
    write_keys(s, voter, 60);
    if (!s.saved(voter)) return false;
    s.lose_power();
    if (!resumes(s, voter)) return false;
    s.expect(voter.core().replica()->voted_for() == id, "the vote is forgotten");
    return true;
  };
  expect_well_on_disks(play);
}

TEST(DiskLog, ACrashAtAnyStepOfASnapshotLosesNothing) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& only = s.at(0);
    for (uint64_t step = 0; s.failure().empty(); ++step) {
      write_keys(s, only, 20);
      if (!s.written(only, "key", std::to_string(step))) return false;
      s.pass(50ms);
      only.disk().cut_after(step, [&only] { only.lose_power(Unsynced::kKept); });
      only.deliver([](node::NodeCore& core, Instant) { core.save([](const Status&) {}); });
      if (!s.pass_until([&] { return !only.lives(); }, 200ms)) return step > 5;
      if (resumes(s, only)) s.expect_value("key", std::to_string(step));
    }
    return false;
  };
  expect_well(play, Script::durable(1));
}

TEST(DiskLog, TheCallsThatWaitForASnapshotAreBounded) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    const auto last = std::make_shared<Status>();
    s.at(0).deliver([last](node::NodeCore& core, Instant) {
      for (size_t call = 0; call < kMailboxCallsMax; ++call) core.save([](const Status&) {});
      core.save([last](const Status& status) { *last = status; });
    });
    s.expect(s.pass_until([&] { return last->code() == Code::kOverloaded; }), "none was refused");
    return true;
  };
  expect_well(play, Script::durable(1));
}

TEST(DiskLog, TheDirectoryStaysWithinItsBound) {
  constexpr uint64_t kLogBytes = 64U << 10U;
  Swarm swarm = Script::durable(1);
  swarm.limits[0].snapshot_log_bytes = kLogBytes;
  swarm.limits[0].log_forgotten_entries = 4;
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    for (int round = 0; round < 40; ++round) {
      write_keys(s, s.at(0), 16);
      // Two snapshots of half that size, twice the log, and three segments.
      s.expect(s.at(0).disk_status().bytes < 5 * kLogBytes, "the directory grows");
    }
    s.expect(s.written(s.at(0), "key", "value"), "a write failed");
    s.lose_power();
    if (resumes(s, s.at(0))) s.expect_value("key", "value");
    return true;
  };
  expect_well(play, swarm);
}

TEST(DiskLog, AWatchResumesAsFarBackAsTheLogIsReplayed) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& only = s.at(0);
    const auto before_snapshot = only.watches().history().now();
    write_keys(s, only, 3);
    if (!s.saved(only)) return false;
    const auto after_snapshot = only.watches().history().now();
    write_keys(s, only, 3);
    s.lose_power();
    if (!resumes(s, only) || !s.settle()) return false;
    s.expect(only.watches().history().find(after_snapshot).ok(), "a watch cannot resume");
    s.expect(!only.watches().history().find(before_snapshot).ok(), "a watch skips changes");
    return true;
  };
  expect_well(play, Script::durable(1));
}

bool is_forward(size_t /*from*/, size_t /*to*/, const node::Frame& frame) {
  return std::holds_alternative<node::RecordForward>(frame.message);
}

// The deposed leader has entries beyond the index of the snapshot that it gets.
TEST(DiskLog, APeersSnapshotReplacesTheWholeLog) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& deposed = s.leader();
    s.isolate(deposed);
    for (int i = 0; i < 40; ++i) {
      s.write(deposed, "other", "value");
      s.pass(2ms);
    }
    const consensus::Replica& old = *deposed.core().replica();
    const LogIndex tail = old.last();
    Place& other = s.other(0, {&deposed});
    s.pass(3s);
    write_keys(s, other, 12, 10);
    if (!s.written(other, "key", "value")) return false;
    s.lose(is_forward);
    s.rejoin(deposed);
    if (!s.pass_until([&] { return old.installing(); }, 3s)) return false;
    s.lose([](size_t from, size_t to, const node::Frame& frame) {
      return has_entries(frame) || is_forward(from, to, frame);
    });
    if (!s.pass_until([&] { return !old.installing(); }) || old.last() >= tail) return false;
    const LogIndex last = old.last();
    deposed.lose_power();
    if (!resumes(s, deposed)) return false;
    s.expect(deposed.core().replica()->last() == last, "the old entries are back");
    s.lose(nullptr);
    s.expect_value("key", "value");
    return true;
  };
  expect_well(play, with_short_logs());
}

TEST(DiskLog, APeersSnapshotIsAcknowledgedOnlyWhenThereIsRoomForIt) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& leader = s.leader();
    Place& late = s.other(0, {&leader});
    s.isolate(late);
    write_keys(s, leader, 20);
    if (!s.written(leader, "key", "value")) return false;
    late.disk().fill();
    s.rejoin(late);
    s.pass(3s);
    s.expect(late.disk_status().state == DiskState::kFull, "the disk is not reported as full");
    s.expect(late.core().replica()->installing(), "the snapshot is acknowledged");
    late.disk().make_room();
    s.expect(s.settle(), "the node does not heal");
    s.lose_power();
    if (resumes(s, late)) s.expect(Script::value(late, "key") == "value", "it was not saved");
    return true;
  };
  expect_well(play, with_short_logs());
}

TEST(DiskLog, AJoinerSavesTheEntriesThatWereNotAppliedYet) {
  const Play play = [](Script& s) {
    if (!s.found(3)) return false;
    Place& leader = s.leader();
    Place& joiner = s.at(3);
    joiner.start();
    if (!s.pass_until([&] { return joiner.core().replica() != nullptr; })) return false;
    // It opens its log only after it has received an entry that is not committed.
    joiner.disk().stall();
    s.pass(100ms);
    s.lose([&](size_t, size_t to, const node::Frame& frame) {
      return to != joiner.number() && has_entries(frame);
    });
    s.write(leader, "early", "value");
    const auto has_tail = [&] { return joiner.core().replica()->last() > leader.core().applied(); };
    if (!s.pass_until(has_tail, 100ms)) return false;
    joiner.disk().unstall();
    s.pass(50ms);
    s.lose(nullptr);
    if (!s.settle() || !s.written(leader, "key", "value")) return false;
    s.lose_power();
    for (size_t i = 0; i < 4; ++i) resumes(s, s.at(i));
    s.expect_value("key", "value");
    return true;
  };
  expect_well(play, Script::durable(3, 1));
}

// ---- full disks ----

void expect_refusal_for_full_disks(Script& s, Place& place, const Place& full) {
  const Status refusal = result_of(s, s.write(place, "key", "refused"));
  s.expect(refusal.message().starts_with(node::kDiskFullOn) &&
               refusal.message().find(full.name()) != std::string::npos,
           "the write ends with: " + refusal.message());
}

Status read_barrier(Script& s, Place& place) {
  return result_of(s, Script::read_barrier(place));
}

TEST(FullDisks, ANewLeaderIsElectedAndServesReads) {
  const Play play = [](Script& s) {
    if (!s.found() || !s.written(s.leader(), "key", "value")) return false;
    Place& leader = s.leader();
    for (size_t i = 0; i < 3; ++i) s.at(i).disk().fill();
    for (int i = 0; i < 40; ++i) {
      s.write(leader, "filler", std::string(4000, 'v'));
      s.pass(100us);
    }
    s.pass(1s);
    Place& survivor = s.other(0, {&leader});
    leader.crash();
    s.pass(4s);
    s.expect(read_barrier(s, survivor).ok(), "reads have stopped");
    expect_refusal_for_full_disks(s, survivor, survivor);
    for (size_t i = 0; i < 3; ++i) s.at(i).disk().make_room();
    s.pass(2s);
    s.expect(s.written(survivor, "later", "value"), "writes do not come back");
    s.expect_value("key", "value");
    return true;
  };
  expect_well_on_disks(play);
}

TEST(FullDisks, OneOfThreeRefusesWritesOnlyWhenItIsNeeded) {
  expect_well_on_disks([](Script& s) {
    if (!s.found()) return false;
    Place& full = s.leader();
    full.disk().fill();
    write_keys(s, s.other(0, {&full}), 60);
    s.expect(!Script::leads(full), "the leader with the full disk has not handed over");
    s.expect(!s.saved(full), "a snapshot is saved on a full disk");
    Place& leader = s.leader();
    s.other(0, {&full, &leader}).crash();
    s.pass(5s);
    s.expect(read_barrier(s, leader).ok(), "reads have stopped");
    expect_refusal_for_full_disks(s, leader, full);
    full.disk().make_room();
    s.pass(3s);
    s.expect(s.written(leader, "key", "value"), "writes do not come back");
    s.expect_value("key", "value");
    return true;
  });
}

TEST(FullDisks, ReadsThatNeedALaggingFullVoterWaitForRoom) {
  expect_well_on_disks([](Script& s) {
    if (!s.found()) return false;
    Place& leader = s.leader();
    Place& full = s.other(0, {&leader});
    Place& survivor = s.other(1, {&leader});
    full.disk().fill();
    write_keys(s, leader, 60);
    if (!s.written(leader, "key", "value")) return false;
    s.expect(!read_barrier(s, full).ok(), "a node reads without the last write");
    expect_refusal_for_full_disks(s, full, full);
    leader.crash();
    s.pass(3s);
    s.expect(!read_barrier(s, survivor).ok(), "a leader reads before it has committed an entry");
    expect_refusal_for_full_disks(s, survivor, full);
    full.disk().make_room();
    s.expect(read_barrier(s, survivor).ok(), "reads do not come back");
    s.expect_value("key", "value");
    return true;
  });
}

TEST(FullDisks, ANodeThatStartsOnOneWaitsForRoom) {
  const Play play = [](Script& s) {
    if (!s.found() || !s.written(s.at(0), "key", "value")) return false;
    s.at(0).crash();
    s.at(0).disk().fill();
    s.at(0).start();
    s.pass(3s);
    s.expect(s.at(0).lives() && s.at(0).disk_status().state == DiskState::kFull,
             "it does not wait");
    s.at(0).disk().make_room();
    s.expect_value("key", "value");
    return true;
  };
  expect_well(play, Script::durable(1));
}

// ---- slow and failing disks ----

TEST(SlowDisk, ItsLeaderCommitsWithoutItAndThenHandsOver) {
  expect_well_on_disks([](Script& s) {
    if (!s.found()) return false;
    Place& slow = s.leader();
    slow.disk().stall();
    s.expect(s.written(slow, "key", "value") && Script::leads(slow), "the write waited");
    s.pass(3s);
    s.expect(!Script::leads(slow), "it still leads");
    s.expect(s.written(s.other(0, {&slow}), "key", "later"), "writes have stopped");
    slow.disk().unstall();
    s.expect_value("key", "later");
    return true;
  });
}

TEST(SlowDisk, UnsyncedEntriesAreBounded) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& slow = s.other(0, {&s.leader()});
    slow.disk().stall();
    for (int i = 0; i < 60; ++i) {
      write_keys(s, s.leader(), 1, 10);
      s.expect(slow.core().replica()->log().size() < 30, "the log in memory grows");
    }
    s.expect(s.written(s.leader(), "key", "value"), "a write failed");
    slow.disk().unstall();
    s.expect_value("key", "value");
    return true;
  };
  expect_well(play, with_short_logs());
}

// The followers drop the entry until they have allocated more segments.
TEST(DiskLog, AWriteLargerThanTheSegmentsWaitsForNoTimeout) {
  expect_well_on_disks([](Script& s) {
    if (!s.found()) return false;
    const WorldTime begun = s.now();
    s.expect(s.written(s.leader(), "key", std::string(300'000, 'v')), "the write failed");
    s.expect(s.now() - begun < 150ms, "it waited for the leader to time out");
    return true;
  });
}

TEST(SlowDisk, OnlySyncedCopiesAreCounted) {
  expect_well_on_disks([](Script& s) {
    if (!s.found()) return false;
    Place& slow = s.other(0, {&s.leader()});
    using Syncs = std::pair<bool, size_t>;
    const auto syncs_at = [&s](Place& place) {
      const auto ended = std::make_shared<std::optional<Syncs>>();
      place.deliver([ended](node::NodeCore& core, Instant now) {
        core.wait_for_syncs(true, 2, now + 30ms,
                            [ended](bool local, size_t others) { ended->emplace(local, others); });
      });
      s.pass_until([&] { return ended->has_value(); });
      return *ended;
    };
    slow.disk().stall();
    s.expect(s.written(slow, "key", "value"), "a write failed");
    s.expect(syncs_at(slow) == Syncs(false, 2), "wrong counts at the slow node");
    s.expect(syncs_at(s.leader()) == Syncs(true, 1), "wrong counts at the leader");
    slow.disk().unstall();
    s.expect(syncs_at(s.leader()) == Syncs(true, 2), "the late sync is not counted");
    return true;
  });
}

TEST(FailingDisk, StopsTheNodeWithoutAnAcknowledgement) {
  const Play play = [](Script& s) {
    if (!s.found() || !s.written(s.at(0), "key", "value")) return false;
    s.at(0).disk().fail_next_sync();
    s.expect(!result_of(s, s.write(s.at(0), "other", "value")).ok(), "it is acknowledged");
    s.expect(!s.at(0).lives() && !s.at(0).exit_status().ok(), "the node goes on");
    if (s.failure().empty() && resumes(s, s.at(0))) s.expect_value("key", "value");
    return true;
  };
  expect_well(play, Script::durable(1));
}

}  // namespace
}  // namespace ram::sim::disk_log
