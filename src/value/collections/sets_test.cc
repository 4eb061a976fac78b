// The operations on sets and sorted sets.
#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/random.h"
#include "value/arguments.h"
#include "value/collections/set.h"
#include "value/collections/sorted_set.h"
#include "value/collections/views.h"
#include "value/operation_table.h"

namespace ram::value {
namespace {
namespace set_tests {

constexpr double kInfinity = std::numeric_limits<double>::infinity();

// One key, and the answer of the last operation on it.
struct OneKey {
  Outcome run(const Operation& operation) {
    bytes.clear();
    AnswerWriter answers(bytes);
    const Outcome outcome = work.run(cell, operation, answers);
    answer = {};
    EXPECT_TRUE(AnswerReader(1, bytes).next(answer));
    return outcome;
  }
  int64_t count(const Operation& operation) {
    EXPECT_EQ(run(operation), Outcome::kApplied);
    return answer.number;
  }
  std::vector<std::string> list(const Operation& operation) {
    EXPECT_EQ(run(operation), Outcome::kApplied);
    std::vector<std::string> values;
    AnswerReader reader = AnswerReader::of_list(answer);
    for (Answer one; reader.next(one);) values.emplace_back(one.value.value_or("?"));
    return values;
  }

  Work work;
  Cell cell;
  std::string bytes;
  Answer answer;
};

using Ranked = std::vector<std::pair<double, std::string>>;

Ranked ranked(const Cell& cell) {
  Ranked members;
  Views::of(cell).for_each([&members](const Element& member) {
    members.emplace_back(member.score, member.key);
    return true;
  });
  return members;
}

// Applies random operations to a sorted set and to a map.
class SortedSetModel {
 public:
  SortedSetModel(uint64_t seed, uint64_t members) : random_(seed), members_(members) {}

  void step() {
    switch (random_.below(12)) {
      case 0:
        erase_by_rank();
        break;
      case 1:
        erase_by_score();
        break;
      case 2:
        pop();
        break;
      case 3:
        erase();
        break;
      default:
        add();
    }
    ASSERT_EQ(ranked(key_.cell), in_order());
    ASSERT_EQ(key_.cell.exists(), !scores_.empty());
    const std::string name = member();
    ASSERT_EQ(Views::of(key_.cell).find(name).has_value(), scores_.contains(name));
  }
  bool is_tree() const { return key_.cell.is_tree(); }

 private:
  std::string member() { return "member " + std::to_string(random_.below(members_)); }
  double score() {
    if (random_.one_in(20)) return random_.one_in(2) ? kInfinity : -kInfinity;
    return static_cast<double>(random_.below(40)) / 2 - 5;
  }
  Ranked in_order() const {
    Ranked members;
    for (const auto& [name, its_score] : scores_) members.emplace_back(its_score, name);
    std::ranges::sort(members);
    return members;
  }

  void add() {
    constexpr uint32_t kChoices[] = {
        0, 0, kScoreIfAbsent, kScoreIfPresent, kScoreIfGreater, kScoreIfLess | kScoreIfPresent};
    const uint32_t conditions = kChoices[random_.below(std::size(kChoices))];
    ArgumentWriter arguments;
    int64_t changed = 0;
    for (uint64_t left = 1 + random_.below(members_ / 8); left > 0; --left) {
      const std::string name = member();
      const double wanted = score();
      arguments.add_score(wanted).add(name);
      const auto old = scores_.find(name);
      uint32_t broken = kScoreIfPresent;
      if (old != scores_.end()) {
        if (wanted == old->second) continue;
        broken = kScoreIfAbsent | (wanted < old->second ? kScoreIfGreater : kScoreIfLess);
      }
      if ((conditions & broken) != 0) continue;
      scores_[name] = wanted;
      ++changed;
    }
    const uint32_t touches = key_.cell.touches();
    EXPECT_EQ(key_.count(
                  arguments.in({.kind = kSortedSetAdd, .flags = conditions | kScoreCountsChanges})),
              changed);
    EXPECT_EQ(key_.cell.touches() != touches, changed > 0);
  }

