// The compact forms of sets of integers, small sorted sets and stream entries.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "value/arguments.h"
#include "value/collections/editor.h"
#include "value/collections/packed_set.h"
#include "value/collections/set.h"
#include "value/collections/views.h"
#include "value/keys/generic.h"
#include "value/streams/packed_entry.h"
#include "value/streams/stream.h"
#include "value/streams/stream_view.h"
#include "value/strings/string_copies.h"
#include "value/testing/testing.h"

namespace ram::value {
namespace {
namespace compact_forms_test {

using testing::from_hex;
using Words = std::vector<std::string>;

ArgumentWriter arguments_of(const Words& words) {
  ArgumentWriter arguments;
  for (const std::string& word : words) arguments.add(word);
  return arguments;
}

Words descending_numbers(int count) {
  Words words;
  while (count > 0) words.push_back(std::to_string(count--));
  return words;
}

struct Key {
  Answer run(const Operation& operation, const Words& words = {}) {
    answered.clear();
    AnswerWriter answers(answered);
    EXPECT_EQ(work.run(cell, arguments_of(words).in(operation), answers), Outcome::kApplied);
    EXPECT_TRUE(cell.is_tree() || is_valid_inline(cell.type(), cell.value()));
    Answer answer;
    EXPECT_TRUE(AnswerReader(1, answered).next(answer));
    return answer;
  }
  View view() {
    View shown = Views::of(cell);
    Views::keep_copies_in(shown, copies);
    return shown;
  }
  bool has_packed_set() const { return !cell.is_tree() && is_packed(cell.value()); }

