#include "channels/subscriber_count.h"

#include <string>

#include <gtest/gtest.h>

#include "base/random.h"

namespace ram::channels {
namespace {

constexpr size_t kAll = size_t{1} << 30;

// Every name with its count.
std::string text_of(const SubscriberCount& headcount) {
  std::map<std::string, uint64_t> all;
  for (size_t number = 0; number < SubscriberCount::kBuckets; ++number) {
    for (const auto& [topic, count] : headcount.bucket(number)) {
      all[std::to_string(static_cast<int>(topic.kind)) + topic.name] = count;
    }
  }
  std::string text;
  for (const auto& [name, count] : all) text += name + "=" + std::to_string(count) + " ";
  return text;
}

TEST(SubscriberCount, KindsAreApart) {
  SubscriberCount counts;
  counts.set({ChannelKind::kPlain, "a"}, 2);
  counts.set({ChannelKind::kSharded, "a"}, 3);
  counts.set({ChannelKind::kPattern, "a"}, 4);
  EXPECT_EQ(text_of(counts), "0a=2 1a=4 2a=3 ");
  EXPECT_EQ(counts.count({ChannelKind::kSharded, "a"}), 3U);
  counts.set({ChannelKind::kSharded, "a"}, 0);
  EXPECT_EQ(counts.count({ChannelKind::kSharded, "a"}), 0U);
  counts.clear();
  EXPECT_EQ(text_of(counts), "");
}

TEST(SubscriberCount, WhatIsHeardLateOrTooEarlyOrAgainChangesNothing) {
  SubscriberCount here, there;
  here.set({ChannelKind::kPlain, "a"}, 1);
  const SubscriberCount::News first = here.news(0, kAll);
  here.set({ChannelKind::kPlain, "a"}, 0);
  here.set({ChannelKind::kPlain, "b"}, 1);
  const SubscriberCount::News second = here.news(first.up_to, kAll);

  there.hear(second);
  EXPECT_EQ(there.last(), 0U) << "something is missing before it";
  there.hear(first);
  EXPECT_EQ(text_of(there), "0a=1 ");
  there.hear(second);
  there.hear(first);
  EXPECT_EQ(text_of(there), "0b=1 ");
  EXPECT_EQ(there.last(), here.last());
}

TEST(SubscriberCount, ToldInPiecesWhileItChangesEndsEqual) {
  Random random(5);
  SubscriberCount here, there;
  for (int round = 0; round < 20'000; ++round) {
    const std::string name = "c" + std::to_string(random.below(300));
    const auto kind = static_cast<ChannelKind>(random.below(3));
    here.set({kind, name}, random.below(3));
    // Half of what is told gets lost.
    if (const SubscriberCount::News news = here.news(there.last(), 50); random.one_in(2)) {
      EXPECT_LE(news.buckets.size(), 4U);
      there.hear(news);
    }
  }
  while (there.last() < here.last()) there.hear(here.news(there.last(), 50));
  EXPECT_EQ(text_of(there), text_of(here));
}

TEST(SubscriberCount, ABucketThatWasMadeToBeHugeIsToldInPart) {
  SubscriberCount here, there;
  const std::string head(60'000, 'x');
  const size_t meet = SubscriberCount::bucket_of({ChannelKind::kPlain, head});
  here.set({ChannelKind::kPlain, head}, 1);
  for (int i = 0; i < 5'000; ++i) {
    const std::string name = "n" + std::to_string(i);
    if (SubscriberCount::bucket_of({ChannelKind::kPlain, name}) == meet) {
      here.set({ChannelKind::kPlain, name}, 1);
    }
  }
  there.hear(here.news(0, kAll));
  EXPECT_EQ(there.last(), here.last());
  EXPECT_EQ(there.count({ChannelKind::kPlain, head}), 0U);
  EXPECT_EQ(there.bucket(meet).size() + 1, here.bucket(meet).size());
}

}  // namespace
}  // namespace ram::channels
