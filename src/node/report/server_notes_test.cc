#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

#include "node/report/election_count.h"
#include "node/report/write_delays.h"

namespace ram::node {
namespace {
namespace server_notes_test {

constexpr NodeId kFirst(1);
constexpr NodeId kSecond(2);

constexpr Instant minute(int number) {
  return Instant(std::chrono::minutes(number));
}

TEST(ElectionCount, LeavesOutTheFirstLeaderAndTransfers) {
  ElectionCount count;
  count.look(minute(0), {.term = Term(1), .leader = kFirst, .is_voter = true});
  count.on_message(consensus::TimeoutNow{.term = Term(1)});
  count.look(minute(0), {.term = Term(2), .leader = kSecond, .is_voter = true});
  count.on_message(consensus::RequestVote{.term = Term(3), .disrupt_leader = true});
  count.look(minute(0), {.term = Term(3), .leader = kFirst, .is_voter = true});
  count.look(minute(0), {.term = Term(4), .leader = kSecond, .is_voter = false});
  EXPECT_EQ(count.total(), 0U);
  count.on_message(consensus::RequestVote{.term = Term(5), .disrupt_leader = true});
  count.look(minute(0), {.term = Term(5), .leader = kFirst, .is_voter = true, .has_crashed = true});
  EXPECT_EQ(count.total(), 1U);
}

TEST(ElectionCount, FourInAQuarterOfAnHourAreMany) {
  ElectionCount count;
  for (int i = 0; i <= 4; ++i) {
    EXPECT_FALSE(count.are_many(minute(i)));
    const Term term(static_cast<uint64_t>(i + 1));
    count.look(minute(i), {.term = term, .is_voter = true});
    count.look(minute(i), {.term = term, .leader = kFirst, .is_voter = true});
    count.look(minute(i), {.term = term, .leader = kFirst, .is_voter = true});
  }
  EXPECT_EQ(count.total(), 4U);
  EXPECT_TRUE(count.are_many(minute(15)));
  EXPECT_FALSE(count.are_many(minute(16)));
}

TEST(WriteDelays, AMinuteWithMoreThanThreeSecondsIsNotedForFive) {
  consensus::Configuration members;
  members.servers.push_back({kFirst, "", consensus::Role::kVoter});
  WriteDelays delays;
  const auto is_slow = [&](int at, int total_seconds) {
    delays.look(minute(at), kSecond, members,
                [&](NodeId /*member*/) { return Duration(std::chrono::seconds(total_seconds)); });
    return delays.is_slow(minute(at), kFirst);
  };
  EXPECT_FALSE(is_slow(0, 100));
  EXPECT_FALSE(is_slow(1, 103));
  EXPECT_TRUE(is_slow(2, 107));
  EXPECT_FALSE(delays.is_slow(minute(2), kSecond));
  EXPECT_TRUE(is_slow(6, 107));
  EXPECT_FALSE(is_slow(7, 107));
}

TEST(WriteDelays, AreNotedWithinTheMinuteAndCountedAgainForEachLeader) {
  consensus::Configuration members;
  members.servers.push_back({kFirst, "", consensus::Role::kVoter});
  WriteDelays delays;
  const auto is_slow = [&](int second, NodeId leader, int total_seconds) {
    const Instant now = minute(0) + std::chrono::seconds(second);
    delays.look(now, leader, members,
                [&](NodeId /*member*/) { return Duration(std::chrono::seconds(total_seconds)); });
    return delays.is_slow(now, kFirst);
  };
  EXPECT_FALSE(is_slow(0, kFirst, 0));
  EXPECT_FALSE(is_slow(1, kSecond, 100));
  EXPECT_FALSE(is_slow(4, kSecond, 103));
  EXPECT_TRUE(is_slow(5, kSecond, 104));
}

}  // namespace server_notes_test
}  // namespace
}  // namespace ram::node
