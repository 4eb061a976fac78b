#include "node/shards/repair_plan.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/reason.h"
#include "node/peer/member_description.h"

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
                    {{.id = NodeId(1), .address = name + ":7000"}},
                    range.end},
            .listened = kShardListenTime};
  }

  static ShardReport recovered(ShardReport report) {
    ++report.cluster.high;
    report.own.cluster = report.cluster;
    report.in_doubt = true;
    return report;
  }

  static ShardReport emptied(const ShardReport& report) {
    const ClusterId id{9, report.own.first};
    return {.cluster = id,
            .in_doubt = true,
            .own = {.name = report.own.name, .cluster = id, .members = report.own.members},
            .listened = kShardListenTime};
  }

  // The own report after the last step.
  static ShardReport repaired(const RepairInput& input, const std::vector<ShardReport>& running) {
    const SetShard change = plan(input, running)->request.change;
    const ShardSelf self = change.self.value_or(ShardSelf());
    ShardReport report = input.own;
    report.in_doubt = false;
    report.table = {self, Revision(1), change.rows};
    std::erase_if(report.table.map, [&](const ShardRow& row) { return row.name == self.name; });
    report.own.first = self.range.first;
    report.own.end = self.range.end;
    report.own.split_id = self.split_id;
    report.own.epoch = self.epoch;
    return report;
  }

  void finish_splits() {
    a_ = shard("a", {0, 100}, "");
    a_.table.map = {b_.own, c_.own};
    b_.table.map = {a_.own, c_.own};
    c_.table.map = {a_.own, b_.own};
  }

  Restore restore_of_all() const {
    return {.all_lost = true, .dumped = {a_.own, b_.own, c_.own}, .file = 77, .random = 5};
  }

  static RepairInput loaded(const ShardReport& own, Restore restore, SlotRange slots) {
    restore.loaded_into = own.cluster;
    restore.loaded = slots;
    return {.own = own, .restore = restore};
  }

  static std::string next_shard(Restore restore, const std::vector<ShardReport>& leaders,
                                const std::vector<std::string>& filled = {}) {
    const Result<std::optional<size_t>> next = next_to_restore(restore, leaders, filled);
    if (!next.ok()) return next.status().message().substr(0, next.status().message().find(';'));
    const std::optional<size_t> index = *next;
    return index ? leaders[*index].own.name : "done";
  }

  void take_slots_back() { a_.table.self->epoch = a_.own.epoch = 50; }

  void grant_b() {
    a_.table.self->state = ShardState::kGranted;
    a_.table.self->split = ShardSplit{"b", b_.own.first, b_.cluster};
    const MemberDescription founder{.name = "b1", .address = "b:7000"};
    a_.table.self->split->founders = {{NodeId(1), encode_description(founder)}};
  }

  // Returns the first step that neither asks nor defines. Only `running` answer.
  static Result<RepairStep> plan(RepairInput input, const std::vector<ShardReport>& running) {
    input.has_definitions = true;
    return next_step(std::move(input), running);
  }

  static Result<RepairStep> next_step(RepairInput input, const std::vector<ShardReport>& running) {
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
    if (step->kind == Kind::kLoad) {
      return "load " + std::to_string(step->slots.first) + " " + std::to_string(step->slots.end);
    }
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

TEST_F(RepairPlan, AStartedShardAnswersByHavingNoData) {
  finish_splits();
  RepairInput input{.own = emptied(a_), .accept_loss = true, .answers = {c_}};
  EXPECT_EQ(reason_of(plan(input, {}).status()), Reason::kShardSilent);
  input.empty = {b_.own};
  EXPECT_EQ(outcome(input, {}), "serving 0 100");
  // Another map says that it has moved.
  ++b_.own.version.applied.value;
  b_.own.members.front().address = "elsewhere:7000";
  input.own.callers = {{{7, 7}, b_.own}};
  EXPECT_EQ(outcome(input, {}), "shard b does not answer");
}

TEST_F(RepairPlan, EmptyFoundersDoNotProveThatAGrantedChildIsDead) {
  grant_b();
  EXPECT_EQ(outcome({.own = recovered(a_), .empty = {b_.own}}, {}), "shard b does not answer");
}

TEST_F(RepairPlan, ARefusalProvesThatTheShardRuns) {
  finish_splits();
  RepairInput input{.own = emptied(b_), .accept_loss = true, .answers = {c_}, .refused = {a_.own}};
  EXPECT_EQ(plan(input, {}).status().message().find("--without"), std::string::npos);
  input.without = {"a"};
  EXPECT_EQ(outcome(input, {}), "shard a runs, but refuses this command");
  EXPECT_NE(plan(input, {}).status().message().find("stop that service"), std::string::npos);
  input.refused.clear();
  EXPECT_EQ(outcome(input, {}), "serving 100 200");
}

TEST_F(RepairPlan, AsksAShardInDoubtThatHasCalled) {
  a_.calls = {{{8, 8}, shard("foreign", {50, 60}, "").own}, {{}, c_.own}};
  EXPECT_EQ(outcome({recovered(a_)}, {}), "serving 0 16384");
  a_.calls.push_back({{7, 7}, recovered(b_).own, ShardState::kDoubt});
  EXPECT_EQ(outcome({recovered(a_)}, {}), "shard b does not answer");
  EXPECT_EQ(outcome({recovered(a_)}, {recovered(b_)}), "serving 0 100");
}

TEST_F(RepairPlan, IntroducesOnlyShardsThatServeSeparateSlots) {
  EXPECT_FALSE(plan_introduction(a_, b_).ok());
  EXPECT_FALSE(plan_introduction(b_, a_).ok());
  grant_b();
  EXPECT_TRUE(plan_introduction(a_, b_).ok());
  finish_splits();
  const auto requests = plan_introduction(a_, c_);
  ASSERT_TRUE(requests.ok());
  EXPECT_EQ(requests->first.cluster, a_.cluster);
  EXPECT_EQ(requests->first.change, (SetShard{.expected = Revision(5), .rows = {c_.own}}));
  EXPECT_EQ(requests->second.change.rows, ShardMap{a_.own});
  for (const ShardReport& other : {a_, recovered(b_), emptied(b_), ShardReport()}) {
    EXPECT_EQ(plan_introduction(a_, other).status().code(), Code::kInvalid);
  }
  b_.table.self->deployment = {8, 8};
  EXPECT_FALSE(plan_introduction(a_, b_).ok());
  // A repair has given its name to another cluster.
  a_.table.map.back().cluster = {9, 9};
  a_.table.map.back().epoch = 50;
  EXPECT_FALSE(plan_introduction(a_, c_).ok());
}

using RestorePlan = RepairPlan;

TEST_F(RestorePlan, ALostShardTakesItsDefinitionsFromTheSurvivors) {
  finish_splits();
  const Restore restore{.survivors = {a_.own}};
  const Result<RepairStep> step = next_step({.own = emptied(b_), .restore = restore}, {a_, c_});
  ASSERT_EQ(step->kind, Kind::kDefine);
  EXPECT_EQ(step->sources, (ShardMap{a_.own, c_.own}));
}

TEST_F(RestorePlan, LoadsAgainIntoAnotherClusterOrRange) {
  finish_splits();
  RepairInput input = loaded(emptied(b_), {.survivors = {a_.own}}, {100, 200});
  EXPECT_EQ(outcome(input, {a_, c_}), "serving 100 200");
  EXPECT_EQ(outcome(loaded(emptied(b_), {.survivors = {a_.own}}, {100, 150}), {a_, c_}),
            "load 100 200");
  ++input.own.cluster.high;
  EXPECT_EQ(outcome(input, {a_, c_}), "load 100 200");
  input.own = recovered(b_);
  EXPECT_EQ(outcome(input, {a_, c_}), "done");
}

TEST_F(RestorePlan, RaisesTheRevisionBeforeItLoadsAndWhenItServes) {
  finish_splits();
  const auto floors = [](const ShardReport& own, const Restore& restore, SlotRange slots,
                         const std::vector<ShardReport>& running) {
    const Revision early =
        plan({.own = own, .restore = restore}, running)->request.change.revision_floor;
    RepairInput input = loaded(own, restore, slots);
    input.own.own.version.revision = early.next();
    EXPECT_EQ(plan(input, running)->request.change.revision_floor, early);
    return early;
  };
  const Revision high(uint64_t{1} << 45U);
  EXPECT_EQ(floors(emptied(b_), {.floor = high, .survivors = {a_.own}}, {100, 200}, {a_, c_}),
            high);
  EXPECT_EQ(floors(emptied(b_), {.survivors = {a_.own}}, {100, 200}, {a_, c_}),
            c_.own.version.revision + (uint64_t{1} << 40U));

  Restore restore = restore_of_all();
  restore.floor = high;
  EXPECT_EQ(floors(emptied(a_), restore, {0, 100}, {}), high);
  ShardReport first = repaired(loaded(emptied(a_), restore, {0, 100}), {});
  first.own.version.revision = high.next();
  restore.survivors = {first.own};
  EXPECT_EQ(floors(emptied(b_), restore, {100, 200}, {first}), high);
}

TEST_F(RestorePlan, FillsOnlyEmptyShardsInSlotOrder) {
  finish_splits();
  EXPECT_EQ(next_shard({}, {a_, b_, c_}), "done");
  EXPECT_EQ(next_shard({}, {c_, emptied(b_), emptied(a_)}), "a");
  EXPECT_EQ(next_shard({}, {c_, emptied(b_), emptied(a_)}, {"a"}), "b");
  EXPECT_EQ(next_shard({}, {c_, b_, emptied(a_)}, {"a"}),
            "shard a has keys that are not from this dump, and was left alone");
  EXPECT_EQ(next_shard({}, {a_, c_}), "shard b has no leader");
  EXPECT_EQ(next_shard({}, {a_, b_, recovered(c_)}), "shard c is in doubt, and keeps its data");
}

TEST_F(RestorePlan, DoesNotReplaceAShardThatASurvivorStillHears) {
  finish_splits();
  b_.own.leader = NodeId(1);
  c_.calls = {{{7, 7}, a_.own, ShardState::kServing}, {{7, 7}, b_.own, ShardState::kServing}};
  ShardReport empty = emptied(b_);
  EXPECT_EQ(next_shard({}, {empty, a_, c_}), "b");  // it has the address of the caller
  empty.own.members.front().address = "elsewhere:7000";
  Restore restore;
  EXPECT_EQ(next_to_restore(restore, {empty, a_, c_}, {}).status().code(), Code::kUnavailable);
  EXPECT_EQ(next_shard({}, {empty, a_, c_}),
            "shard c still hears another cluster that serves as shard b");
  c_.calls.back().deployment = {8, 8};
  EXPECT_EQ(next_shard({}, {empty, a_, c_}), "b");
  c_.calls.pop_back();
  EXPECT_EQ(next_shard({}, {empty, a_, c_}), "b");
}

TEST_F(RestorePlan, SilenceIsNoTotalLoss) {
  finish_splits();
  Restore restore;
  EXPECT_EQ(reason_of(next_to_restore(restore, {emptied(a_)}, {}).status()),
            Reason::kNoShardHasData);
  restore = restore_of_all();
  EXPECT_EQ(next_shard(restore, {emptied(a_)}), "a");
  EXPECT_EQ(reason_of(next_to_restore(restore, {emptied(a_), c_}, {}).status()),
            Reason::kNotAllLost);
  RepairInput input{.own = emptied(a_), .restore = restore_of_all()};
  input.own.callers = {{{7, 7}, b_.own}};
  EXPECT_EQ(outcome(input, {}), "shard b does not answer");
  EXPECT_EQ(reason_of(plan(input, {b_}).status()), Reason::kNotAllLost);
  // It runs, and only its client port is unreachable.
  input.own.calls = {{{7, 7}, b_.own, ShardState::kServing}};
  input.without = {"b"};
  EXPECT_EQ(reason_of(plan(input, {}).status()), Reason::kNotAllLost);
  input.empty = {b_.own};
  EXPECT_EQ(outcome(input, {}), "load 0 100");
  input.own.listened /= 2;
  EXPECT_EQ(outcome(input, {}), "listen");
}

TEST_F(RestorePlan, AllLostNeedsTheFirstShardOfAWholeDump) {
  finish_splits();
  Restore restore = restore_of_all();
  EXPECT_EQ(outcome({.own = emptied(b_), .restore = restore}, {}), "this is a node of shard b");
  restore.dumped = {a_.own, c_.own};
  EXPECT_EQ(outcome({.own = emptied(a_), .restore = restore}, {}),
            "no shard of the dump begins at slot 100");
  restore.dumped = {};
  EXPECT_EQ(outcome({.own = emptied(a_), .restore = restore}, {}), "load 0 16384");
}

TEST_F(RestorePlan, AfterATotalLossRowsWithoutMembersKeepTheRanges) {
  finish_splits();
  Restore restore = restore_of_all();
  const ShardReport first = repaired(loaded(emptied(a_), restore, {0, 100}), {});
  ASSERT_EQ(first.table.map.size(), 2U);
  EXPECT_TRUE(first.table.map[0].members.empty());
  EXPECT_NE(first.table.map[0].split_id, first.table.map[1].split_id);

  // Another run resumes, but not one with another file.
  ++restore.random;
  EXPECT_EQ(next_shard({.all_lost = true, .file = 78}, {first, emptied(b_)}),
            "shard a has its data, so not all is lost");
  ASSERT_TRUE(next_to_restore(restore, {first, emptied(b_)}, {}).ok());
  const RepairInput input = loaded(emptied(b_), restore, {100, 200});
  ASSERT_EQ(outcome(input, {first}), "serving 100 200");
  EXPECT_EQ(next_step(input, {first})->sources, ShardMap());

  // Once it has served, the dump's users are out of date.
  ShardReport informed = first;
  merge_row(informed.table.map, repaired(input, {first}).own);
  EXPECT_EQ(next_step(input, {informed})->sources, ShardMap{first.own});
}

}  // namespace
}  // namespace ram::node
