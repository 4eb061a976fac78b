#include "value/collections/bulk_add.h"

#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "value/collections/ascending_lookup.h"
#include "value/collections/sorted_set.h"
#include "value/keys/generic.h"

namespace ram::value {
namespace {

std::vector<std::string> names_in_order_of(Kind kind) {
  std::vector<std::string> names(1'500);
  for (size_t i = 0; i < names.size(); ++i) names[i] = "name:" + std::to_string(10'000 + i);
  if (order_of(kind) == tree::Order::kHashed) std::ranges::sort(names, {}, tree::hash_prefix);
  return names;
}

TEST(BulkAdd, EqualsAddingOneByOne) {
  for (const Kind kind : {Kind::kHash, Kind::kSet, Kind::kSortedSet, Kind::kList, Kind::kStream}) {
    const std::vector<std::string> names = names_in_order_of(kind);
    Random random(1);
    Work work;
    Cell single_cell;
    Cell bulk_cell;
    Editor single(single_cell, work, kind);
    Editor bulk(bulk_cell, work, kind);
    ArgumentWriter arguments;
    for (size_t i = 0; i < names.size(); ++i) {
      // Some keys come again, with another value and a higher score.
      const size_t key = i % 300 == 299 ? i - random.between(1, 3) : i;
      Element element{.key = names[key]};
      if (kind == Kind::kSortedSet) element.score = static_cast<double>(i);
      if (kind == Kind::kList || has_key_and_value(kind)) element.value = names[i];
      add_element(arguments, kind, element);
      kind == Kind::kList ? single.insert_at(i, element.value) : (void)single.put(element);
    }
    EXPECT_EQ(add_all(bulk, kind, arguments.in({})), single.size());
    ASSERT_TRUE(bulk_cell.is_tree());
    bulk_cell.tree().check_invariants();
    EXPECT_EQ(bulk_cell.tree().digest(), single_cell.tree().digest());
    EXPECT_LT(bulk_cell.touches(), single_cell.touches());
    if (kind != Kind::kSet) continue;
    bulk_cell.settle();
    EXPECT_EQ(add_all(bulk, kind, arguments.in({})), 0);
    EXPECT_FALSE(bulk_cell.is_touched());
  }
}

TEST(BulkAdd, ANewInlineCollectionEqualsOneThatWasFilledOneByOne) {
  Random random(1);
  for (int round = 0; round < 2'000; ++round) {
    const Kind kind = round % 2 == 0 ? Kind::kHash : Kind::kList;
    Work single_work;
    Work work;
    Cell single_cell;
    Cell cell;
    ArgumentWriter arguments;
    const auto count = static_cast<int64_t>(random.between(1, 16));
    for (int64_t i = 0; i < count; ++i) {
      add_element(arguments, kind,
                  {std::to_string(random.below(200)), std::string(random.below(150), 'v')});
    }
    Editor single(single_cell, single_work, kind);
    const bool fits = add_all(single, kind, arguments.in({})) == count && !single_cell.is_tree();
    ASSERT_EQ(Editor(cell, work, kind).create_inline(arguments.in({})), fits);
    ASSERT_EQ(cell.value(), fits ? single_cell.value() : "");
    ASSERT_EQ(work.bytes(), single_work.bytes());
  }
}

TEST(ErasedRange, OfMembersLiesBetweenTheRanksOfItsBounds) {
  const std::vector<std::string> names = names_in_order_of(Kind::kSortedSet);
  Work work;
  Cell cell;
  Editor set(cell, work, Kind::kSortedSet);
  for (size_t i = 1; i < names.size(); i += 2) set.put({.key = names[i]});
  Random random(1);
  for (size_t i = 0; i < 2 * names.size(); ++i) {
    if (i == names.size()) set.put({.key = names.back(), .score = 1});
    const size_t first = i % names.size();
    const std::string min = (random.one_in(4) ? "(" : "[") + names[first];
    const size_t last = std::min<size_t>(first + random.below(50) - 2, names.size() - 1);
    const std::string max = (random.one_in(2) ? "(" : "[") + names[last];
    const RankRange expected = RankRange::until(set.view().count_below(names[first], min[0] == '('),
                                                set.view().count_below(names[last], max[0] == '['));
    const RankRange found = erased_range(
        set.view(), ArgumentWriter().add(min).add(max).in({.kind = kSortedSetEraseByMember}));
    ASSERT_EQ(found.first, expected.first);
    ASSERT_EQ(found.count, expected.count);
  }
}

TEST(EditorFind, ServesOnlyTheNextEditOfItsKey) {
  const std::vector<std::string> names = names_in_order_of(Kind::kHash);
  Work work;
  Cell cell;
  Editor hash(cell, work, Kind::kHash);
  std::vector<bool> exists(names.size());
  Random random(1);
  for (size_t step = 0; step < 8 * (names.size() - 1); ++step) {
    const size_t i = step / 8 + random.below(2);
    if (random.one_in(2)) {
      ASSERT_EQ(hash.find(names[i]).has_value(), exists[i]);
    } else if (!random.one_in(4)) {
      ASSERT_EQ(hash.put({.key = names[i]}) != Editor::Put::kAdded, exists[i]);
      exists[i] = true;
    } else if (const std::optional<uint64_t> rank = hash.view().rank_of(names[i])) {
      hash.erase_range(*rank, 1);
      exists[i] = false;
    }
  }
  ASSERT_TRUE(cell.is_tree());
  cell.tree().check_invariants();
}

TEST(AscendingLookup, AgreesWithFindInAnyOrder) {
  const std::vector<std::string> names = names_in_order_of(Kind::kSet);
  for (const Kind kind : {Kind::kSet, Kind::kSortedSet}) {
    Work work;
    Cell cell;
    Editor set(cell, work, kind);
    for (size_t i = 5; i < names.size() - 5; ++i) {
      if (i % 5 != 0) set.put({.key = names[i]});
    }
    ASSERT_TRUE(members_by_hash(set.view()));
    AscendingLookup lookup(members_by_hash(set.view()).value_or(View()));
    for (const size_t stride : {1U, 7U, 31U, 1'499U}) {
      for (size_t i = 0; i < names.size(); ++i) {
        const std::string& name = names[i * stride % names.size()];
        ASSERT_EQ(lookup.contains(name), set.view().find(name).has_value());
      }
    }
    // This leaves stale members in the index of a sorted set.
    set.erase_range(0, 1'100);
    EXPECT_EQ(members_by_hash(set.view()).has_value(), kind == Kind::kSet);
  }
}

}  // namespace
}  // namespace ram::value
