#include "changes/history.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/limits.h"
#include "changes/testing/testing.h"

namespace ram::changes {
namespace {

using testing::text_of;
using testing::Writer;

constexpr uint64_t kAll = UINT64_MAX;

std::vector<Change> changes_of(const History::Piece& piece, const Place& after = {}) {
  std::vector<Change> changes;
  for (const Block& block : piece.blocks) {
    block.for_each(after, [&](const Change& change) {
      changes.push_back(change);
      return true;
    });
  }
  return changes;
}

// The changes after `after`, as far as the history has them.
std::string all_after(const History& history, const std::optional<Place>& after) {
  const Result<History::Start> start = history.find(after);
  if (!start.ok()) return std::string(code_name(start.status().code()));
  std::string text;
  for (uint64_t next = start->block; next < history.next();) {
    const History::Piece piece = history.read(next, kAll);
    for (const Change& change : changes_of(piece, start->after)) text += text_of(change) + " ";
    next = piece.first + piece.blocks.size();
  }
  return text;
}

class HistoryTest : public ::testing::Test {
 protected:
  HistoryTest() { writer.restart(); }

  History history{size_t{1} << 20};
  Writer writer{history};
};

TEST_F(HistoryTest, HasWhatCameAfterAPlace) {
  const uint64_t begin = writer.revision().value;
  writer.write("t/a=1");
  writer.write_all({"t/b=same", "t/", "u/c=3"});
  writer.write("t/a");
  EXPECT_EQ(all_after(history, Place{begin}), "t/a=1 t/b=same t/ u/c=3 t/a ");
  EXPECT_EQ(all_after(history, Place{begin + 1}), "t/b=same t/ u/c=3 t/a ");
  EXPECT_EQ(all_after(history, Place{begin + 2}), "t/a ");
  EXPECT_EQ(all_after(history, Place{begin + 3}), "");
  EXPECT_EQ(all_after(history, {}), "");
}

TEST_F(HistoryTest, APlaceSaysHowManyOfItsRevisionAreLeft) {
  writer.write_all({"t/a=1", "t/b=2", "t/c=3"});
  const History::Piece piece = history.read(history.next() - 1, kAll);
  ASSERT_EQ(piece.blocks.size(), 1U);
  const std::vector<Change> changes = changes_of(piece);
  EXPECT_EQ(changes[0].place.left, 2U);
  EXPECT_EQ(changes[2].place.left, 0U);
  EXPECT_EQ(all_after(history, changes[0].place), "t/b=2 t/c=3 ");
  EXPECT_EQ(all_after(history, changes[1].place), "t/c=3 ");
  EXPECT_EQ(all_after(history, changes[2].place), "");
}

TEST_F(HistoryTest, KeepsTheLongestNamesAndTellsAnEmptyValueFromNone) {
  const SharedBytes record(std::string(kKeyBytesMax, 'k'));
  const std::string table(kTableNameBytesMax, 't');
  const Revision first(uint64_t{1} << 40);
  history.begin(record);
  history.note(first, table, record.view(), "", Cause::kPut);
  history.note(first + 2, "", "", std::nullopt, Cause::kErased);
  history.note(first + 2, "t", "k", record.view().substr(kKeyBytesMax - 1), Cause::kPut);
  history.add(first + 2);
  const History::Piece piece = history.read(0, kAll);
  const std::vector<Change> changes = changes_of(piece);
  ASSERT_EQ(changes.size(), 3U);
  EXPECT_EQ(changes[0].table, table);
  EXPECT_EQ(changes[0].key, record.view());
  EXPECT_EQ(changes[0].value, "");
  EXPECT_EQ(DeferredValue::of(changes[0]), nullptr);
  EXPECT_EQ(changes[1].value, std::nullopt);
  EXPECT_EQ(changes[1].place, (Place{first.value + 2, 1, history.now().cluster}));
  EXPECT_EQ(changes[2].value, "k");
  EXPECT_EQ(changes_of(piece, {first.value + 1, 5}).size(), 2U);
  EXPECT_EQ(changes_of(piece, {first.value + 2, 5}).size(), 2U);
}

TEST_F(HistoryTest, WhatIsNotInTheRecordOutlivesItsSource) {
  writer.write_all({"t/a=1", "t/b=" + std::string(10'000, 'x'), "t/c=3"});
  EXPECT_EQ(all_after(history, Place{writer.revision().value - 1}),
            "t/a=1 t/b=" + std::string(10'000, 'x') + " t/c=3 ");
}

TEST_F(HistoryTest, WhatOthersHoldIsNotCopied) {
  auto value = std::make_unique<SharedBytes>(std::string(10'000, 'x'));
  const char* const where = value->view().data();
  history.note(Revision(writer.revision().value + 1), "t", "k", value->view(), Cause::kPut,
               value.get());
  history.add(Revision(writer.revision().value + 1));
  value.reset();
  const History::Piece piece = history.read(history.next() - 1, kAll);
  ASSERT_EQ(piece.blocks.size(), 1U);
  EXPECT_EQ(changes_of(piece)[0].value, std::string(10'000, 'x'));
  EXPECT_EQ(changes_of(piece)[0].value->data(), where);
}

TEST_F(HistoryTest, APlaceThatItDoesNotReachIsRefused) {
  const uint64_t begin = writer.revision().value;
  EXPECT_EQ(all_after(history, Place{begin - 1}), "invalid");
  EXPECT_EQ(all_after(history, Place{begin, /*left=*/1}), "invalid");
  EXPECT_EQ(all_after(history, Place{begin + 1}), "invalid");
  EXPECT_TRUE(history.is_ahead(Place{begin + 1}));
  EXPECT_FALSE(history.is_ahead(Place{begin}));

  writer.write("t/a=1");
  const Place place = history.find({})->after;
  EXPECT_EQ(all_after(history, place), "");
  history.restart({9, 9}, Revision(1), Status::unavailable("another cluster"));
  EXPECT_EQ(all_after(history, Place{1}), "");
  EXPECT_EQ(all_after(history, Place{1, 0, place.cluster}), "invalid");
  EXPECT_TRUE(history.is_ahead(Place{1, 0, place.cluster}));
}

TEST_F(HistoryTest, TheOldestGoWhenThereIsNoRoom) {
  const uint64_t begin = writer.revision().value;
  const std::string value(10'000, 'x');
  for (int i = 0; i < 200; ++i) writer.write("t/a=" + value);
  EXPECT_EQ(all_after(history, Place{begin}), "invalid");
  const uint64_t last = writer.revision().value;
  // A record and its copy of the value take 20 KB.
  EXPECT_EQ(all_after(history, Place{last - 40}).size(), 40 * (value.size() + 5));
  EXPECT_EQ(all_after(history, Place{last - 60}), "invalid");

  const History::Piece piece = history.read(1, kAll);
  EXPECT_EQ(piece.lost.code(), Code::kUnavailable);  // it precedes the new state
  EXPECT_EQ(history.read(piece.first - 1, kAll).lost.code(), Code::kOverloaded);
  EXPECT_TRUE(history.read(piece.first, kAll).lost.ok());
}

// A record without changes may share a frame with records that have some, and is kept with them.
TEST_F(HistoryTest, RecordsWithoutAChangeTakeRoomToo) {
  const uint64_t begin = writer.revision().value;
  const SharedBytes message(std::string(100'000, 'x'));
  for (int i = 0; i < 20; ++i) {
    writer.write("t/a=1");
    history.begin(message);
    history.add(writer.revision());
  }
  EXPECT_EQ(all_after(history, Place{begin}), "invalid");
}

TEST_F(HistoryTest, ACaughtUpReaderLearnsOfANewState) {
  writer.write("t/a=1");
  const uint64_t next = history.next();
  EXPECT_TRUE(history.read(next, kAll).lost.ok());
  writer.restart();
  EXPECT_EQ(history.read(next, kAll).lost.message(), "another state");
  EXPECT_TRUE(history.read(history.next(), kAll).lost.ok());
  history.close(Status::joining("no member"));
  EXPECT_EQ(all_after(history, {}), "joining");
  while (history.give_back(1)) {
  }
}

TEST(History, KeepsNothingIfItHasNoRoomAtAll) {
  History history(0);
  Writer writer(history);
  writer.restart();
  writer.write("t/a=1");
  EXPECT_EQ(all_after(history, {}), "unavailable");
}

TEST(Place, IsAWord) {
  for (const Place& place : {Place{0}, Place{17}, Place{UINT64_MAX, UINT32_MAX, UINT32_MAX},
                             Place{17, 3}, Place{17, 0, 0xbeef}}) {
    EXPECT_EQ(Place::of(place.text()), place) << place.text();
  }
  EXPECT_EQ((Place{17, 3, 0xbeef}.text()), "17-3@beef");
  for (const char* text : {"", "-", "x", "17-", "17@", "17 ", " 17", "+17", "17-3-3", "17@g",
                           "17@1ffffffff", "99999999999999999999", "17-99999999999"}) {
    EXPECT_EQ(Place::of(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace ram::changes
