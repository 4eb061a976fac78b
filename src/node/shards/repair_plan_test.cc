#include "node/shards/repair_plan.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ram::node {
namespace {

class RepairPlan : public ::testing::Test {
 protected:
  using Kind = RepairStep::Kind;

  static ShardReport shard(const std::string& name, SlotRange range, const std::string& parent) {
    const ClusterId id{1, range.first};
    return {.cluster = id,
            .table = {ShardSelf{{7, 7}, name, range, parent, id, id}, Revision(5)},
            .own = {name,
                    range.first,
                    id,
                    id,
                    {Revision(10 + range.first), LogIndex(1)},
                    {},
                    {},
                    range.end},
            .listened = kShardListenTime};
  }

  static ShardReport recovered(ShardReport report) {
    ++report.cluster.high;
    report.own.cluster = report.cluster;
    report.in_doubt = true;
    return report;
  }

  void take_slots_back() { a_.table.self->epoch = a_.own.epoch = 50; }

  void grant_b() {
    a_.table.self->state = ShardState::kGranted;
    a_.table.self->split = ShardSplit{"b", b_.own.first, b_.cluster};
  }

  // Returns the first step that asks nobody. Only `running` answer.
  static Result<RepairStep> plan(RepairInput input, const std::vector<ShardReport>& running) {
    while (true) {
      Result<RepairStep> step = plan_repair(input);
      if (!step.ok() || step->kind != Kind::kAsk) return step;
      input.asked.push_back(step->shard);
      for (const ShardReport& other : running) {
        if (other.own.name == step->shard.name) input.answers.push_back(other);
      }
    }
  }

  static std::string outcome(const RepairInput& input, const std::vector<ShardReport>& running) {
    const Result<RepairStep> step = plan(input, running);
    if (!step.ok()) return step.status().message().substr(0, step.status().message().find(';'));
    if (step->kind == Kind::kFence) return "fence " + step->shard.name;
    if (step->kind != Kind::kSend) return step->kind == Kind::kDone ? "done" : "listen";
    const ShardSelf& self = *step->request.change.self;
    return std::string(shard_state_name(self.state)) + " " + std::to_string(self.range.first) +
           " " + std::to_string(self.range.end);
  }

  void SetUp() override {
    b_.table.map = {a_.own};
    c_.table.map = {a_.own, b_.own};
  }