  Work work;
  Cell cell;
  std::string answered;
  StringCopies copies;
};

// The members are compared only after all reads, which must leave them valid.
void expect_members(const View& view, const std::set<std::string>& model) {
  std::vector<std::string_view> members;
  view.for_each([&](const Element& member) {
    members.push_back(member.key);
    return true;
  });
  ASSERT_EQ(view.size(), members.size());
  size_t rank = members.size();
  view.for_each(rank - 1, Direction::kBackward, [&](const Element& member) {
    EXPECT_EQ(member.key, members[--rank]);
    EXPECT_EQ(view.at(rank).key, member.key);
    EXPECT_EQ(view.rank_of(member.key), rank);
    std::string wanted(member.key);
    const Element found = view.find(wanted).value_or(Element());
    std::ranges::fill(wanted, '?');
    EXPECT_EQ(found.key, member.key);
    return true;
  });
  EXPECT_EQ(rank, 0);
  std::ranges::sort(members);
  EXPECT_TRUE(std::ranges::equal(members, model));
}

TEST(PackedSets, AgreeWithAModelAtEveryWidth) {
  const Words others = {"", "-0", "+1", "01", "1.0", " 1", "9223372036854775808", "x"};
  for (uint64_t width = 1; width <= 8; ++width) {
    Random random(width);
    Key key;
    std::set<std::string> model;
    // Near 0, or near either limit of a width.
    const auto any_number = [&] {
      const auto near = static_cast<int64_t>(random.below(20));
      const int64_t far = (INT64_MAX >> (64 - 8 * random.between(1, width))) - near;
      const int64_t number = random.one_in(2) ? near : far;
      return std::to_string(random.one_in(2) ? number : ~number);
    };
    for (int step = 0; step < 400; ++step) {
      const std::string member = step == 350 ? others[width - 1] : any_number();
      ASSERT_EQ(key.view().find(member).has_value(), model.contains(member));
      if (step % 8 == 1) {
        ASSERT_EQ(key.run({.kind = kSetErase}, {member}).number == 1, model.erase(member) == 1);
      } else if (step % 8 == 3) {
        Answer popped;
        AnswerReader::of_list(key.run({.kind = kSetPop, .delta = 1, .second = step})).next(popped);
        ASSERT_EQ(model.erase(std::string(popped.value.value_or("?"))), 1);
      } else {
        ASSERT_EQ(key.run({.kind = kSetAdd}, {member, member}).number == 1,
                  model.insert(member).second);
      }
      if (step % 10 == 0) expect_members(key.view(), model);
      if (step != 349) continue;
      ASSERT_TRUE(key.has_packed_set());
      EXPECT_EQ(key.cell.value_bytes(), kInlineHeadBytes + width * model.size());
      EXPECT_EQ(key.run({.kind = kSetErase}, others).number, 0);
    }
  }
}

TEST(PackedSets, HaveTheDocumentedBytesAndLimits) {
  Key key;
  key.run({.kind = kSetAdd}, descending_numbers(16));
  key.run({.kind = kSetAdd}, {"16"});
  EXPECT_FALSE(key.has_packed_set());
  key.run({.kind = kSetAdd}, {"-2"});
  key.run({.kind = kSetErase}, descending_numbers(15));
  const Cell saved = key.cell;
  key.work.save();
  key.run({.kind = kSetAdd}, {"128"});
  EXPECT_EQ(saved.value(), from_hex("0240 fe 10"));
  EXPECT_EQ(key.cell.value(), from_hex("0340 feff 1000 8000"));
  EXPECT_EQ(key.run({.kind = kSetErase}, {"-2", "16", "128", "128"}).number, 3);
  EXPECT_FALSE(key.cell.exists());

  key.run({.kind = fill_operation(Kind::kSet)}, descending_numbers(512));
  EXPECT_TRUE(key.has_packed_set());
  const Words all = descending_numbers(513);
  EXPECT_EQ(key.run({.kind = kSetAdd}, all).number, 1);
  EXPECT_TRUE(key.cell.is_tree());
  expect_members(key.view(), {all.begin(), all.end()});
}

TEST(PackedSets, AreRefusedIfMalformed) {
  const auto is_valid = [](Kind kind, std::string_view hex) {
    return is_valid_inline(type_of(kind, /*is_apart=*/false), from_hex(hex));
  };
  EXPECT_TRUE(is_valid(Kind::kSet, "0240 ff 01"));
  EXPECT_FALSE(is_valid(Kind::kList, "0240 ff 01"));
  for (const char* hex : {"0040", "0140", "0240 01 01", "0240 01 ff", "0240 01 02 03", "01c0 01",
                          "0140 010203040506070809"}) {
    EXPECT_FALSE(is_valid(Kind::kSet, hex)) << hex;
  }
}

TEST(PackedSets, AreNotMadeByAnOperationThatForbidsIt) {
  for (const OperationKind kind : {kSetAdd, fill_operation(Kind::kSet)}) {
    for (const int64_t second : {int64_t{0}, kSetStaysUnpacked}) {
      Key key;
      key.run({.kind = kind, .second = second}, descending_numbers(40));
      EXPECT_EQ(key.has_packed_set(), second != kSetStaysUnpacked);
    }
  }
}

TEST(InlineSortedSets, GrowUpToTheirOwnLimits) {
  const auto members_inline = [](size_t member_bytes) {
    Key key;
    std::set<std::string> model;
    for (int number = 100; !key.cell.is_tree(); ++number) {
      const std::string member = std::to_string(number) + std::string(member_bytes - 3, '.');
      model.insert(member);
      // The second score moves it, which needs no room.
      key.run({.kind = fill_operation(Kind::kSortedSet)},
              {score_bytes(-1), member, score_bytes(number % 7), member});
      if (number % 10 == 0) expect_members(key.view(), model);
    }
    expect_members(key.view(), model);
    return model.size() - 1;
  };
  EXPECT_EQ(members_inline(11), 128);
  EXPECT_EQ(members_inline(90), 4'094 / 100);
  EXPECT_EQ(members_inline(4'084), 1);
  EXPECT_EQ(members_inline(4'085), 0);
}

TEST(PackedEntries, HaveTheDocumentedBytes) {
  const PackedEntry packed =
      pack_entry(arguments_of({"a", "x", "b", "100"}).in({}).value, from_hex("02 0161"));
  EXPECT_EQ(packed.name_lists, from_hex("02 0161  04 0161 0162"));
  EXPECT_EQ(packed.stored, from_hex("8100 0278 c901"));
}

// Adds random entries with up to three of `names`, and returns how many are packed.
size_t packed_of_300(const Words& names) {
  const Words values = {"",
                        "0",
                        "63",
                        "64",
                        "-1",
                        "007",
                        "9223372036854775807",
                        "9223372036854775808",
                        std::string(200, '\0')};
  Random random(1);
  Key key;
  Words added;
  while (added.size() < 300) {
    Words words;
    for (uint64_t left = random.between(1, 3); left > 0; --left) {
      words.push_back(names[random.below(names.size())]);
      words.push_back(values[random.below(values.size())]);
    }
    // The first of these makes it a tree.
    if (added.size() % 100 == 0) words.back().resize(kPackedEntryBytesMax);
    key.run({.kind = kStreamAdd, .flags = kStreamAutoId}, words);
    added.emplace_back(arguments_of(words).in({}).value);
  }
  const StreamView stream(key.view());
  Words read;
  size_t packed = 0;
  std::string buffer;
  stream.for_each(stream.entries(), [&](const Element& row) {
    read.emplace_back(stream.entry_in(row, buffer).fields);
    packed += is_packed_entry(row.value) ? 1U : 0U;
    return true;
  });
  EXPECT_EQ(read, added);
  EXPECT_LE(stream.name_lists().size(), kNameListsBytesMax);
  return packed;
}

TEST(PackedEntries, AreReadAsTheyWereAdded) {
  EXPECT_EQ(packed_of_300({"", "a"}), 297);
  EXPECT_EQ(packed_of_300(descending_numbers(50'000)), kNameListsMax);
  EXPECT_LT(packed_of_300({std::string(128, '\0'), std::string(300, 'n')}), 200);
}

}  // namespace compact_forms_test
}  // namespace
}  // namespace ram::value
