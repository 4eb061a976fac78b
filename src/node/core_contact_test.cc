// How shards find each other, and what their nodes report when they do not.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/shard_admin.h"
#include "base/users_table.h"
#include "node/testing/test_village.h"
#include "value/keys/key_events.h"
#include "value/tables/function_tables.h"
#include "value/testing/testing.h"

namespace ram::node {
namespace {

using ::testing::HasSubstr;

// Shard a has the nodes 0 and 1, and shard b has 2 and 3. The odd ones follow, because they have no
// vote. Node 4 is spare.
class NodeCoreContact : public ::testing::Test {
 protected:
  void start() {
    village.configure([this](size_t at, CoreOptions& options) {
      options.shard = at < 2 ? "a" : at < 4 ? "b" : "c";
      options.join = {at < 2 ? "n0:1" : at < 4 ? "n2:1" : "n4:1"};
      options.non_voting = at % 2 == 1;
      if (at >= 2) options.split_from = split_from;
    });
    for (size_t at = 0; at < 5; ++at) village.kill(at);
    village.run(5ms);
    for (size_t at = 0; at < 4; ++at) village.start(at);
    ASSERT_TRUE(village.until([this] { return report(0).listened > Duration(); }));
    ASSERT_TRUE(request(0, {.kind = ShardRequest::Kind::kInit, .name = "a"}).ok());
    ASSERT_TRUE(
        request(0, {.kind = ShardRequest::Kind::kSplit, .name = "b", .first = 8192, .nodes = 2})
            .ok());
    village.run(1500ms);
    ASSERT_EQ(status(1).other_shards.size(), 1U);
  }

  NodeStatus status(size_t at) { return village.core(at).status(village.now()); }
  ShardReport report(size_t at) { return village.core(at).shard_report(village.now()); }
  ShardSelf self(size_t at) { return report(at).table.self.value_or(ShardSelf()); }
  // Empty: the node does not report it.
  std::string reason(size_t at, HealthCode code) {
    const NodeStatus own = status(at);
    const auto found = std::ranges::find(own.reasons, code, &HealthReason::code);
    return found == own.reasons.end() ? "" : found->text;
  }
  // The nodes that report it, as in "01".
  std::string reporters_of(HealthCode code) {
    std::string nodes;
    for (size_t at = 0; at < 5; ++at) {
      if (village.lives(at) && !reason(at, code).empty()) nodes += std::to_string(at);
    }
    return nodes;
  }
  // Retries until the result is final.
  Status request(size_t at, ShardRequest asked) {
    const auto result = std::make_shared<Status>(Status::unavailable("not asked"));
    for (int i = 0; i < 200 && !result->ok() && result->code() != Code::kInvalid; ++i) {
      asked.cluster = report(at).cluster;
      asked.change.expected = report(at).table.self_revision;
      village.core(at).shard_admin(village.now(), asked, kNever,
                                   [result](const Status& ended) { *result = ended; });
      village.run(50ms);
    }
    return *result;
  }
  void apply(size_t at, const value::Operation& operation) {
    village.write(at, value::testing::Transaction().operation(operation).bytes());
    village.run(20ms);
  }
  void define(size_t at, std::string_view table, std::string_view key, std::string_view text) {
    apply(at, {.kind = value::OperationKind::kPut, .table = table, .key = key, .value = text});
  }
  void restart_empty(size_t first) {
    for (const size_t at : {first, first + 1}) village.kill(at);
    for (const size_t at : {first, first + 1}) village.start(at);
  }
  void part_shards() {
    for (const size_t of_a : {0U, 1U}) {
      for (const size_t of_b : {2U, 3U}) village.cut(of_a, of_b);
    }
  }
  // Both maps have addresses at which nobody listens, as after a move of all nodes.
  void outdate_maps() {
    part_shards();
    village.run(10ms);
    for (const auto& [at, other] : {std::pair(0U, 2U), std::pair(2U, 0U)}) {
      ShardRow row = report(other).own;
      row.version = report(at).table.map.front().version;
      row.version.applied = row.version.applied.next();
      for (ShardMember& member : row.members) member.address = "old-" + member.address;
      ASSERT_TRUE(request(at, {.change = {.rows = {row}}}).ok());
      for (int i = 0; i < 2; ++i) define(other, "t", "k", "v");
    }
    village.mend();
  }
  bool have_met() {
    return report(0).table.map.front().members == report(2).own.members &&
           report(2).table.map.front().members == report(0).own.members;
  }

