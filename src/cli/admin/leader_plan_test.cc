#include "cli/admin/leader_plan.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"

namespace ram::cli {
namespace {
namespace leader_plan_test {

using Hosts = std::vector<std::string>;
using Shards = std::vector<LeaderChoice>;
using Cost = std::pair<size_t, size_t>;  // the sum of squares, and the moves

Cost cost_of(const Shards& shards, const Hosts& plan) {
  Cost cost;
  std::map<std::string, size_t> leaders;
  for (size_t i = 0; i < plan.size(); ++i) {
    cost.first += 2 * leaders[plan[i]]++ + 1;
    if (plan[i] != shards[i].host) ++cost.second;
  }
  return cost;
}

Hosts allowed_hosts(const LeaderChoice& shard) {
  return shard.candidates.empty() ? Hosts{shard.host} : shard.candidates;
}

Cost lowest_cost(const Shards& shards) {
  std::vector<Hosts> plans(1);
  for (const LeaderChoice& shard : shards) {
    for (const Hosts& plan : std::exchange(plans, {})) {
      for (const std::string& host : allowed_hosts(shard)) {
        plans.emplace_back(plan).push_back(host);
      }
    }
  }
  Cost lowest{SIZE_MAX, 0};
  for (const Hosts& plan : plans) lowest = std::min(lowest, cost_of(shards, plan));
  return lowest;
}

TEST(LeaderPlan, SpreadsFiveSevenAndNoneWithFourMoves) {
  Shards shards(5, LeaderChoice{"a", {"a", "b", "c"}});
  shards.resize(12, LeaderChoice{"b", {"a", "b", "c"}});
  EXPECT_EQ(cost_of(shards, plan_leaders(shards)), Cost(48, 4));
}

TEST(LeaderPlan, ReachesAnIdleHostThroughAnotherShard) {
  const Shards shards = {{"b", {"b", "c"}}, {"a", {"a"}}, {"a", {"a", "b"}}};
  EXPECT_EQ(plan_leaders(shards), (Hosts{"c", "a", "b"}));
}

TEST(LeaderPlan, MovesALeaderThatIsNoCandidateUnlessThereIsNone) {
  const Shards shards = {{"a", {"b"}}, {"b", {"b"}}, {"c", {}}};
  EXPECT_EQ(plan_leaders(shards), (Hosts{"b", "b", "c"}));
}

TEST(LeaderPlan, IsTheBestOfAllPlansAndThenMovesNothing) {
  Random random(1);
  for (int round = 0; round < 300; ++round) {
    const auto any_host = [&random] { return std::to_string(random.below(5)); };
    Shards shards(random.below(7));
    for (LeaderChoice& shard : shards) {
      shard.candidates.resize(random.below(4));
      std::ranges::generate(shard.candidates, any_host);
      shard.host =
          shard.candidates.empty() || random.below(5) == 0 ? any_host() : shard.candidates.front();
    }
    const Hosts plan = plan_leaders(shards);
    ASSERT_EQ(cost_of(shards, plan), lowest_cost(shards)) << "round " << round;
    for (size_t i = 0; i < shards.size(); ++i) {
      ASSERT_GT(std::ranges::count(allowed_hosts(shards[i]), plan[i]), 0);
      shards[i].host = plan[i];
    }
    ASSERT_EQ(plan_leaders(shards), plan) << "round " << round;
  }
}

}  // namespace leader_plan_test
}  // namespace
}  // namespace ram::cli
