#include "channels/bucket_counts.h"

#include <string>

#include <gtest/gtest.h>

#include "base/random.h"

namespace ram::channels {
namespace {

class Buckets : public ::testing::Test {
 protected:
  void set(TopicView topic, uint64_t count) {
    const uint64_t more = count - count_in(sent_, topic);
    sender_.add(topic, more);
    add_to(sent_, topic, more);
  }
  void receive(const BucketCounts::News& news) {
    receiver_.apply(news, [this](TopicView topic, uint64_t count) {
      add_to(received_, topic, count - count_in(received_, topic));
    });
  }

  BucketCounts sender_;
  BucketCounts receiver_;
  Counts sent_;
  Counts received_;
};

// Older versions look for a topic only in its own bucket.
TEST_F(Buckets, TopicsHaveTheBucketsOfTheReleasedFormat) {
  set({ChannelKind::kPlain, "news"}, 1);
  set({ChannelKind::kPattern, "n*"}, 1);
  const BucketCounts::News news = sender_.news(0, SIZE_MAX);
  EXPECT_EQ(news.buckets.at(0).first, 772U);
  EXPECT_EQ(news.buckets.at(1).first, 15U);
}

TEST_F(Buckets, LateEarlyOrRepeatedNewsChangeNothing) {
  set({ChannelKind::kPlain, "a"}, 1);
  const BucketCounts::News first = sender_.news(0, SIZE_MAX);
  set({ChannelKind::kPlain, "a"}, 0);
  set({ChannelKind::kPlain, "b"}, 1);
  const BucketCounts::News second = sender_.news(first.up_to, SIZE_MAX);
  receive(second);
  EXPECT_EQ(receiver_.last(), 0U) << "something is missing before it";
  for (const BucketCounts::News& news : {first, second, first}) receive(news);
  EXPECT_EQ(received_, sent_);
  EXPECT_EQ(receiver_.last(), sender_.last());
}

TEST_F(Buckets, SentInPiecesWhileTheyChangeEndEqual) {
  Random random(5);
  for (int round = 0; round < 5'000; ++round) {
    const std::string name = "c" + std::to_string(random.below(300));
    set({static_cast<ChannelKind>(random.below(3)), name}, random.below(3));
    const BucketCounts::News news = sender_.news(receiver_.last(), 50);
    EXPECT_LE(news.buckets.size(), 4U);
    if (random.one_in(2)) receive(news);
  }
  while (receiver_.last() < sender_.last()) receive(sender_.news(receiver_.last(), 50));
  EXPECT_EQ(received_, sent_);
}

TEST_F(Buckets, AHugeBucketIsSentInPart) {
  set({ChannelKind::kPlain, std::string(60'000, 'x')}, 1);
  for (int i = 0; i < 5'000; ++i) set({ChannelKind::kPlain, "n" + std::to_string(i)}, 1);
  receive(sender_.news(0, SIZE_MAX));
  EXPECT_EQ(receiver_.last(), sender_.last());
  EXPECT_EQ(received_.size(), 5'000U);
}

}  // namespace
}  // namespace ram::channels
