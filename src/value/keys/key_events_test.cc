// The keyspace notifications of each operation, and the letters that enable them.
#include "value/keys/key_events.h"

#include <string>

#include <gtest/gtest.h>

namespace ram::value {
namespace {

std::string shown(std::string_view letters) {
  const std::optional<KeyEvents> events = KeyEvents::read(letters);
  return events ? events->text() : "none of Redis'";
}

TEST(KeyEvents, LettersAreShownAsRedisShowsThem) {
  EXPECT_EQ(shown(""), "");
  EXPECT_EQ(shown("KEA"), "AKE");
  EXPECT_EQ(shown("Kg$"), "g$K");
  EXPECT_EQ(shown("g$lshzxetd"), "A");
  EXPECT_EQ(shown("g$lshzxet"), "g$lshzxet");
  EXPECT_EQ(shown("KEg$lshzxedmn"), "g$lshzxednKEm");
  EXPECT_EQ(shown("mAKEn"), "AKEm");
  EXPECT_EQ(shown("kea"), "none of Redis'");
  EXPECT_EQ(shown("K E"), "none of Redis'");
  EXPECT_EQ(KeyEvents::read("EnA")->letters(), "g$lshzxetdnE") << "nothing is lost";
}

TEST(KeyEvents, WithoutAChannelNothingIsPublished) {
  EXPECT_FALSE(KeyEvents().any());
  EXPECT_FALSE(KeyEvents::read("Am")->any());
  EXPECT_FALSE(KeyEvents::read("Am")->have_misses());
  EXPECT_TRUE(KeyEvents::read("E")->any());
  EXPECT_TRUE(KeyEvents::read("Em")->have_misses());
  EXPECT_FALSE(KeyEvents::read("KEA")->have_misses());
}

class Told : public ::testing::Test {
 protected:
  std::string told(std::string_view letters, const KeyEffect& deed) {
    std::string all;
    KeyEvents::read(letters)->tell(deed, [&all](std::string_view channel, std::string_view text) {
      all.append(all.empty() ? "" : ", ").append(channel).append("=").append(text);
    });
    return all;
  }
  static KeyEffect deed(OperationKind kind, bool was_there, bool is_there) {
    return {.operation = {.kind = kind, .table = "0", .key = "k"},
            .was_there = was_there,
            .is_there = is_there};
  }
};

TEST_F(Told, OnTheChannelOfTheKeyAndOnThatOfTheEvent) {
  const KeyEffect put = deed(OperationKind::kPut, true, true);
  EXPECT_EQ(told("KEA", put), "__keyspace@0__:k=set, __keyevent@0__:set=k");
  EXPECT_EQ(told("K$", put), "__keyspace@0__:k=set");
  EXPECT_EQ(told("E$", put), "__keyevent@0__:set=k");
  EXPECT_EQ(told("KEg", put), "");
}

TEST_F(Told, WhatWasDone) {
  const auto event = [this](const KeyEffect& done) { return told("KAn", done); };
  EXPECT_EQ(event(deed(OperationKind::kPut, false, true)),
            "__keyspace@0__:k=new, __keyspace@0__:k=set");
  EXPECT_EQ(event(deed(OperationKind::kPutUntil, true, true)),
            "__keyspace@0__:k=set, __keyspace@0__:k=expire");
  EXPECT_EQ(event(deed(OperationKind::kSetEnd, true, true)), "__keyspace@0__:k=expire");
  EXPECT_EQ(event(deed(OperationKind::kSetEnd, true, false)), "__keyspace@0__:k=del");
  EXPECT_EQ(event(deed(OperationKind::kTake, true, false)), "__keyspace@0__:k=del");
  EXPECT_EQ(event(deed(OperationKind::kExpire, true, false)), "__keyspace@0__:k=expired");
  KeyEffect removed = deed(OperationKind::kRemove, true, false);
  EXPECT_EQ(event(removed), "__keyspace@0__:k=del");
  removed.operation.why = Gone::kEvicted;
  EXPECT_EQ(event(removed), "__keyspace@0__:k=evicted");
  KeyEffect renamed = deed(OperationKind::kPutUntil, true, true);
  renamed.called = "g rename_to";
  EXPECT_EQ(event(renamed), "__keyspace@0__:k=rename_to");
}

// Any client can publish on that channel, next to its own writes.
TEST_F(Told, WhatIsNoEventIsNotTold) {
  for (const std::string_view called : {"?", "? x", "g", "g ", "  x", "\xff x"}) {
    KeyEffect done = deed(OperationKind::kPut, true, true);
    done.called = called;
    EXPECT_EQ(told("KEAnm", done), "") << called;
  }
}

TEST_F(Told, TablesThatAreNoDatabaseHaveNoEvents) {
  KeyEffect put = deed(OperationKind::kPut, true, true);
  for (const std::string_view table : {"", "16", "00", "01", "-1", "colors", "1a", "100"}) {
    put.operation.table = table;
    EXPECT_EQ(told("KEA", put), "") << table;
  }
  put.operation.table = "15";
  EXPECT_EQ(told("KA", put), "__keyspace@15__:k=set");
}

}  // namespace
}  // namespace ram::value
