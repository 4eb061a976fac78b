#include "value/keys/key.h"

#include <cstdint>
#include <limits>
#include <optional>

#include <gtest/gtest.h>

#include "value/strings/string.h"
#include "value/testing/testing.h"

namespace ram::value {
namespace {
namespace key_test {

using testing::Place;

constexpr int64_t kMax = std::numeric_limits<int64_t>::max();
constexpr int64_t kMin = std::numeric_limits<int64_t>::min();
// Cluster time 1000; by the wall clock 50000.
constexpr Now kNow{.stamp = ElapsedMs{1000}, .wall = WallMs{50'000}, .elapsed = ElapsedMs{1000}};

End end(int64_t at, int64_t wall) {
  return {.at = ElapsedMs(at), .wall = WallMs(wall)};
}
Operation until(int64_t ms, EndRule rule = EndRule::kAlways) {
  return {.rule = rule, .value = "v", .until = {.ms = ms}};
}
Operation until_wall(int64_t ms, EndRule rule = EndRule::kAlways) {
  return {.rule = rule, .value = "v", .until = {.ms = ms, .is_wall = true}};
}

TEST(Ends, AreReckonedFromTheRecord) {
  Place place(kNow);
  EXPECT_EQ(place.run(string::put_until, until(10)), "-");
  EXPECT_EQ(place.cell.end(), end(1010, 50'010));
  EXPECT_EQ(place.run(key::set_end, until_wall(50'020)), "#1");
  EXPECT_EQ(place.cell.end(), end(1020, 50'020));
  EXPECT_EQ(place.run(key::time_left), "#20");
  EXPECT_EQ(place.run(key::end_time), "#50020");
  // Copies the expiry time of another key exactly.
  EXPECT_EQ(place.run(key::set_end, {.until = {.ms = 1015, .is_same = true, .same_wall_ms = 7}}),
            "#1");
  EXPECT_EQ(place.cell.end(), end(1015, 7));
  EXPECT_EQ(place.run(key::drop_end), "#1");
  EXPECT_EQ(place.run(key::drop_end), "#0");
  EXPECT_EQ(place.run(key::time_left), "#-1");
  EXPECT_EQ(place.run(key::end_time), "#-1");
  EXPECT_EQ(place.run(string::get), "=v");
  place.cell.erase();
  EXPECT_EQ(place.run(key::time_left), "#-2");
  EXPECT_EQ(place.run(key::end_time), "#-2");
}

TEST(Ends, APutWithoutOneTakesItAwayAndAChangeKeepsIt) {
  Place place(kNow);
  const auto ends_after = [&](Place::Run* run, const Operation& operation) {
    place.run(string::put_until, {.value = "1", .until = {.ms = 10}});
    place.run(run, operation);
    return place.cell.end().has_value();
  };
  EXPECT_FALSE(ends_after(string::put, {.value = "2"}));
  EXPECT_FALSE(ends_after(string::exchange, {.value = "2"}));
  EXPECT_TRUE(ends_after(string::put_keeping, {.value = "2"}));
  EXPECT_TRUE(ends_after(string::append, {.value = "2"}));
  EXPECT_TRUE(ends_after(string::add, {.delta = 2}));
  EXPECT_FALSE(ends_after(key::erase, {}));
}

TEST(Ends, OneThatIsPastErases) {
  for (const Operation& past : {until(0), until(-1), until(kMin), until_wall(50'000), until_wall(0),
                                until_wall(-1), until_wall(kMin)}) {
    Place place(kNow);
    place.cell = Cell("old");
    EXPECT_EQ(place.run(string::put_until, past), "-");
    EXPECT_FALSE(place.cell.exists());
    place.cell = Cell("old");
    EXPECT_EQ(place.run(key::set_end, past), "#1");
    EXPECT_FALSE(place.cell.exists());
    EXPECT_EQ(place.cell.why_gone(), Gone::kErased);
  }
}

TEST(Ends, OneBeyondAllTimeIsRefused) {
  Place place(kNow);
  place.cell = Cell("old");
  EXPECT_EQ(place.run(string::put_until, until(kMax)), "failed");
  EXPECT_EQ(place.run(key::set_end, until(kMax - 49'999)), "failed");
  EXPECT_FALSE(place.cell.is_touched());
  EXPECT_EQ(place.run(key::set_end, until(kMax - 50'000)), "#1");
  EXPECT_EQ(place.run(key::set_end, until_wall(kMax)), "#1");
  EXPECT_EQ(place.run(key::end_time), "#" + std::to_string(kMax));
}

TEST(Ends, RulesAreThoseOfRedis) {
  // Returns the answers for a new expiry that is earlier, the same or later, for a key without a
  // TTL and for one that expires in 100 ms.
  const auto answers = [](EndRule rule) {
    std::string text;
    for (const bool has_end : {false, true}) {
      for (const int64_t ms : {50, 100, 150}) {
        Place place(kNow);
        place.cell = has_end ? Cell("v", Revision(1), end(1100, 50'100)) : Cell("v", Revision(1));
        text += place.run(key::set_end, until(ms, rule)).substr(1);
      }
    }
    return text;
  };
  EXPECT_EQ(answers(EndRule::kAlways), "111111");
  EXPECT_EQ(answers(EndRule::kIfNone), "111000");
  EXPECT_EQ(answers(EndRule::kIfSome), "000111");
  EXPECT_EQ(answers(EndRule::kIfLater), "000001");
  EXPECT_EQ(answers(EndRule::kIfEarlier), "111100");
  EXPECT_EQ(answers(EndRule::kIfSomeEarlier), "000100");
  Place absent(kNow);
  EXPECT_EQ(absent.run(key::set_end, until(1)), "#0");
}

TEST(Ends, TheSameWallTimeIsNeitherLaterNorEarlier) {
  // Since then, the wall clock has run slower than cluster time.
  Place place({.stamp = ElapsedMs{1000}, .wall = WallMs{49'990}, .elapsed = ElapsedMs{1000}});
  place.cell = Cell("v", Revision(1), end(1100, 50'100));
  EXPECT_EQ(place.run(key::set_end, until_wall(50'100, EndRule::kIfLater)), "#0");
  EXPECT_EQ(place.run(key::set_end, until_wall(50'100, EndRule::kIfEarlier)), "#0");
  EXPECT_EQ(place.run(key::set_end, until_wall(50'101, EndRule::kIfLater)), "#1");
}

TEST(Ends, AWallTimeIsComparedWithTheWallTime) {
  const auto answers = [](auto make, int64_t ms) {
    std::string text;
    for (const EndRule rule : {EndRule::kIfLater, EndRule::kIfEarlier, EndRule::kIfSomeEarlier}) {
      // Cluster time has paused for 500 ms since the TTL was set.
      Place place({.stamp = ElapsedMs{1000}, .wall = WallMs{50'500}, .elapsed = ElapsedMs{1000}});
      place.cell = Cell("v", Revision(1), end(10'000, 59'000));
      text += place.run(key::set_end, make(ms, rule)).substr(1);
    }
    return text;
  };
  EXPECT_EQ(answers(until_wall, 59'001), "100");
  EXPECT_EQ(answers(until_wall, 59'000), "000");
  EXPECT_EQ(answers(until_wall, 58'999), "011");
  // A duration is compared with the time that is left.
  EXPECT_EQ(answers(until, 8'999), "011");
  EXPECT_EQ(answers(until, 9'001), "100");
}

TEST(Ends, OnlyWhatIsDueByTheRecordsOwnStampExpires) {
  Place place({.stamp = ElapsedMs{1000}, .wall = WallMs{}, .elapsed = ElapsedMs{2000}});
  place.cell = Cell("v", Revision(1), end(1000, 0));
  EXPECT_EQ(place.run(key::expire), "#0");
  EXPECT_EQ(place.run(key::time_left), "#1");  // it is there
  place.cell = Cell("v", Revision(1), end(999, 0));
  EXPECT_EQ(place.run(key::expire), "#1");
  EXPECT_FALSE(place.cell.exists());
  EXPECT_EQ(place.cell.why_gone(), Gone::kExpired);
  EXPECT_EQ(place.run(key::expire), "#0");
  place.cell = Cell("v", Revision(1));
  EXPECT_EQ(place.run(key::expire), "#0");
}

TEST(Removals, TakeOnlyWhatWasSeenAndSayWhy) {
  Place place;
  const Operation removal{.why = Gone::kOwnerGone, .revision = Revision(3)};
  EXPECT_EQ(place.run(key::remove, removal), "#0");
  EXPECT_EQ(place.run(key::remove, {.why = Gone::kOwnerGone}), "#0");
  place.cell = Cell("v", Revision(2));
  EXPECT_EQ(place.run(key::remove, removal), "#0");
  EXPECT_FALSE(place.cell.is_touched());
  place.cell = Cell("v", Revision(3));
  EXPECT_EQ(place.run(key::remove, removal), "#1");
  EXPECT_FALSE(place.cell.exists());
  EXPECT_EQ(place.cell.why_gone(), Gone::kOwnerGone);
  // The reason describes only a key that stays removed.
  place.run(string::put, {.value = "w"});
  EXPECT_EQ(place.run(key::remove, removal), "#0");
  place.run(key::erase);
  EXPECT_EQ(place.cell.why_gone(), Gone::kErased);
}

TEST(Owners, HaveAKeyUntilItIsWrittenAgain) {
  Place place;
  const Operation own{.owner = 7};
  EXPECT_EQ(place.run(key::own, own), "#0");
  for (Place::Run* write : {string::put, string::append, key::set_end}) {
    place.run(string::put, {.value = "v"});
    EXPECT_EQ(place.run(key::own, own), "#1");
    EXPECT_EQ(place.cell.owner(), 7u);
    EXPECT_EQ(place.cell.value(), "v");
    place.run(write, {.value = "w", .until = {.ms = 5}});
    EXPECT_EQ(place.cell.owner(), 0u);
  }
}

TEST(Conditions, SeeWhatTheTransactionMadeOfTheKey) {
  Place place;
  EXPECT_EQ(place.run(key::if_absent), "-");
  EXPECT_EQ(place.run(key::if_present), "condition");
  EXPECT_EQ(place.run(key::if_revision, {.revision = Revision()}), "condition");
  place.cell = Cell("v", Revision(3));
  EXPECT_EQ(place.run(key::if_absent), "condition");
  EXPECT_EQ(place.run(key::if_present), "-");
  EXPECT_EQ(place.run(key::if_revision, {.revision = Revision(3)}), "-");
  EXPECT_EQ(place.run(key::if_revision, {.revision = Revision(2)}), "condition");
  place.run(string::put, {.value = "w"});
  EXPECT_EQ(place.run(key::if_revision, {.revision = Revision(3)}), "condition");
}

}  // namespace key_test
}  // namespace
}  // namespace ram::value