  ShardReport a_ = shard("a", kAllSlots, "");  // it knows of no split
  ShardReport b_ = shard("b", {100, 200}, "a");
  ShardReport c_ = shard("c", {200, kSlotCount}, "b");
};

TEST_F(RepairPlan, ListensBeforeItDecides) {
  EXPECT_EQ(outcome({a_}, {}), "done");
  EXPECT_EQ(outcome({recovered(a_)}, {}), "serving 0 16384");
  a_.listened /= 2;
  EXPECT_EQ(outcome({recovered(a_)}, {}), "listen");
}

TEST_F(RepairPlan, FindsAForgottenChildInTheMapOfACaller) {
  a_.callers = {{{7, 7}, c_.own}, {{8, 8}, shard("foreign", {50, 60}, "").own}};
  EXPECT_EQ(outcome({recovered(a_)}, {c_}), "shard b does not answer");
  EXPECT_EQ(outcome({recovered(a_), {"b"}}, {c_}), "serving 0 100");
  const SetShard change = plan({recovered(a_)}, {b_, c_})->request.change;
  EXPECT_EQ(change.expected, Revision(5));
  EXPECT_EQ(change.revision_floor, c_.own.version.revision + (uint64_t{1} << 40U));
  EXPECT_EQ(change.rows, (ShardMap{a_.own, b_.own, c_.own}));
  EXPECT_TRUE(change.self->unswept);
}

TEST_F(RepairPlan, TakesGrantedSlotsBackOnlyFromADeadOrFencedChild) {
  grant_b();
  EXPECT_EQ(outcome({a_, {"b"}}, {}), "doubt 0 16384");
  EXPECT_EQ(outcome({recovered(a_)}, {}), "shard b does not answer");
  EXPECT_EQ(outcome({recovered(a_), {"b"}}, {}), "serving 0 16384");
  EXPECT_EQ(outcome({recovered(a_), {"b"}}, {b_}), "serving 0 100");
  b_.table.self->state = ShardState::kWaiting;
  EXPECT_EQ(outcome({recovered(a_)}, {b_}), "fence b");
  EXPECT_EQ(outcome({.own = recovered(a_), .fenced = {b_.cluster}}, {b_}), "serving 0 16384");
  b_.table.self->split_id = {9, 9};
  EXPECT_EQ(outcome({recovered(a_)}, {b_}), "shard b does not answer");
}

TEST_F(RepairPlan, AChildServesOnlyIfAnotherShardConfirmsIt) {
  EXPECT_EQ(outcome({.own = recovered(b_), .accept_loss = true}, {a_}), "waiting 100 200");
  EXPECT_EQ(outcome({recovered(b_)}, {recovered(a_)}), "the parent shard a is in doubt too");
  EXPECT_EQ(outcome({recovered(b_), {"a"}}, {}),
            "only the parent shard a can confirm that b has started");
  EXPECT_EQ(outcome({.own = recovered(b_), .without = {"a"}, .answers = {c_}}, {}),
            "serving 100 200");
  grant_b();
  EXPECT_EQ(outcome({recovered(b_)}, {a_}), "serving 100 200");
}

TEST_F(RepairPlan, FencesAWaitingGrandchild) {
  b_.table.self->state = c_.table.self->state = ShardState::kWaiting;
  EXPECT_EQ(outcome({.own = recovered(a_), .answers = {b_, c_}, .fenced = {b_.cluster}}, {}),
            "fence c");
}

TEST_F(RepairPlan, RefusesSlotsThatTheParentHasTakenBack) {
  EXPECT_EQ(outcome({.own = recovered(b_), .answers = {c_}}, {a_}),
            "another cluster serves slot 100 as shard a");
}

TEST_F(RepairPlan, TheEpochFollowsTheClockAndAllThatTheRepairSees) {
  RepairInput input{.own = recovered(a_), .time = WallMs(70)};
  EXPECT_EQ(plan(input, {})->request.change.self->epoch, 70U);
  b_.own.epoch = 90;
  input.answers = {b_};
  EXPECT_EQ(plan(input, {})->request.change.self->epoch, 91U);
}

TEST_F(RepairPlan, ASecondRepairReturnsNoSlotsToALostChild) {
  const ShardReport before = a_;
  take_slots_back();
  a_.callers = {{{7, 7}, b_.own}};
  EXPECT_EQ(outcome({recovered(a_)}, {}), "serving 0 16384");
  EXPECT_EQ(outcome({recovered(a_)}, {recovered(b_)}), "serving 0 16384");
  EXPECT_EQ(outcome({recovered(a_)}, {b_}),
            "an earlier repair has taken the slots of shard b back");
  // The survivor has missed the first repair, but a third shard has heard of it.
  a_.own.end = 200;
  merge_row(c_.table.map, a_.own);
  merge_row(c_.table.map, b_.own);
  EXPECT_EQ(c_.table.map, ShardMap{a_.own});
  RepairInput input{.own = recovered(before), .answers = {c_}};
  input.own.callers = a_.callers;
  EXPECT_EQ(outcome(input, {}), "serving 0 200");
}

TEST_F(RepairPlan, ASupersededChildKeepsItsDataIfItMayHaveServed) {
  take_slots_back();
  EXPECT_EQ(outcome({.own = recovered(b_), .answers = {c_}}, {a_}),
            "an earlier repair has taken the slots of shard b back");
  b_.table.self->unswept = true;
  EXPECT_EQ(outcome({recovered(b_)}, {a_}), "shard a has cancelled the split of b");
  b_.table.self->state = ShardState::kWaiting;
  EXPECT_EQ(outcome({recovered(b_)}, {a_}), "waiting 100 200");
}

TEST_F(RepairPlan, AnEmptyChildWaitsForTheRepairOfItsParent) {
  RepairInput input{.own = recovered(b_), .accept_loss = true, .answers = {c_}};
  input.own.table = {};
  EXPECT_EQ(outcome(input, {recovered(a_)}), "the parent shard a is in doubt too");
}

TEST_F(RepairPlan, AnEmptyClusterTakesTheRangeOfItsName) {
  a_.table.self->range.end = 100;
  RepairInput input{recovered(b_)};
  input.own.table = {};
  EXPECT_EQ(outcome(input, {}), "no other shard knows shard b");
  input.answers = {c_};
  EXPECT_EQ(outcome(input, {a_}), "shard b has lost its data");
  input.accept_loss = true;
  EXPECT_EQ(outcome(input, {a_}), "serving 100 200");
  EXPECT_EQ(outcome(input, {a_, b_}), "another cluster serves slot 100 as shard b");
  a_.table.self->deployment = {8, 8};
  EXPECT_EQ(outcome(input, {a_}), "the nodes that answer as shard a belong to another deployment");
}

}  // namespace
}  // namespace ram::node