  void erase() {
    const std::string name = member();
    EXPECT_EQ(key_.count(ArgumentWriter().add(name).in({.kind = kSortedSetErase})),
              static_cast<int64_t>(scores_.erase(name)));
  }

  void erase_by_rank() {
    const int64_t size = std::ssize(scores_);
    const auto index = [&] {
      return static_cast<int64_t>(random_.below(2 * scores_.size() + 5)) - size - 2;
    };
    const int64_t start = index();
    const int64_t stop = index();
    int64_t rank = 0;
    for (const auto& [its_score, name] : in_order()) {
      const bool is_from_start = (start < 0 ? rank - size : rank) >= start;
      if (is_from_start && (stop < 0 ? rank - size : rank) <= stop) scores_.erase(name);
      ++rank;
    }
    EXPECT_EQ(key_.count({.kind = kSortedSetEraseByRank, .delta = start, .second = stop}),
              size - std::ssize(scores_));
  }

  void erase_by_score() {
    const ScoreRange range{score(), score(), random_.one_in(2), random_.one_in(2)};
    const size_t erased = std::erase_if(scores_, [&range](const auto& one) {
      return (range.excludes_min ? one.second > range.min : one.second >= range.min) &&
             (range.excludes_max ? one.second < range.max : one.second <= range.max);
    });
    EXPECT_EQ(key_.count(ArgumentWriter().add_score(range.min).add_score(range.max).in(
                  {.kind = kSortedSetEraseByScore, .flags = flags_of(range)})),
              static_cast<int64_t>(erased));
  }

  void pop() {
    const bool highest = random_.one_in(2);
    const uint64_t count = random_.below(10);
    Ranked members = in_order();
    if (highest) std::ranges::reverse(members);
    members.resize(std::min(members.size(), count));
    std::vector<std::string> expected;
    for (const auto& [its_score, name] : members) {
      expected.insert(expected.end(), {name, score_bytes(its_score)});
      scores_.erase(name);
    }
    EXPECT_EQ(key_.list({.kind = kSortedSetPop,
                         .flags = highest ? kScorePopsHighest : 0,
                         .delta = static_cast<int64_t>(count)}),
              expected);
  }

