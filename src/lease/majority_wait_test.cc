#include "lease/majority_wait.h"

#include <gtest/gtest.h>

#include <array>
#include <chrono>

namespace ram::lease::majority_wait {
namespace {

using namespace std::chrono_literals;

constexpr std::array kVoters = {NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)};

TEST(MajorityWait, EndsWhenTheSpanHasPassedOnTheClocksOfAMajority) {
  MajorityWait wait(100ms);
  const auto pass = [&wait](NodeId member, Duration span) {
    for (const Instant time : {Instant(1h), Instant(1h + span)}) wait.hear(member, member, time);
  };
  pass(NodeId(2), 100ms);
  pass(NodeId(3), 99ms);
  pass(NodeId(6), 1h);  // a standby
  EXPECT_FALSE(wait.is_over(kVoters, NodeId(1)));
  pass(NodeId(3), 100ms);
  EXPECT_TRUE(wait.is_over(kVoters, NodeId(1)));
}

TEST(MajorityWait, ComparesNoClocksOfTwoIncarnations) {
  constexpr std::array kPair = {NodeId(1), NodeId(2)};
  MajorityWait wait(100ms);
  wait.hear(NodeId(2), NodeId(20), Instant(1s));
  wait.hear(NodeId(2), NodeId(21), Instant(1h));
  EXPECT_FALSE(wait.is_over(kPair, NodeId(1)));
  wait.hear(NodeId(2), NodeId(21), Instant(1h + 100ms));
  EXPECT_TRUE(wait.is_over(kPair, NodeId(1)));
}

}  // namespace
}  // namespace ram::lease::majority_wait
