// Splits without random faults. The simulator has those, and disks.

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/shard_admin.h"
#include "node/shards/repair_plan.h"
#include "node/testing/test_village.h"
#include "value/testing/testing.h"

namespace ram::node {
namespace {

// Node 0 is shard a. Nodes 1 to 3 are for shard b, and node 4 is spare.
class NodeCoreSplit : public ::testing::Test {
 protected:
  void SetUp() override {
    village.configure([this](size_t at, CoreOptions& options) {
      options.shard = at == 0 ? "a" : spare_shard;
      options.join = {"n0:1"};
      options.non_voting = at == 4;
      options.limits.log_entries = options.limits.transfer_log_entries = 20;
      if (at == 0 || at == 4) return;
      options.shard = "b";
      options.join = {"n1:1", "n2:1", "n3:1"};
      options.split_from = {"n0:1"};
    });
    for (size_t at = 0; at < 5; ++at) village.kill(at);
    village.run(5ms);
    for (size_t at = 0; at < 4; ++at) village.start(at);
    ASSERT_TRUE(waits_for(1, "ram shard init"));
    ASSERT_TRUE(request(0, {.kind = ShardRequest::Kind::kInit, .name = "a"}).ok());
  }

  ShardReport report(size_t at) { return village.core(at).shard_report(village.now()); }
  ShardSelf self(size_t at) { return report(at).table.self.value_or(ShardSelf()); }
  // Retries until the result is final.
  Status request(size_t at, ShardRequest asked) {
    const auto result = std::make_shared<Status>(Status::unavailable("not asked"));
    (void)village.until([&] {
      if (result->ok() || result->code() == Code::kInvalid) return true;
      asked.cluster = report(at).cluster;
      asked.change.expected = report(at).table.self_revision;
      village.core(at).shard_admin(village.now(), asked, kNever,
                                   [result](const Status& status) { *result = status; });
      return false;
    });
    return *result;
  }
  Status split(const std::string& name = "b", uint16_t first = 8192) {
    return request(0, {.kind = ShardRequest::Kind::kSplit, .name = name, .first = first});
  }
  ::testing::AssertionResult finishes() {
    return village.until([this] { return !report(0).table.map.empty(); });
  }
  ::testing::AssertionResult waits_for(size_t at, const std::string& words) {
    return village.until([&] {
      return village.core(at).status(village.now()).waiting_for.find(words) != std::string::npos;
    });
  }

  // Shard b serves, but a hears nothing of it after GRANT.
  void start_child_unheard() {
    ASSERT_TRUE(split().ok());
    ASSERT_TRUE(village.until([this] { return self(0).state == ShardState::kGranted; }));
    for (size_t at = 1; at < 4; ++at) village.cut_one_way(at, 0);
    ASSERT_TRUE(village.until([this] { return self(1).state == ShardState::kServing; }));
  }
  void repair_without_child() {
    for (RepairInput input{report(0), {"b"}};;) {
      const Result<RepairStep> step = plan_repair(input);
      ASSERT_TRUE(step.ok());
      if (step->kind == RepairStep::Kind::kDone) return;
      if (step->kind == RepairStep::Kind::kAsk) {
        input.asked.push_back(step->shard);
      } else {
        ASSERT_TRUE(request(0, step->request).ok());
        input.own = report(0);
      }
    }
  }
  // Bypasses the leader's check that all members have --shard.
  Status force_grant() {
    ShardSelf granted = self(0).in_state(ShardState::kGranted);
    granted.split = ShardSplit{"c", 8192, {1, 1}, {}, report(0).own};
    return request(0, {.change = {.self = granted}});
  }
  ::testing::AssertionResult spare_discards_its_data() {
    return village.until(
        [this] { return village.lines_with("--shard a; this node discards its data") == 1; });
  }

