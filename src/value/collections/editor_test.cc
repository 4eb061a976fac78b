// Editor and View against plain containers, across the change from inline to tree.
#include "value/collections/editor.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "value/arguments.h"
#include "value/collections/inline_collection.h"
#include "value/collections/views.h"
#include "value/testing/testing.h"

namespace ram::value {
namespace {
namespace editor_test {

using Item = std::tuple<double, std::string, std::string>;  // score, key, value

Item item_of(const Element& element) {
  return {element.score, std::string(element.key), std::string(element.value)};
}

std::vector<Item> items_of(const View& view, uint64_t first, Direction direction) {
  std::vector<Item> items;
  view.for_each(first, direction, [&items](const Element& element) {
    items.push_back(item_of(element));
    return true;
  });
  return items;
}

void edit_list(Editor& list, std::vector<Item>& model, Random& random) {
  const std::string value = std::to_string(random.below(1'000'000));
  const uint64_t rank = random.below(model.size() + 1);
  if (rank < model.size() && random.below(4) == 0) {
    list.replace_at(rank, value);
    model[rank] = {0, "", value};
  } else {
    list.insert_at(rank, value);
    model.insert(model.begin() + static_cast<ptrdiff_t>(rank), {0, "", value});
  }
}

void edit_keyed(Editor& editor, Kind kind, std::vector<Item>& model, Random& random) {
  const std::string key = "key:" + std::to_string(random.below(400));
  const std::string value = has_key_and_value(kind) ? std::string(random.below(3), 'v') : "";
  const double score = kind == Kind::kSortedSet ? static_cast<double>(random.below(5)) - 2 : 0;
  const Item item(score, key, value);
  const bool is_same = std::ranges::count(model, item) > 0;
  const bool existed =
      std::erase_if(model, [&key](const Item& one) { return std::get<1>(one) == key; }) > 0;
  if (random.below(4) == 0) {
    EXPECT_EQ(editor.erase(key), existed);
    return;
  }
  const Editor::Put changed = is_same ? Editor::Put::kUnchanged : Editor::Put::kChanged;
  EXPECT_EQ(editor.put({key, value, score}), existed ? changed : Editor::Put::kAdded);
  model.insert(std::ranges::lower_bound(model, item), item);
}

void expect_lookups(const View& view, const std::vector<Item>& items, uint64_t rank) {
  const auto& [score, key, value] = items[rank];
  EXPECT_EQ(item_of(view.at(rank)), items[rank]);
  std::vector<Item> backwards(items.begin(), items.begin() + static_cast<ptrdiff_t>(rank) + 1);
  std::ranges::reverse(backwards);
  EXPECT_EQ(items_of(view, rank, Direction::kBackward), backwards);
  if (view.kind() == Kind::kList) return;
  EXPECT_EQ(item_of(view.find(key).value_or(Element())), items[rank]);
  EXPECT_EQ(view.rank_of(key), rank);
  EXPECT_EQ(view.rank_of("absent"), std::nullopt);
  if (view.kind() == Kind::kStream) {
    EXPECT_EQ(view.count_below(key), rank);
    EXPECT_EQ(view.count_below(key, /*or_equal=*/true), rank + 1);
  }
  if (view.kind() == Kind::kSortedSet) {
    const auto below = [&items](double limit) {
      return std::ranges::count_if(items,
                                   [=](const Item& one) { return std::get<0>(one) < limit; });
    };
    EXPECT_EQ(view.count_below(score), below(score));
    EXPECT_EQ(view.count_below(score, /*or_equal=*/true), below(score + 0.5));
  }
}

class EveryKind : public ::testing::TestWithParam<Kind> {};

TEST_P(EveryKind, BehavesLikeAVectorInBothForms) {
  const Kind kind = GetParam();
  Random random(static_cast<uint64_t>(kind));
  Work work;
  Cell cell;
  std::vector<Item> model;
  for (int round = 0; round < 600 && !HasFailure(); ++round) {
    {
      Editor editor(cell, work, kind);
      if (round % 20 == 19 && !model.empty()) {
        const uint64_t first = random.below(model.size());
        const uint64_t count = random.below(std::min<uint64_t>(model.size() - first, 6) + 1);
        for (uint64_t rank = first; rank < first + count; ++rank) {
          const Item item = item_of(editor.view().at(rank));
          model.erase(kind == Kind::kList ? model.begin() + static_cast<ptrdiff_t>(first)
                                          : std::ranges::find(model, item));
        }
        editor.erase_range(first, count);
      } else {
        kind == Kind::kList ? edit_list(editor, model, random)
                            : edit_keyed(editor, kind, model, random);
      }
    }
    ASSERT_EQ(cell.exists(), !model.empty());
    if (model.empty()) continue;
    EXPECT_TRUE(cell.is_tree() || is_valid_inline(cell.type(), cell.value()));
    const View view = Views::of(cell);
    std::vector<Item> items = items_of(view, 0, Direction::kForward);
    ASSERT_EQ(view.size(), items.size());
    expect_lookups(view, items, random.below(items.size()));
    if (order_of(kind) == tree::Order::kHashed) std::ranges::sort(items);
    EXPECT_EQ(items, model) << "round " << round;
  }
  EXPECT_TRUE(cell.is_tree());
}

INSTANTIATE_TEST_SUITE_P(Editor, EveryKind,
                         ::testing::Values(Kind::kHash, Kind::kSet, Kind::kSortedSet, Kind::kList,
                                           Kind::kStream));

TEST(InlineCollection, HasTheDocumentedBytes) {
  Work work;
  Cell hash;
  Editor(hash, work, Kind::kHash).put({.key = "f", .value = "vv"});
  EXPECT_EQ(testing::to_hex(hash.value()),
            "0100"
            "0266"
            "027676");
  Cell scores;
  Editor(scores, work, Kind::kSortedSet).put({.key = "m", .score = -0.0});
  EXPECT_EQ(testing::to_hex(scores.value()),
            "0100"
            "0000000000000000"
            "026d");
}

TEST(InlineCollection, TellsApartKeysOfEveryLengthThatDifferInOneByte) {
  for (size_t length = 1; length <= 130; ++length) {
    Work work;
    Cell cell;
    Editor hash(cell, work, Kind::kHash);
    const std::string key(length, 'k');
    const std::string value(length, 'v');
    hash.put({.key = key, .value = value});
    for (size_t at = 0; at < length; ++at) {
      EXPECT_FALSE(hash.view().find(std::string(key).replace(at, 1, "x"))) << length << " " << at;
    }
    EXPECT_EQ(hash.view().find(key).value_or(Element()).value, value);
    EXPECT_TRUE(is_valid_inline(cell.type(), cell.value()));
  }
}

TEST(Arguments, AreReadAsWrittenWhateverTheirLengths) {
  for (size_t length = 0; length <= 260; ++length) {
    std::string word;
    while (word.size() < length) word.push_back(static_cast<char>(word.size()));
    ArgumentWriter writer;
    writer.add(word).add("").add_score(0.5).add(word);
    ArgumentReader in(writer.in({}));
    EXPECT_EQ(in.next(), word);
    EXPECT_EQ(in.next(), "");
    EXPECT_EQ(in.next_score(), 0.5);
    EXPECT_EQ(in.next(), word);
    EXPECT_FALSE(in.more());
  }
}

TEST(InlineCollection, BecomesATreeBeyondItsLimitAndStaysOne) {
  Work work;
  Cell cell;
  // Two bytes of count, and two of length.
  Editor(cell, work, Kind::kList).insert_at(0, std::string(kInlineCollectionBytesMax - 4, 'x'));
  EXPECT_FALSE(cell.is_tree());
  Editor(cell, work, Kind::kList).insert_at(0, "");
  EXPECT_TRUE(cell.is_tree());
  Editor(cell, work, Kind::kList).erase_range(1, 1);
  EXPECT_TRUE(cell.is_tree());
  Editor(cell, work, Kind::kList).erase_range(0, 1);
  EXPECT_FALSE(cell.exists());
}

TEST(InlineCollection, RefusesWhatNoOperationLeaves) {
  const auto is_valid = [](Kind kind, std::string_view hex) {
    return is_valid_inline(type_of(kind, /*is_apart=*/false), testing::from_hex(hex));
  };
  EXPECT_TRUE(is_valid(Kind::kSet, "0200 0262 0261"));
  EXPECT_FALSE(is_valid(Kind::kSet, "0200 0261 0261")) << "a member twice";
  EXPECT_TRUE(is_valid(Kind::kList, "0200 0261 0261"));
  EXPECT_FALSE(is_valid(Kind::kList, "0000")) << "empty";
  EXPECT_FALSE(is_valid(Kind::kList, "0200 0261")) << "a wrong count";
  EXPECT_FALSE(is_valid(Kind::kList, "0100 0361")) << "the reserved bit";
  EXPECT_FALSE(is_valid(Kind::kHash, "0100 0261")) << "no value";
  EXPECT_FALSE(is_valid(Kind::kList, "0100 0461")) << "a string beyond the end";
  EXPECT_FALSE(is_valid(Kind::kList, "0100 820061")) << "a length that is not canonical";
  EXPECT_FALSE(is_valid(Kind::kList, "0100 82")) << "half a length";
  EXPECT_FALSE(is_valid(Kind::kSortedSet, "0100 00000000")) << "half a score";
  EXPECT_FALSE(is_valid(Kind::kStream, "0200 026200 026100")) << "out of order";
  EXPECT_FALSE(is_valid(Kind::kSortedSet, "0100 000000000000f87f 0261")) << "NaN";
  EXPECT_FALSE(is_valid_inline(kKinds, "")) << "no kind";
}

}  // namespace editor_test
}  // namespace
}  // namespace ram::value