  std::vector<std::string> split_from = {"n0:1"};
  Village village{5};
};

TEST_F(NodeCoreContact, MovedShardsMeetThroughSplitFrom) {
  ASSERT_NO_FATAL_FAILURE(start());
  ASSERT_NO_FATAL_FAILURE(outdate_maps());
  ASSERT_FALSE(have_met());
  village.run(3s);
  EXPECT_TRUE(have_met()) << "they do not meet";
}

TEST_F(NodeCoreContact, MovedShardsMeetThroughAFollower) {
  split_from = {"n1:1"};
  ASSERT_NO_FATAL_FAILURE(start());
  ASSERT_NO_FATAL_FAILURE(outdate_maps());
  village.run(3s);
  EXPECT_TRUE(have_met()) << "they do not meet";
}

TEST_F(NodeCoreContact, EveryNodeKnowsTheOtherShardsNodesAndHealth) {
  ASSERT_NO_FATAL_FAILURE(start());
  village.run(1s);
  for (const size_t at : {0U, 1U}) {
    const OtherShard other = status(at).other_shards.at(0);
    EXPECT_EQ(other.health, Health::kOk);
    EXPECT_EQ(other.term, status(2).term);
    ASSERT_EQ(other.nodes.size(), 2U);
    const auto leader = std::ranges::find_if(other.nodes, &OtherShard::Node::leader);
    EXPECT_EQ(leader->name, "n2");
    EXPECT_EQ(leader->version, status(2).version);
  }
}

TEST_F(NodeCoreContact, EveryMemberReportsASilentShardAndNoCopyDoes) {
  ASSERT_NO_FATAL_FAILURE(start());
  village.start(4);
  village.run(6s);
  ASSERT_EQ(report(0).copies.size(), 1U);
  EXPECT_EQ(reporters_of(HealthCode::kShardSilent), "") << "a false alarm";
  part_shards();
  village.run(3500ms);
  EXPECT_EQ(reporters_of(HealthCode::kShardSilent), "") << "a false alarm";
  village.run(1600ms);
  EXPECT_EQ(reporters_of(HealthCode::kShardSilent), "0123") << "the silence is not reported";
  EXPECT_EQ(status(1).health, Health::kOk);
  EXPECT_EQ(status(1).other_shards.at(0).health, std::nullopt);
  EXPECT_NE(status(1).other_shards.at(0).nodes.at(0).name, "");
  village.mend();
  village.run(1100ms);
  EXPECT_EQ(reporters_of(HealthCode::kShardSilent), "");
}

TEST_F(NodeCoreContact, AShardInDoubtOrWithoutDataCallsButIsSilent) {
  ASSERT_NO_FATAL_FAILURE(start());
  ASSERT_TRUE(request(2, {.change = {.self = self(2).in_state(ShardState::kDoubt)}}).ok());
  village.run(5100ms);
  EXPECT_THAT(reason(1, HealthCode::kShardSilent), HasSubstr("shard b is in doubt"));
  EXPECT_EQ(status(1).other_shards.at(0).health, Health::kDown);
  restart_empty(2);
  village.run(3s);
  EXPECT_THAT(reason(1, HealthCode::kShardSilent), HasSubstr("shard b has lost its data"));
  EXPECT_TRUE(report(2).has_no_data);
  EXPECT_FALSE(report(0).has_no_data || report(3).has_no_data);
}

TEST_F(NodeCoreContact, AFirstShardWithoutDataCallsThoseThatKnowIt) {
  ASSERT_NO_FATAL_FAILURE(start());
  restart_empty(0);
  village.run(3s);
  EXPECT_EQ(std::ranges::count(report(2).calls, ShardState::kNone, &ShardCall::state), 1)
      << "it does not call";
  EXPECT_EQ(status(0).other_shards.at(0).name, "b");
  EXPECT_EQ(reporters_of(HealthCode::kShardRival), "");
}

TEST_F(NodeCoreContact, ANodeThatWaitsForItsLostParentSaysThatItHasNoData) {
  ASSERT_NO_FATAL_FAILURE(start());
  restart_empty(0);
  restart_empty(2);
  village.run(1s);
  EXPECT_TRUE(report(2).has_no_data);
  EXPECT_EQ(report(2).own.name, "b");
  EXPECT_THAT(status(2).waiting_for, HasSubstr("repair or restore it first"));
}

TEST_F(NodeCoreContact, AShardThatWasInitializedAgainReportsItsRivalAndServes) {
  ASSERT_NO_FATAL_FAILURE(start());
  part_shards();
  restart_empty(0);
  ASSERT_TRUE(request(0, {.kind = ShardRequest::Kind::kInit, .name = "a"}).ok());
  village.mend();
  village.run(1100ms);
  EXPECT_EQ(reporters_of(HealthCode::kShardRival), "01") << "the rival is not reported";
  EXPECT_THAT(reason(1, HealthCode::kShardRival), HasSubstr("shard b"));
  EXPECT_TRUE(report(0).calls.at(0).is_rival);
  EXPECT_TRUE(report(0).table.map.empty());
  EXPECT_TRUE(village.write_and_wait(0, "foo", "v"));
  village.kill(2);
  village.run(10100ms);
  EXPECT_EQ(reporters_of(HealthCode::kShardRival), "") << "a false alarm";
}

TEST_F(NodeCoreContact, OnlyAServingCallerThatUsesThisShardsNameIsARival) {
  ASSERT_NO_FATAL_FAILURE(start());
  const auto is_rival = [this](ShardState state, const std::string& called) {
    const Peer from{NodeId(99), "elsewhere:1"};
    ShardCallMessage message;
    message.call = {{7, 7}, {.name = "z", .cluster = {7, 8}}, state, called};
    village.core(0).receive(village.now(), from, frame_of({{7, 8}, from.id, NodeId()}, message));
    village.run(5ms);
    return !reason(0, HealthCode::kShardRival).empty();
  };
  EXPECT_FALSE(is_rival(ShardState::kServing, "x")) << "a false alarm";
  EXPECT_FALSE(is_rival(ShardState::kDoubt, "a")) << "a false alarm";
  EXPECT_TRUE(is_rival(ShardState::kServing, "a"));
}

TEST_F(NodeCoreContact, DefinitionsThatKeepDifferingAreReportedByEveryMember) {
  village.set_memory(1, size_t{4} << 30U, WhenFull::kAllKeysLru);
  ASSERT_NO_FATAL_FAILURE(start());
  define(0, kUsersTable, "app", "one on #aa #bb +get");
  village.run(9s);
  EXPECT_EQ(reporters_of(HealthCode::kShardDiffers), "") << "a false alarm";
  village.run(2200ms);
  EXPECT_EQ(reporters_of(HealthCode::kShardDiffers), "0123") << "the difference is not reported";
  // Sessions, the order of passwords, an unchanged `default` and a follower's policy do not count.
  define(2, kUsersTable, "app", "other on #bb #aa +get");
  define(2, kUsersTable, "default", " " + std::string(kRulesOfAnybody));
  village.run(1200ms);
  EXPECT_EQ(reporters_of(HealthCode::kShardDiffers), "") << "a false alarm";
}

TEST_F(NodeCoreContact, TheDigestCoversEachKindOfDefinition) {
  ASSERT_NO_FATAL_FAILURE(start());
  DefinitionsDigest digest;
  std::vector<uint64_t> seen;
  const auto is_new = [&](WhenFull policy = WhenFull::kRefuse) {
    seen.push_back(digest.of(village.core(0).node(), policy));
    return std::ranges::count(seen, seen.back()) == 1;
  };
  EXPECT_TRUE(is_new());
  EXPECT_TRUE(is_new(WhenFull::kAllKeysLru));
  define(0, "t", "b", "v");
  EXPECT_FALSE(is_new());
  define(0, value::kSettingsTable, value::kKeyEventsSetting, "Kg");
  EXPECT_TRUE(is_new());
  define(0, value::kLibrariesTable, "lib", "source");
  EXPECT_TRUE(is_new());
  for (const char* account : {"s on +get -@read", "s on -@read +get", "s on #aa -@read +get"}) {
    define(0, kUsersTable, "default", account);
    EXPECT_TRUE(is_new()) << account;
  }
  EXPECT_EQ(seen.back(), 12'047'654'061'200'949'700U) << "other versions compare it";
}

TEST_F(NodeCoreContact, ARowWithoutMembersIsSilentAtOnce) {
  ASSERT_NO_FATAL_FAILURE(start());
  const ShardRow row{.name = "z", .first = 12'000, .split_id = {9, 9}, .end = kSlotCount};
  part_shards();
  ASSERT_TRUE(request(0, {.change = {.rows = {row}}}).ok());
  EXPECT_THAT(reason(1, HealthCode::kShardSilent), HasSubstr("shard z has not been restored"));
}

TEST_F(NodeCoreContact, ARepairEndsTheSubscriptionsOfAnEmptyShard) {
  ASSERT_NO_FATAL_FAILURE(start());
  ShardSelf repaired = self(2);
  restart_empty(2);
  village.run(1s);
  std::string heard;
  const auto subscribe = [&](const std::string& mark) {
    return village.audience(3).subscribe({ChannelKind::kPlain, "c"},
                                         [&heard, mark](const Result<Message>& message) {
                                           if (message.ok()) heard += mark;
                                         });
  };
  const Result<Subscription> before = subscribe("before");
  ASSERT_TRUE(before.ok());
  repaired.cluster = report(2).cluster;
  repaired.epoch = 1;
  ASSERT_TRUE(request(2, {.change = {.self = repaired, .rows = {report(0).own}}}).ok());
  village.run(100ms);
  const Result<Subscription> after = subscribe("after");
  apply(0, {.kind = value::OperationKind::kPublish, .key = "c", .value = "secret"});
  EXPECT_EQ(heard, "after") << "a message has leaked";
}

}  // namespace
}  // namespace ram::node
