// The life cycle of nodes with disks: bootstrap, stop, leave, giving up the id, and recovery.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include "disk/testing/test_directory.h"
#include "disk/values.h"
#include "sim/plays/test_play.h"

namespace ram::sim::life_cycle {
namespace {

using namespace std::chrono_literals;
using Start = node::DiskStatus::Start;

constexpr uint64_t kPageBytes = disk::Sizes::tiny().page_bytes;

bool reaches_no_quorum(Script& s, const Place& place) {
  return s.pass_until([&] {
    s.pass(50ms);  // a status is too costly for each step
    return place.core().status(place.clock().now()).state == NodeState::kNoQuorum;
  });
}

bool exits(Script& s, const Place& place) {
  return s.pass_until([&] { return !place.lives(); }, 3s);
}

bool leaves(Script& s, Place& place) {
  place.deliver([](node::NodeCore& core, Instant) { core.membership().leave(); });
  return exits(s, place);
}

Status recovery_at(Script& s, Place& place) {
  if (!reaches_no_quorum(s, place)) return Status::unavailable("it never lost its quorum");
  const auto done = s.recover(place, true);
  s.pass_until([&] { return done->has_value(); });
  return done->value_or(Status::unavailable("no answer"));
}

bool founds_with_key(Script& s) {
  return s.found() && s.written(s.leader(), "key", "first") && s.settle();
}

bool has_file(Place& place, const std::string& part) {
  return std::ranges::any_of(place.disk().files(), [&](const std::string& name) {
    return name.find(part) != std::string::npos;
  });
}

// Where the next batch of a node's log will be.
struct NextBatch {
  explicit NextBatch(Place& owner)
      : place(owner),
        file(owner.disk().newest("log-")),
        offset((owner.disk().used_bytes(file) + kPageBytes - 1) / kPageBytes * kPageBytes) {}
  void damage() const { place.disk().flip_bit(file, offset + 20); }

