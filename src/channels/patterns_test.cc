#include "base/channel_patterns.h"

#include <set>

#include <gtest/gtest.h>

#include "base/glob.h"
#include "base/random.h"
#include "channels/topic.h"

namespace ram::channels {
namespace {

using Patterns = std::map<Topic, int, TopicOrder>;

TEST(Patterns, ThoseThatBeginOtherwiseAreNotLookedAt) {
  Patterns patterns;
  for (int user = 0; user < 1'000; ++user) {
    patterns[{ChannelKind::kPattern, "user:" + std::to_string(user) + ":*"}] = user;
  }
  patterns[{ChannelKind::kPattern, "*:news"}] = -1;
  patterns[{ChannelKind::kPlain, "user:17:news"}] = -2;
  patterns[{ChannelKind::kSharded, "user:17:news"}] = -3;
  std::set<int> found;
  channel_patterns::for_each_candidate(
      patterns, "user:17:news", [&found](const auto& pattern) { found.insert(pattern.second); });
  EXPECT_EQ(found, (std::set<int>{-1, 17}));
}

TEST(Patterns, NoneThatMatchesIsPassedOver) {
  constexpr std::string_view kSigns = "ab\xff*?[]\\";
  const auto text = [&](Random& random, size_t signs) {
    std::string made;
    for (uint64_t left = random.below(6); left > 0; --left) made += kSigns[random.below(signs)];
    return made;
  };
  for (uint64_t seed = 0; seed < 5'000; ++seed) {
    Random random(seed);
    Patterns patterns;
    for (int i = 0; i < 20; ++i) patterns[{ChannelKind::kPattern, text(random, kSigns.size())}] = i;
    const std::string channel = text(random, 3);
    std::set<std::string> wanted;
    std::set<std::string> found;
    for (const auto& [pattern, number] : patterns) {
      if (glob_match(pattern.name, channel)) wanted.insert(pattern.name);
    }
    channel_patterns::for_each_candidate(patterns, channel, [&](const auto& pattern) {
      if (glob_match(pattern.first.name, channel)) found.insert(pattern.first.name);
    });
    ASSERT_EQ(found, wanted) << seed << " " << channel;
  }
}

}  // namespace
}  // namespace ram::channels