  std::string spare_shard;
  Village village{5};
};

TEST_F(NodeCoreSplit, TheChildStartsWithTheDataBeforeAnyElectionTimeout) {
  ASSERT_GE(slot_of("foo"), 8192);
  ASSERT_TRUE(village.write_and_wait(0, "foo", "v"));
  ASSERT_TRUE(split().ok());
  EXPECT_FALSE(village.leased(1));
  const Instant stopped = village.now();
  ASSERT_TRUE(finishes());
  EXPECT_LT(village.now() - stopped, 40ms);
  EXPECT_EQ(village.read(3, "foo"), "v");
  EXPECT_EQ(self(0).range, (SlotRange{0, 8192}));
  EXPECT_EQ(self(3).range, (SlotRange{8192, kSlotCount}));
  EXPECT_TRUE(
      village.until([&] { return village.core(0).reporter().members(village.now()).size() == 1; }));
  EXPECT_EQ(village.lines_with("another cluster"), 0U);
}

TEST_F(NodeCoreSplit, FoundersWithoutALeaderAreCancelledAndCopyAgain) {
  village.cut(1, 2);
  village.cut(1, 3);
  village.cut(2, 3);
  ASSERT_TRUE(split().ok());
  ASSERT_TRUE(village.until([&] { return village.lines_with("has cancelled the split") == 3; }));
  EXPECT_NE(report(0).why_cancelled.find("no leader"), std::string::npos);
  EXPECT_EQ(self(0).state, ShardState::kServing);
  village.mend();
  ASSERT_TRUE(split().ok());
  EXPECT_TRUE(finishes());
}

TEST_F(NodeCoreSplit, ImpossibleSplitsFailAtOnce) {
  EXPECT_EQ(split("a").code(), Code::kInvalid);
  EXPECT_EQ(split("B").code(), Code::kInvalid);
  EXPECT_EQ(split("b", 0).code(), Code::kInvalid);
  EXPECT_EQ(split("b", kSlotCount).code(), Code::kInvalid);
  village.start(4);
  ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  EXPECT_EQ(split().message(),
            "node n4 is part of a program, and a program cannot embed a node of a shard; stop it, "
            "and let it use a Redis client");
}

TEST_F(NodeCoreSplit, WaitCountsNoCopies) {
  village.start(4);
  ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  ASSERT_TRUE(village.write_and_wait(0, "foo", "v"));
  for (const size_t at : {0U, 4U}) {
    std::optional<size_t> count;
    village.core(at).wait_for_copies(village.now(), 2, village.now() + 200ms,
                                     [&count](size_t reached) { count = reached; });
    ASSERT_TRUE(village.until([&] { return count.has_value(); }));
    EXPECT_EQ(count, 1U);
  }
}

TEST_F(NodeCoreSplit, ASmallCopyIsRefused) {
  village.kill(1);
  village.set_memory(1, size_t{1} << 20U);
  village.start(1);
  EXPECT_TRUE(waits_for(1, "would lower the memory limit"));
}

TEST_F(NodeCoreSplit, AfterASplitAJoinerNeedsTheShardsName) {
  ASSERT_TRUE(split().ok());
  ASSERT_TRUE(finishes());
  for (const char* const flag : {"", "c"}) {
    spare_shard = flag;
    village.start(4);
    EXPECT_TRUE(waits_for(4, "start this node with --shard a"));
    village.kill(4);
  }
}

TEST_F(NodeCoreSplit, AChildThatHasLostAllNodesReturnsInDoubt) {
  ASSERT_TRUE(split().ok());
  ASSERT_TRUE(finishes());
  for (size_t at = 1; at < 4; ++at) village.kill(at);
  for (size_t at = 1; at < 4; ++at) village.start(at);
  ASSERT_TRUE(village.until([&] { return !report(1).callers.empty(); }));
  EXPECT_TRUE(report(1).in_doubt);
  EXPECT_EQ(report(1).callers.front().row.name, "a");
}

TEST_F(NodeCoreSplit, AnEmptyParentCannotBeInitializedAgain) {
  ASSERT_TRUE(split().ok());
  ASSERT_TRUE(finishes());
  village.kill(0);
  village.start(0);
  EXPECT_EQ(request(0, {.kind = ShardRequest::Kind::kInit, .name = "a"}).code(), Code::kInvalid);
}

TEST_F(NodeCoreSplit, ALateHintOfALostChildUndoesNoRepair) {
  ASSERT_NO_FATAL_FAILURE(start_child_unheard());
  const ShardHint hint{self(1).deployment, false, report(1).own, report(1).table.map};
  const Peer sender{village.id(1), "n1:1"};
  const auto deliver_to = [&](size_t at) {
    village.core(at).receive(village.now(), sender,
                             frame_of({hint.sender.cluster, sender.id, NodeId()}, hint));
    village.run(50ms);
  };
  for (size_t at = 1; at < 4; ++at) village.kill(at);
  ASSERT_NO_FATAL_FAILURE(repair_without_child());
  ASSERT_TRUE(village.write_and_wait(0, "foo", "new"));
  deliver_to(0);
  ASSERT_FALSE(report(0).in_doubt);
  EXPECT_TRUE(report(0).table.map.empty());

  // The next child has the lost one's first slot inside its range.
  village.mend();
  for (size_t at = 1; at < 4; ++at) village.start(at);
  ASSERT_TRUE(split("b", 4000).ok());
  ASSERT_TRUE(finishes());
  for (size_t at = 0; at < 4; ++at) deliver_to(at);
  EXPECT_FALSE(report(0).in_doubt || report(2).in_doubt);
  EXPECT_EQ(self(2).epoch, self(0).epoch);
  EXPECT_EQ(village.read(2, "foo"), "new");
}

TEST_F(NodeCoreSplit, ARunningChildThatWasDeclaredDeadStopsAndKeepsItsData) {
  ASSERT_NO_FATAL_FAILURE(start_child_unheard());
  ASSERT_TRUE(village.write_and_wait(1, "foo", "child"));
  ASSERT_NO_FATAL_FAILURE(repair_without_child());
  ASSERT_TRUE(village.write_and_wait(0, "foo", "parent"));
  village.mend();
  ASSERT_TRUE(village.until([&] { return report(1).in_doubt; }));
  village.run(3s);
  EXPECT_FALSE(report(0).in_doubt);
  EXPECT_EQ(village.read(0, "foo"), "parent");
  EXPECT_EQ(village.in_memory(1, "foo"), "child");
  EXPECT_EQ(village.lines_with("a repair has taken back"), 1U);
}

TEST_F(NodeCoreSplit, AMemberWithoutTheFlagStopsWhenTheLogShowsASplit) {
  village.start(4);
  ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  ASSERT_TRUE(force_grant().ok());
  EXPECT_TRUE(spare_discards_its_data());
  EXPECT_TRUE(waits_for(4, "start this node with --shard a"));
}

TEST_F(NodeCoreSplit, AMemberWithoutTheFlagStopsWhenASnapshotShowsASplit) {
  village.start(4);
  ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  village.cut_off(4, true);
  ASSERT_TRUE(force_grant().ok());
  village.run(1s);
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(village.write_and_wait(0, "bar", "v"));
  const size_t snapshots = village.states();
  village.cut_off(4, false);
  EXPECT_TRUE(spare_discards_its_data());
  EXPECT_GT(village.states(), snapshots);
}

TEST_F(NodeCoreSplit, AMessageReachesTheChildBetweenGrantAndFinish) {
  ASSERT_NO_FATAL_FAILURE(start_child_unheard());
  std::string heard;
  const Result<Subscription> subscription = village.audience(3).subscribe(
      {ChannelKind::kPlain, "c"}, [&heard](const Result<Message>& message) {
        if (message.ok()) heard += message->text;
      });
  const auto publish_at_parent = [this](std::string_view text) {
    const value::Operation message{
        .kind = value::OperationKind::kPublish, .key = "c", .value = text};
    village.write(0, value::testing::Transaction().operation(message).bytes());
    village.run(50ms);
  };
  publish_at_parent("1");
  EXPECT_EQ(self(0).state, ShardState::kGranted);
  EXPECT_EQ(heard, "1");
  village.mend();
  ASSERT_TRUE(finishes());
  publish_at_parent("2");
  EXPECT_EQ(heard, "12");
}

TEST_F(NodeCoreSplit, ARecoveryAcknowledgesNoWrite) {
  ASSERT_TRUE(split().ok());
  ASSERT_TRUE(finishes());
  size_t leader = 1;
  while (village.id(leader) != report(1).own.leader) ASSERT_LT(++leader, 4U);
  village.cut_off(leader, true);
  const auto write = village.write(leader, put("foo", "v"));
  ASSERT_TRUE(waits_for(leader, "ram recover"));
  ASSERT_FALSE(write->has_value());
  village.core(leader).recovery().recover(village.now(), true, [](const Result<std::string>&) {});
  ASSERT_TRUE(village.until([&] { return report(leader).in_doubt; }));
  EXPECT_EQ(village.in_memory(leader, "foo"), "v");
  EXPECT_EQ(write->value_or(Status()).code(), Code::kUnknownOutcome);
}

TEST_F(NodeCoreSplit, AForwardedMessageIsLoggedOnceAndGoesNoFurther) {
  ASSERT_TRUE(split().ok());
  ASSERT_TRUE(finishes());
  ASSERT_TRUE(village.until([&] { return !self(0).unswept && !self(1).unswept; }));
  const auto writes_after = [&](ClusterId deployment, uint64_t number) {
    const Peer from{NodeId(99), "elsewhere:1"};
    village.core(0).receive(
        village.now(), from,
        frame_of({{1, 1}, from.id, NodeId()}, ShardPublish{deployment, number, "channel", "text"}));
    village.run(50ms);
    uint64_t writes = 0;
    for (size_t at = 0; at < 4; ++at) writes += village.core(at).status(village.now()).writes;
    return writes;
  };
  const uint64_t before = writes_after(self(0).deployment, 1);
  EXPECT_EQ(writes_after(self(0).deployment, 2), before + 1);
  EXPECT_EQ(writes_after(self(0).deployment, 2), before + 1);
  EXPECT_EQ(writes_after({7, 7}, 3), before + 1);
}

}  // namespace
}  // namespace ram::node
