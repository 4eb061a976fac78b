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
    std::map<Ear*, Topic> ears;
    std::vector<std::shared_ptr<Ear>> kept;
    Index index, other;
    for (uint64_t i = random.below(40); i > 0; --i) {
      Topic topic{word(random).substr(0, 1), word(random), random.one_in(2)};
      if (random.one_in(10)) topic = {};
      // The index uses only its address.
      const auto place = std::make_shared<int>();
      const std::shared_ptr<Ear> ear(place, reinterpret_cast<Ear*>(place.get()));
      kept.push_back(ear);
      ears.emplace(ear.get(), topic);
      (random.one_in(2) ? index : other).add(topic, ear);
    }
    index.merge(std::move(other));
    std::erase_if(ears, [&](const auto& ear) {
      if (!random.one_in(4)) return false;
      index.remove(ear.second, *ear.first);
      index.remove(ear.second, *ear.first);
      return true;
    });
    EXPECT_EQ(index.is_empty(), ears.empty());
    for (int i = 0; i < 50; ++i) {
      const std::string table = word(random).substr(0, 1);
      const std::string key = word(random);
      Change change{.table = table, .key = key};
      if (random.one_in(10)) change = {.table = table, .cause = Cause::kCleared};
      std::vector<Ear*> found, expected;
      index.for_each(change, [&](Ear& ear) { found.push_back(&ear); });
      for (const auto& [ear, topic] : ears) {
        if (concerns(topic, change)) expected.push_back(ear);
      }
      std::ranges::sort(found);
      std::ranges::sort(expected);
      ASSERT_EQ(found, expected) << table << "/" << key;
    }
  }
}

}  // namespace
}  // namespace ram::changes
