#include "owners/owners.h"

#include <memory>
#include <optional>
#include <utility>

#include <gtest/gtest.h>

namespace ram::owners {
namespace {

using std::chrono::seconds;

class OwnersTest : public ::testing::Test {
 protected:
  Instant now{seconds(100)};
  int wakes = 0;
  std::shared_ptr<Owners> owners =
      std::make_shared<Owners>([this] { return now; }, [this] { ++wakes; });
};

TEST_F(OwnersTest, AnOwnerEndsOnlyOnce) {
  std::optional<Owner> one = owners->begin(nullptr);
  Owner other = owners->begin(nullptr);
  const uint64_t number = Owners::number_of(*one);
  EXPECT_NE(number, Owners::number_of(other));
  EXPECT_FALSE(owners->take_ended());
  Owner moved = std::move(*one);
  one.reset();
  EXPECT_FALSE(owners->take_ended());
  EXPECT_EQ(Owners::number_of(moved), number);
  EXPECT_TRUE(owners->has(number));
  moved = std::move(other);
  EXPECT_TRUE(owners->take_ended());
  EXPECT_FALSE(owners->take_ended());
  EXPECT_EQ(wakes, 1);
  EXPECT_FALSE(owners->has(number));
  EXPECT_TRUE(owners->has(Owners::number_of(moved)));
  EXPECT_FALSE(owners->is_empty());
}

TEST_F(OwnersTest, HoldsAsLongAsTheClockSaysSo) {
  const Owner owner = owners->begin(nullptr);
  EXPECT_TRUE(owner.holds());
  owners->vouch(now + seconds(4));
  now += seconds(3);
  EXPECT_TRUE(owner.holds());
  // No owner has been notified yet, because the program was paused.
  now += seconds(1);
  EXPECT_FALSE(owner.holds());
}

TEST_F(OwnersTest, ALostOwnerIsNotifiedOnceAndNeverHoldsAgain) {
  int told = 0;
  const Owner owner = owners->begin([&told] { ++told; });
  EXPECT_EQ(owners->lose_all(), 1u);
  EXPECT_FALSE(owners->has(Owners::number_of(owner)));
  EXPECT_TRUE(owners->is_empty());
  owners->vouch(now + seconds(4));
  const Owner next = owners->begin(nullptr);
  EXPECT_FALSE(owner.holds());
  EXPECT_TRUE(next.holds());
  owners->lose_all();
  EXPECT_EQ(told, 1);
}

TEST_F(OwnersTest, OneMayGoWhileItOrAnotherIsTold) {
  std::optional<Owner> one, other;
  int told = 0;
  const auto lost = [&] {
    ++told;
    one.reset();
    other.reset();
  };
  one = owners->begin(lost);
  other = owners->begin(lost);
  EXPECT_EQ(owners->lose_all(), 2u);
  EXPECT_EQ(told, 1) << "who has gone is not told";
  EXPECT_TRUE(owners->take_ended());
}

TEST_F(OwnersTest, AnOwnerMayOutliveItsNode) {
  int told = 0;
  std::optional<Owner> owner = owners->begin([&told] { ++told; });
  owners->close();
  owners.reset();
  EXPECT_EQ(told, 1);
  EXPECT_FALSE(owner->holds());
  owner.reset();
  EXPECT_EQ(wakes, 0);
}

}  // namespace
}  // namespace ram::owners