  Random random_;
  const uint64_t members_;
  OneKey key_;
  std::map<std::string, double> scores_;
};

TEST(SortedSetOperations, AgreeWithAMapInlineAndAsATree) {
  for (const uint64_t members : {16U, 120U, 1000U, 4000U}) {
    SCOPED_TRACE(members);
    SortedSetModel model(members, members);
    bool was_tree = false;
    for (int step = 0; step < 150 && !HasFailure(); ++step) {
      model.step();
      was_tree = was_tree || model.is_tree();
    }
    EXPECT_EQ(was_tree, members > 128);
  }
}

TEST(SortedSetOperations, TheSumOfOppositeInfinitiesFails) {
  OneKey key;
  const auto increment = [&key](double delta, uint32_t flags = 0) {
    return key.run(ArgumentWriter().add_score(delta).add("m").in(
        {.kind = kSortedSetIncrement, .flags = flags}));
  };
  EXPECT_EQ(increment(kInfinity), Outcome::kApplied);
  EXPECT_EQ(increment(-kInfinity), Outcome::kNotANumber);
  EXPECT_EQ(increment(-kInfinity, kScoreIfAbsent), Outcome::kApplied);
  EXPECT_EQ(ranked(key.cell), (Ranked{{kInfinity, "m"}}));
}

TEST(SortedSetOperations, MalformedArgumentsAreNotValid) {
  const auto is_valid = [](const Operation& operation) {
    return row_of(operation.kind).arguments.is_valid(operation);
  };
  const Operation add{.kind = kSortedSetAdd};
  EXPECT_TRUE(is_valid(ArgumentWriter().add_score(1).add("a").in(add)));
  EXPECT_FALSE(is_valid(ArgumentWriter().add_score(1).add("a").add("short").add("b").in(add)));
  EXPECT_FALSE(is_valid(ArgumentWriter().add_score(std::nan("")).add("a").in(add)));
  EXPECT_FALSE(is_valid(
      ArgumentWriter().add_score(1).add_score(std::nan("")).in({.kind = kSortedSetEraseByScore})));
  EXPECT_FALSE(is_valid(ArgumentWriter().add("-").add("").in({.kind = kSortedSetEraseByMember})));
  EXPECT_FALSE(is_valid({.kind = kSortedSetPop, .delta = -1}));
  EXPECT_FALSE(is_valid({.kind = kSetPop, .delta = -1}));
}

void add_members(OneKey& key, const std::vector<std::string>& members) {
  ArgumentWriter arguments;
  for (const std::string& member : members) arguments.add(member);
  EXPECT_EQ(key.count(arguments.in({.kind = kSetAdd})), std::ssize(members));
}

std::vector<std::string> numbers_below(int end) {
  std::vector<std::string> numbers(static_cast<size_t>(end));
  std::ranges::generate(numbers, [next = 0]() mutable { return std::to_string(next++); });
  return numbers;
}

TEST(SetOperations, PopsTakeEveryMemberOnce) {
  for (const int size : {7, 3000}) {
    OneKey key;
    const std::vector<std::string> members = numbers_below(size);
    add_members(key, members);
    std::multiset<std::string> popped;
    for (int64_t count = 1; key.cell.exists(); count *= 3) {
      const std::vector<std::string> some =
          key.list({.kind = kSetPop, .delta = count, .second = count});
      ASSERT_EQ(std::ssize(some), std::min(count, size - std::ssize(popped)));
      popped.insert(some.begin(), some.end());
    }
    EXPECT_EQ(popped, std::multiset<std::string>(members.begin(), members.end()));
  }
}

TEST(SetOperations, TheSeedAloneDecidesWhatATreePops) {
  std::vector<std::string> members = numbers_below(3000);
  const auto popped = [&members](int64_t seed) {
    OneKey key;
    add_members(key, members);
    return key.list({.kind = kSetPop, .delta = 100, .second = seed});
  };
  const std::vector<std::string> first = popped(1);
  // Another order of insertion gives the tree another shape.
  std::ranges::reverse(members);
  EXPECT_EQ(popped(1), first);
  EXPECT_NE(popped(2), first);
}

// The draws of 36 among these 48 members lie on both sides of the limit.
TEST(SetOperations, AnOversizedPopIsRefusedBeforeItTakesAMember) {
  constexpr uint64_t kCount = 36;
  std::set<bool> fitted;
  for (uint64_t seed = 0; seed < 1'000; seed += 100) {
    OneKey key;
    for (size_t i = 0; i < 48; ++i) add_members(key, {std::string(i * 40'000, 'm')});
    std::vector<size_t> sizes;
    sizes.reserve(48);
    for (uint64_t rank = 0; rank < 48; ++rank) {
      sizes.push_back(Views::of(key.cell).at(rank).key.size());
    }
    size_t bytes = 0;
    for (uint64_t done = 0; done < kCount; ++done) {
      const auto drawn = sizes.begin() + static_cast<ptrdiff_t>(mix64(seed + done) % sizes.size());
      bytes += *drawn;
      sizes.erase(drawn);
    }
    const bool fits = bytes <= kTransactionBytesMax;
    fitted.insert(fits);

    std::string answer;
    AnswerWriter answers(answer);
    const Operation pop{.kind = kSetPop, .delta = kCount, .second = static_cast<int64_t>(seed)};
    EXPECT_EQ(key.work.run(key.cell, pop, answers), fits ? Outcome::kApplied : Outcome::kTooLarge);
    // Nothing here undoes a failed operation.
    EXPECT_EQ(Views::of(key.cell).size(), fits ? sizes.size() : 48U) << seed;
  }
  EXPECT_EQ(fitted.size(), 2U);
}

}  // namespace set_tests
}  // namespace
}  // namespace ram::value
