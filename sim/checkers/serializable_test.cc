#include "sim/checkers/serializable.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "base/random.h"

namespace ram::sim {
namespace {

using Lists = std::map<std::string, Numbers>;

ListTransaction ran(Tick begun, Tick ended, Lists read, Lists appended = {}) {
  return {.begun = begun, .ended = ended, .read = std::move(read), .appended = std::move(appended)};
}
ListTransaction unknown(Tick begun, Lists read, Lists appended) {
  return {
      .unknown = true, .begun = begun, .read = std::move(read), .appended = std::move(appended)};
}

TEST(Serializable, AcceptsOneAfterTheOther) {
  EXPECT_EQ(check_serializable({}), "");
  EXPECT_EQ(check_serializable({ran(1, 2, {{"a", {}}}, {{"a", {1}}}),
                                ran(3, 4, {{"a", {1}}, {"b", {}}}, {{"a", {2}}, {"b", {3}}}),
                                ran(5, 6, {{"a", {1, 2}}, {"b", {3}}})}),
            "");
}

TEST(Serializable, AcceptsEitherOrderOfWhatOverlaps) {
  const ListTransaction write = ran(1, 10, {}, {{"a", {1}}});
  EXPECT_EQ(check_serializable({write, ran(2, 3, {{"a", {}}}), ran(4, 5, {{"a", {1}}})}), "");
  EXPECT_NE(check_serializable({write, ran(2, 3, {{"a", {1}}}), ran(4, 5, {{"a", {}}})}), "");
}

TEST(Serializable, RejectsALostUpdate) {
  // Both saw the empty list, and one overwrote the other.
  const ListTransaction one = ran(1, 5, {{"a", {}}}, {{"a", {1}}});
  const ListTransaction other = ran(2, 6, {{"a", {}}}, {{"a", {2}}});
  EXPECT_NE(check_serializable({one, other, ran(7, 8, {{"a", {1, 2}}})}), "");
  EXPECT_NE(check_serializable({one, other, ran(3, 4, {{"a", {1}}}), ran(7, 8, {{"a", {2}}})}), "");
}

TEST(Serializable, RejectsAWriteSkew) {
  // Write skew: each read the list that the other wrote, before that write.
  EXPECT_NE(check_serializable({ran(1, 5, {{"a", {}}, {"b", {}}}, {{"a", {1}}}),
                                ran(2, 6, {{"a", {}}, {"b", {}}}, {{"b", {2}}}),
                                ran(7, 8, {{"a", {1}}, {"b", {2}}})}),
            "");
}

TEST(Serializable, RejectsAReadOfTwoMoments) {
  // The reader saw only half of an atomic append.
  EXPECT_NE(
      check_serializable({ran(1, 5, {}, {{"a", {1}}, {"b", {2}}}),
                          ran(2, 6, {{"a", {}}, {"b", {2}}}), ran(7, 8, {{"a", {1}}, {"b", {2}}})}),
      "");
}

TEST(Serializable, RejectsAStaleReadAcrossLists) {
  const ListTransaction first = ran(1, 2, {}, {{"a", {1}}});
  EXPECT_NE(check_serializable({first, ran(3, 4, {{"a", {}}}), ran(5, 6, {{"a", {1}}})}), "");
}

TEST(Serializable, WhoseOutcomeIsUnknownMayHaveTakenEffectLaterOrNever) {
  const ListTransaction doubtful = unknown(1, {{"a", {}}}, {{"a", {1}}});
  EXPECT_EQ(check_serializable({doubtful, ran(2, 3, {{"a", {}}}), ran(8, 9, {{"a", {1}}})}), "");
  EXPECT_EQ(check_serializable({doubtful, ran(8, 9, {{"a", {}}})}), "");
  EXPECT_NE(check_serializable(
                {ran(0, 1, {{"a", {}}}, {{"a", {2}}}), doubtful, ran(8, 9, {{"a", {2, 1}}})}),
            "")
      << "it saw an empty list, and came after 2";
}

TEST(Serializable, RejectsWhatNobodyAppended) {
  EXPECT_NE(check_serializable({ran(1, 2, {{"a", {7}}})}), "");
}

// Runs transactions serially, each at some point within its interval, then injects an anomaly.
TEST(Serializable, AcceptsWhatAStoreDoesAndFindsAReadThatIsMoved) {
  size_t found = 0;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    Random random(seed);
    Lists store;
    std::vector<ListTransaction> history;
    int64_t number = 0;
    for (Tick tick = 10; tick < 400; tick += 10) {
      ListTransaction each = ran(tick - random.below(10), tick + random.below(30), {});
      for (const char* list : {"a", "b", "c"}) {
        if (random.one_in(2)) each.read[list] = store[list];
      }
      for (const char* list : {"a", "b", "c"}) {
        if (!random.one_in(3)) continue;
        each.appended[list] = {++number};
        store[list].push_back(number);
      }
      history.push_back(each);
    }
    history.push_back(ran(1000, 1001, store));
    ASSERT_EQ(check_serializable(history), "") << seed;
    // One transaction sees an earlier or later version of a list.
    ListTransaction& victim = history[random.below(history.size() - 1)];
    Numbers& read = victim.read["a"];
    const size_t size = random.below(store["a"].size() + 1);
    if (read.size() == size) continue;
    read.assign(store["a"].begin(), store["a"].begin() + static_cast<std::ptrdiff_t>(size));
    found += check_serializable(history).empty() ? 0 : 1;
  }
  EXPECT_GT(found, 100u);
}

}  // namespace
}  // namespace ram::sim