  Place& place;
  std::string file;
  uint64_t offset;
};

bool is_join_request(size_t /*from*/, size_t /*to*/, const node::Frame& frame) {
  return std::holds_alternative<node::JoinRequest>(frame.message);
}

// Runs `play` with a power loss after 0, 1, 2, ... file operations, until it ends before the loss.
// The play chooses the disk whose operations count.
template <class Steps>
void at_each_operation(const Swarm& swarm, Steps play) {
  for (const Unsynced unsynced : {Unsynced::kLost, Unsynced::kTorn}) {
    uint64_t count = 0;
    for (bool has_struck = true; has_struck; ++count) {
      has_struck = false;
      Script s(1 + count, swarm);
      const auto arm = [&](Place& place) {
        place.disk().cut_after(count, [&] {
          has_struck = true;
          s.lose_power(unsynced);
        });
      };
      play(s, arm, has_struck);
      ASSERT_EQ(s.failure(), "") << "after " << count << " operations";
    }
    EXPECT_GT(count, 4U);
  }
}

// ---- bootstrap ----

TEST(LifeCycle, ABootstrapSurvivesAPowerLossAtEachStep) {
  for (const size_t founders : {size_t{1}, size_t{3}}) {
    at_each_operation(Script::durable(founders), [&](Script& s, auto arm, const bool& has_struck) {
      for (size_t i = 0; i < founders; ++i) s.at(i).start();
      arm(s.at(0));
      s.pass_until([&] { return has_struck || Script::has_lease(s.at(0)); });
      if (!has_struck) return;
      s.start_all();
      s.expect(s.settle() && s.written(s.leader(), "key", "first"), "no cluster was formed");
    });
  }
}

bool only_one_founder_has_started(Script& s) {
  Place* first = &s.at(0);
  for (size_t i = 0; i < 3; ++i) {
    s.at(i).start();
    if (s.at(i).id() < first->id()) first = &s.at(i);
  }
  const size_t proposer = first->number();
  const auto shows_progress = [=](size_t, size_t to, const node::Frame& frame) {
    const auto* note = std::get_if<node::FoundingNote>(&frame.message);
    return to != proposer && note != nullptr && note->accepted.size() > 1;
  };
  s.cut(s.other(0, {first}), s.other(1, {first}));
  s.lose([=](size_t from, size_t to, const node::Frame& frame) {
    return frame.heading.cluster || shows_progress(from, to, frame);
  });
  if (!s.pass_until([&] { return first->core().replica() != nullptr; })) return false;
  const ClusterId cluster = first->core().cluster();
  first->lose_power();
  s.pass(10ms);
  // It gets no answers, so the others meet it before it has resumed.
  s.lose([=](size_t, size_t to, const node::Frame& frame) {
    const auto* standing = std::get_if<node::Standing>(&frame.message);
    return to == proposer && standing != nullptr && standing->answer;
  });
  first->start();
  s.pass(1s);
  s.rejoin(s.other(0, {first}));
  s.pass(1s);
  s.lose(nullptr);
  s.expect(s.settle() && s.leader().core().cluster() == cluster, "the bootstrap was abandoned");
  return true;
}
TEST(LifeCycle, AResumedInitialMemberIsNotReplaced) {
  expect_well_on_disks(only_one_founder_has_started);
}

// ---- giving up the id ----

bool damaged_copy_of_a_write(Script& s) {
  if (!founds_with_key(s)) return false;
  Place& leader = s.leader();
  Place& damaged = s.other(0, {&leader});
  Place& behind = s.other(1, {&leader});
  const NodeId id = damaged.member();
  behind.lose_power();
  const NextBatch batch(damaged);
  if (!s.written(leader, "key", "second")) return false;
  s.lose_power();
  batch.damage();
  damaged.start();
  behind.start();
  s.pass(10s);
  leader.start();
  s.expect_value("key", "second");
  s.expect(s.failure().empty() && damaged.member() != id, "it kept its id");
  return true;
}
TEST(LifeCycle, ADamagedNodeDoesNotVoteAndIsRepaired) {
  expect_well_on_disks(damaged_copy_of_a_write);
}

bool wiped_copy_of_a_write(Script& s) {
  if (!founds_with_key(s)) return false;
  Place& leader = s.leader();
  Place& wiped = s.other(0, {&leader});
  Place& behind = s.other(1, {&leader});
  behind.lose_power();
  if (!s.written(leader, "key", "second")) return false;
  s.lose_power();
  wiped.disk().wipe();
  wiped.start();
  behind.start();
  s.pass(10s);
  s.expect(!Script::leads(behind) && !Script::leads(wiped), "the wiped node has voted");
  leader.start();
  s.expect_value("key", "second");
  return true;
}
TEST(LifeCycle, AWipedNodeDoesNotVoteAndIsRepaired) {
  expect_well_on_disks(wiped_copy_of_a_write);
}

bool removed_node_among_empty_ones(Script& s) {
  if (!founds_with_key(s)) return false;
  Place& leader = s.leader();
  Place& removed = s.other(0, {&leader});
  s.isolate(removed);
  s.pass(1s);
  s.evict(leader, removed);
  s.pass(1s);
  s.lose(is_join_request);
  s.rejoin(removed);
  const NodeId id = removed.id();
  if (!s.pass_until([&] { return removed.lives() && removed.id() != id; })) return false;
  s.lose_power();
  s.lose(nullptr);
  for (size_t i = 0; i < 2; ++i) s.other(i, {&removed}).disk().wipe();
  s.start_all();
  s.pass(7s);
  s.expect(leader.core().replica() == nullptr, "an empty cluster was bootstrapped");
  s.expect(removed.disk_status().start == Start::kStale, "the removal was not recorded");
  s.expect(recovery_at(s, removed).ok(), "the only copy could not be recovered");
  s.expect_value("key", "first");
  return true;
}
TEST(LifeCycle, ANodeWithDataIsNeverFresh) {
  expect_well_on_disks(removed_node_among_empty_ones);
}

TEST(LifeCycle, ANodeWhoseRepairIsCutShortOffersItsOldData) {
  expect_well_on_disks([](Script& s) {
    if (!founds_with_key(s)) return false;
    Place& damaged = s.other(0, {&s.leader()});
    const NextBatch batch(damaged);
    if (!s.written(s.leader(), "key", "second")) return false;
    s.pass(100ms);
    damaged.lose_power();
    batch.damage();
    s.lose(is_join_request);
    damaged.start();
    s.pass(1s);
    for (size_t i = 0; i < 2; ++i) s.other(i, {&damaged}).lose_power();
    s.expect(recovery_at(s, damaged).ok(), "it could not be recovered");
    s.expect_value("key", "first");
    s.expect(has_file(damaged, ".damaged"), "the damaged files were deleted");
    return true;
  });
}

// ---- stop and leave ----

TEST(LifeCycle, StoppedNodesStayMembersEvenWithoutAQuorum) {
  expect_well_on_disks([](Script& s) {
    if (!founds_with_key(s)) return false;
    Place& first = s.leader();
    const NodeId id = first.member();
    first.stop();
    s.expect(exits(s, first), "the leader did not stop");
    const WorldTime stopped = s.now();
    s.expect(s.written(s.other(0, {&first}), "key", "second") && s.now() - stopped < 100ms,
             "a write waited for the stopped node");
    for (size_t i = 0; i < 2; ++i) {
      s.other(i, {&first}).stop();
      s.expect(exits(s, s.other(i, {&first})), "a node did not stop");
    }
    s.lose_power();
    s.start_all();
    s.expect_value("key", "second");
    s.expect(s.failure().empty() && first.member() == id, "it lost its id");
    return true;
  });
}

TEST(LifeCycle, OnlyTheLastVoterKeepsItsFilesWhenItLeaves) {
  Swarm swarm = Script::durable();
  swarm.outage_max = 1000h;  // a node that has left is not started again
  expect_well(
      [](Script& s) {
        if (!founds_with_key(s)) return false;
        for (size_t i = 0; i < 3; ++i) {
          s.expect(leaves(s, s.at(i)), "a node did not leave");
          s.expect(has_file(s.at(i), "log-") == (i == 2), "the wrong files were kept");
        }
        s.lose_power();
        s.start_all();
        s.expect_value("key", "first");
        return true;
      },
      swarm);
}

TEST(LifeCycle, ANodeThatCannotLeaveKeepsItsFiles) {
  expect_well_on_disks([](Script& s) {
    if (!founds_with_key(s)) return false;
    s.isolate(s.at(0));
    s.expect(!leaves(s, s.at(0)) && has_file(s.at(0), "log-"), "it left without a quorum");
    return true;
  });
}

// ---- recovery ----

bool recovery_on_a_stalled_disk(Script& s) {
  if (!founds_with_key(s)) return false;
  Place& survivor = s.at(0);
  const ClusterId lost = survivor.core().cluster();
  s.at(1).lose_power();
  s.at(2).lose_power();
  if (!reaches_no_quorum(s, survivor)) return false;
  survivor.disk().stall();
  const auto done = s.recover(survivor, true);
  s.pass(3s);
  const bool was_reported = done->has_value();
  survivor.lose_power();
  survivor.disk().unstall();
  survivor.start();
  if (!s.pass_until([&] { return survivor.core().replica() != nullptr; })) return false;
  s.expect(!was_reported || survivor.core().cluster() != lost, "a reported recovery was undone");
  return true;
}
TEST(LifeCycle, ARecoveryCountsOnlyOnceItIsSaved) {
  expect_well_on_disks(recovery_on_a_stalled_disk);
}

bool two_that_were_told_crash(Script& s) {
  if (!founds_with_key(s)) return false;
  Place& heir = s.at(0);
  Place& one = s.at(1);
  Place& other = s.at(2);
  s.isolate(heir);
  s.cut(one, other);
  if (!recovery_at(s, heir).ok() || !s.written(heir, "key", "second")) return false;
  const NodeId id = one.id();
  const NodeId other_id = other.id();
  s.lose(is_join_request);
  s.rejoin(heir);
  if (!s.pass_until([&] { return one.id() != id && other.id() != other_id; })) return false;
  s.lose_power();
  s.lose(nullptr);
  s.mend(one, other);
  one.start();
  other.start();
  s.pass(8s);
  s.expect(!Script::leads(one) && !Script::leads(other), "the old cluster has formed again");
  heir.start();
  s.expect_value("key", "second");
  return true;
}
TEST(LifeCycle, NodesRememberThatTheClusterWasRecovered) {
  expect_well_on_disks(two_that_were_told_crash);
}

TEST(LifeCycle, AnOldMajorityThatRestartsWithTheRecoveredNodeJoinsIt) {
  expect_well_on_disks([](Script& s) {
    if (!founds_with_key(s)) return false;
    s.at(1).lose_power();
    s.at(2).lose_power();
    if (!recovery_at(s, s.at(0)).ok() || !s.written(s.at(0), "key", "second")) return false;
    s.lose_power();
    s.start_all();
    s.expect_value("key", "second");
    return true;
  });
}

TEST(LifeCycle, ARecoveryKeepsDamagedFilesWhoseChecksumsAreValid) {
  Script s(1, Script::durable(1));
  ASSERT_TRUE(founds_with_key(s));
  Place& only = s.at(0);
  const LogIndex next = only.core().replica()->last().next();
  s.lose_power();
  DiskImage image = only.disk().copy();
  {
    disk::TestDirectory directory(image.files, disk::Sizes::tiny());
    directory.load_all();
    directory.resume();
    directory.append({next, Term(9), /*kind=*/99, SharedBytes()});
    ASSERT_TRUE(directory.settle());
  }
  image.member = {};
  image.was_harmed = true;
  only.disk().restore(std::move(image));
  only.start();
  ASSERT_TRUE(reaches_no_quorum(s, only));
  const std::string advice = only.core().status(only.clock().now()).waiting_for;
  EXPECT_NE(advice.find("/data/log-*: entry"), std::string::npos) << advice;
  EXPECT_TRUE(recovery_at(s, only).ok());
  s.expect_value("key", "first");
  EXPECT_TRUE(has_file(only, "log-1.damaged"));
  EXPECT_EQ(s.failure(), "");
}

TEST(LifeCycle, NodesWithoutTheirSnapshotsDoNotStartEmptyBesideACopy) {
  Script s(1, Script::durable());
  ASSERT_TRUE(founds_with_key(s) && s.saved(s.at(1)) && s.saved(s.at(2)));
  s.lose_power();
  for (const size_t i : {1U, 2U}) s.at(i).disk().flip_bit(s.at(i).disk().newest("snapshot-"), 20);
  s.start_all();
  EXPECT_NE(recovery_at(s, s.at(1)).message().find("may have a copy"), std::string::npos);
  EXPECT_TRUE(recovery_at(s, s.at(0)).ok());
  s.expect_value("key", "first");
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(has_file(s.at(i), ".damaged"), i > 0);
  EXPECT_EQ(s.failure(), "");
}

TEST(LifeCycle, ARecoveryWaitsForANodeThatIsLoading) {
  expect_well_on_disks([](Script& s) {
    if (!founds_with_key(s)) return false;
    s.at(1).lose_power();
    s.at(2).lose_power();
    s.at(1).disk().stall();
    s.at(1).start();
    const Status status = recovery_at(s, s.at(0));
    s.expect(status.message().find("is starting") != std::string::npos, "it did not wait");
    s.at(1).disk().unstall();
    s.expect_value("key", "first");
    return true;
  });
}

// One node is intact but lacks the last write, one has it before its damage, and one is wiped.
TEST(LifeCycle, ARecoverySurvivesAPowerLossAtEachStep) {
  for (const bool strikes_heir : {true, false}) {
    at_each_operation(Script::durable(), [&](Script& s, auto arm, const bool& has_struck) {
      ASSERT_TRUE(founds_with_key(s));
      Place& heir = s.leader();
      Place& intact = s.other(0, {&heir});
      intact.lose_power();
      ASSERT_TRUE(s.written(heir, "key", "second"));
      const NextBatch batch(heir);
      ASSERT_TRUE(s.written(heir, "other", "lost"));
      s.lose_power();
      batch.damage();
      s.other(1, {&heir}).disk().wipe();
      s.start_all();
      ASSERT_TRUE(reaches_no_quorum(s, heir) && reaches_no_quorum(s, intact));
      const ClusterId lost = heir.core().cluster();
      Place& struck = strikes_heir ? heir : intact;
      arm(struck);
      s.recover(intact, true);
      ASSERT_TRUE(s.pass_until([&] {
        return has_struck || (struck.core().cluster() != lost && Script::has_lease(struck) &&
                              struck.disk_status().state == node::DiskStatus::State::kOk);
      }));
      if (!has_struck) return;
      s.start_all();
      ASSERT_TRUE(s.pass_until([&] { return heir.core().replica() != nullptr; }));
      if (heir.core().cluster() == lost)
        s.expect(recovery_at(s, intact).ok(), "no second recovery");
      s.expect_value("key", "second");
    });
  }
}

}  // namespace
}  // namespace ram::sim::life_cycle
