#include "changes/index.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"

namespace ram::changes {
namespace {

bool concerns(const Topic& topic, const Change& change) {
  if (!topic.table) return true;
  if (*topic.table != change.table) return false;
  if (change.cause == Cause::kCleared) return true;
  return topic.is_prefix ? change.key.starts_with(topic.key) : change.key == topic.key;
}

std::string word(Random& random) {
  std::string word;
  while (!random.one_in(4)) word += random.one_in(2) ? 'a' : 'b';
  return word;
}

TEST(Index, FindsJustThoseWhomAChangeConcerns) {
  Random random(1);
  for (int round = 0; round < 100; ++round) {
    std::map<Watcher*, Topic> watchers;
    std::vector<std::shared_ptr<Watcher>> kept;
    Index index, other;
    for (uint64_t i = random.below(40); i > 0; --i) {
      Topic topic{word(random).substr(0, 1), word(random), random.one_in(2)};
      if (random.one_in(10)) topic = {};
      // The index uses only its address.
      const auto place = std::make_shared<int>();
      const std::shared_ptr<Watcher> watcher(place, reinterpret_cast<Watcher*>(place.get()));
      kept.push_back(watcher);
      watchers.emplace(watcher.get(), topic);
      (random.one_in(2) ? index : other).add(topic, watcher);
    }
    index.merge(std::move(other));
    std::erase_if(watchers, [&](const auto& watcher) {
      if (!random.one_in(4)) return false;
      index.remove(watcher.second, *watcher.first);
      index.remove(watcher.second, *watcher.first);
      return true;
    });
    EXPECT_EQ(index.is_empty(), watchers.empty());
    for (int i = 0; i < 50; ++i) {
      const std::string table = word(random).substr(0, 1);
      const std::string key = word(random);
      Change change{.table = table, .key = key};
      if (random.one_in(10)) change = {.table = table, .cause = Cause::kCleared};
      std::vector<Watcher*> found, expected;
      index.for_each(change, [&](Watcher& watcher) { found.push_back(&watcher); });
      for (const auto& [watcher, topic] : watchers) {
        if (concerns(topic, change)) expected.push_back(watcher);
      }
      std::ranges::sort(found);
      std::ranges::sort(expected);
      ASSERT_EQ(found, expected) << table << "/" << key;
    }
  }
}

}  // namespace
}  // namespace ram::changes
