#include "cli/bench/popularity.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <vector>

namespace ram::cli {
namespace {

constexpr uint64_t kRecords = 1000;
constexpr int kDraws = 200'000;

std::vector<int> draw(Popularity popularity, uint64_t records) {
  Random random(1);
  RecordChoice choice(popularity, records);
  std::vector<int> counts(records);
  for (int i = 0; i < kDraws; ++i) ++counts.at(choice.next(random, records));
  return counts;
}

TEST(RecordChoice, AsksForAllAlike) {
  const std::vector<int> counts = draw(Popularity::kUniform, kRecords);
  const auto [least, most] = std::ranges::minmax(counts);
  EXPECT_GT(least, 120);
  EXPECT_LT(most, 290);
}

TEST(RecordChoice, AsksForSomeFarMore) {
  std::vector<int> counts = draw(Popularity::kZipfian, kRecords);
  std::ranges::sort(counts, std::greater());
  // 1 / sum of n^-0.99, which is 26.47; the tenth most popular has a tenth of that. Each has its
  // share of the many ranks that are hardly ever drawn, too.
  constexpr double kShare = 0.7 * kDraws / kRecords;
  EXPECT_NEAR(counts[0], kDraws / 26.47 + kShare, kDraws / 26.47 / 10);
  EXPECT_NEAR(counts[9], kDraws / 26.47 / 9.77 + kShare, kDraws / 26.47 / 9.77 / 5);
  EXPECT_GT(counts.back(), 0);
}

TEST(RecordChoice, KeepsToThePopularOnesWhileOthersCome) {
  Random random(1);
  RecordChoice choice(Popularity::kZipfian, kRecords);
  std::vector<int> counts(kRecords + kDraws);
  for (uint64_t i = 0; i < kDraws; ++i) ++counts.at(choice.next(random, kRecords + i));
  EXPECT_GT(std::ranges::max(counts), kDraws / 30);
}

TEST(RecordChoice, ReachesExpectedRecordsOnceTheyExist) {
  Random random(1);
  RecordChoice choice(Popularity::kZipfian, 100, 100);
  uint64_t highest = 0;
  for (int i = 0; i < 1000; ++i) ASSERT_LT(choice.next(random, 100), 100U);
  for (int i = 0; i < 1000; ++i) highest = std::max(highest, choice.next(random, 150));
  EXPECT_GE(highest, 100U);
  EXPECT_LT(highest, 150U);
}

TEST(RecordChoice, AsksForTheLatestMost) {
  const std::vector<int> counts = draw(Popularity::kLatest, kRecords);
  EXPECT_EQ(std::ranges::max_element(counts) - counts.begin(), kRecords - 1);
}

TEST(RecordChoice, FollowsRecordsThatComeLater) {
  Random random(1);
  RecordChoice choice(Popularity::kLatest, 1);
  for (uint64_t records = 1; records < 500; ++records) {
    EXPECT_LT(choice.next(random, records), records);
  }
  int of_the_last = 0;
  for (int i = 0; i < 1000; ++i) of_the_last += choice.next(random, 500) == 499 ? 1 : 0;
  EXPECT_GT(of_the_last, 90);
}

TEST(RecordChoice, KnowsFewRecords) {
  for (const uint64_t records : {1U, 2U, 3U}) {
    for (const auto popularity :
         {Popularity::kUniform, Popularity::kZipfian, Popularity::kLatest}) {
      EXPECT_EQ(draw(popularity, records).size(), records);
    }
  }
}

}  // namespace
}  // namespace ram::cli
