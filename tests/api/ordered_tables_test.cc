// Ordered tables through the public interface: on a Table, in a Moment and in a transaction.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "ram/ram.h"
#include "tests/api/test_cluster.h"

namespace ram {
namespace {

class OrderedTable : public ::testing::Test {
 protected:
  using Keys = std::vector<std::string>;

  template <class Rows>
  static Keys keys_of(Rows&& rows) {
    Keys keys;
    for (const auto& row : rows) keys.emplace_back(row.key);
    return keys;
  }
  // Calls `start` with a callback, and waits for its result.
  template <class T, class Start>
  static T called_back(Start start) {
    std::promise<Result<T>> result;
    start([&result](Result<T> value) { result.set_value(std::move(value)); });
    return *result.get_future().get();
  }
  void fill(const Keys& keys) {
    Batch batch;
    for (const std::string& key : keys) batch.put(table_, key, "of " + key);
    ASSERT_TRUE(node_.commit(std::move(batch)).ok());
  }
  static Keys numbers(int count) {
    Keys keys;
    for (int i = 0; i < count; ++i) keys.push_back(std::to_string(100'000 + i));
    return keys;
  }

  testing::TestCluster cluster_{1};
  Node& node_ = cluster_[0];
  Table table_ = *node_.create_table("t", {.ordered = true});
};

// The hashes go from inline ones to trees of many leaves, and fill more than one batch of rows.
TEST_F(OrderedTable, HasWholeCollectionsOfEverySizeInItsRows) {
  const Keys keys = numbers(80);
  const std::string value(100, 'v');
  Batch batch;
  for (size_t row = 0; row < keys.size(); ++row) {
    for (size_t field = 0; field <= row; ++field) {
      batch.hash(table_, keys[row]).set(keys[field], value);
    }
  }
  for (const std::string& key : keys) batch.set(table_, "set").add(key + value);
  batch.put(table_, "string", value);
  ASSERT_TRUE(node_.commit(std::move(batch)).ok());

  const Moment moment = node_.moment();
  size_t rows = 0;
  for (const RangeRow& row : moment.range(table_)) {
    ++rows;
    if (row.value.kind() != Kind::kHash) continue;
    Keys fields;
    row.value.for_each([&](const Element& field) {
      fields.emplace_back(field.key);
      return field.value == value;
    });
    std::sort(fields.begin(), fields.end());
    EXPECT_EQ(fields, numbers(static_cast<int>(rows)));
  }
  EXPECT_EQ(rows, keys.size() + 2);
}

TEST_F(OrderedTable, IsWalkedInBothDirections) {
  EXPECT_FALSE(table_.first()->has_value());
  fill({"b", "", "\xff", "a"});
  EXPECT_EQ((*table_.first())->key, "");
  EXPECT_EQ((*table_.last())->value, "of \xff");
  EXPECT_EQ((*table_.next(""))->key, "a");
  EXPECT_EQ((*table_.previous("az"))->revision, (*table_.fetch("a"))->revision);
  EXPECT_FALSE(table_.next("\xff")->has_value());
  EXPECT_FALSE(table_.previous("")->has_value());

  const Moment moment = node_.moment();
  ASSERT_TRUE(table_.clear().ok());
  EXPECT_EQ((*moment.first(table_))->key, "");
  EXPECT_EQ((*moment.last(table_))->key, "\xff");
  EXPECT_EQ((*moment.next(table_, "a"))->value.string(), "of b");
  EXPECT_EQ((*moment.previous(table_, "b"))->key, "a");
}

TEST_F(OrderedTable, BoundsAndPrefixesNarrowARange) {
  fill({"a", "a\xff", "a\xff\xff", "b", "c", "\xff", "\xff\xff"});
  const auto keys_in = [this](const KeyRange& range) {
    Keys keys = keys_of(*table_.range(range));
    EXPECT_EQ(*table_.count(range), keys.size());
    return keys;
  };
  EXPECT_EQ(keys_in(KeyRange().after("a\xff").up_to("b")), (Keys{"a\xff\xff", "b"}));
  EXPECT_EQ(keys_in(KeyRange().from("b").before("c")), Keys{"b"});
  EXPECT_EQ(keys_in(KeyRange().with_prefix("a\xff")), (Keys{"a\xff", "a\xff\xff"}));
  EXPECT_EQ(keys_in(KeyRange().with_prefix("\xff").after("\xff")), Keys{"\xff\xff"});
  EXPECT_EQ(keys_in(KeyRange().from("c").before("b")), Keys{});
  EXPECT_EQ(keys_in(KeyRange().before("")), Keys{});
  EXPECT_EQ(table_.snapshot("a").size(), 3U);
}

TEST_F(OrderedTable, ACursorReadsManyRowsWithALimit) {
  const Keys keys = numbers(200);
  fill(keys);
  const Moment moment = node_.moment();
  EXPECT_EQ(keys_of(moment.range(table_)), keys);
  for (const int limit : {0, 64, 129}) {
    const RangeOptions options{.direction = Direction::kBackward,
                               .limit = static_cast<uint64_t>(limit)};
    EXPECT_EQ(keys_of(moment.range(table_, {}, options)),
              Keys(keys.rbegin(), keys.rbegin() + limit));
  }
}

TEST_F(OrderedTable, CallsHaveCallbackFormsAndShowCollections) {
  fill({"a", "c"});
  ASSERT_TRUE(table_.set("b").add("member").ok());
  const auto rows =
      called_back<std::vector<RangeEntry>>([&](auto done) { table_.range({}, {}, {}, done); });
  ASSERT_EQ(keys_of(rows), (Keys{"a", "b", "c"}));
  EXPECT_EQ(rows[1].value, std::nullopt);
  EXPECT_EQ(called_back<uint64_t>([&](auto done) { table_.erase_range({}, 2, {}, done); }), 2U);
  EXPECT_EQ(called_back<uint64_t>([&](auto done) { table_.count({}, {}, done); }), 1U);
}

TEST_F(OrderedTable, OtherTablesHaveNoRanges) {
  fill({"a"});
  ASSERT_TRUE(node_.drop_table(table_).ok());
  EXPECT_EQ(*table_.size(), 0U);
  fill({"b"});
  EXPECT_EQ(table_.range().status().code(), Code::kInvalid);
  EXPECT_EQ(table_.range({}, {.limit = 0}).status().code(), Code::kInvalid);
  EXPECT_EQ(table_.count().status().code(), Code::kInvalid);
  EXPECT_EQ(table_.first().status().code(), Code::kInvalid);
  EXPECT_EQ(table_.erase_range({}).status().code(), Code::kInvalid);
  EXPECT_EQ(node_.create_table(table_, {.ordered = true}).status().code(), Code::kInvalid);
  EXPECT_EQ(*table_.size(), 1U);
}

// Books the room unless a range shows a booking, and never asks whether the range has failed.
Status book_unchecked(Attempt& attempt, std::string_view guest) {
  for (const RangeRow& row : attempt.range("bookings", KeyRange().with_prefix("blue"))) {
    return Status::invalid("taken by " + std::string(row.key));
  }
  attempt.put("bookings", "blue:" + std::string(guest), "");
  return {};
}

TEST_F(OrderedTable, AnUncheckedRangeThatHidesKeysFailsItsTransaction) {
  const auto hid_keys = ::testing::HasSubstr("which has keys but is not ordered");
  // Nothing is hidden while the table is empty.
  ASSERT_TRUE(node_.transact([](Attempt& attempt) { return book_unchecked(attempt, "ann"); }).ok());

  const auto book = [](Attempt& attempt) { return book_unchecked(attempt, "bob"); };
  const Status second = node_.transact(book).status();
  EXPECT_EQ(second.code(), Code::kInvalid);
  EXPECT_THAT(second.message(), ::testing::AllOf(hid_keys, ::testing::HasSubstr("'bookings'")));
  EXPECT_THAT(async(node_).transact(book).get().status().message(), hid_keys);
  const auto only_reads = [](Attempt& attempt) {
    (void)attempt.range("bookings", {}, {.limit = 0});
    (void)keys_of(attempt.range("bookings"));
  };
  EXPECT_THAT(node_.transact(only_reads).status().message(), hid_keys);

  Attempt by_hand = node_.attempt();
  ASSERT_TRUE(book(by_hand).ok());
  EXPECT_THAT(node_.commit(by_hand.batch()).status().message(), hid_keys);
  EXPECT_EQ(*node_.table("bookings").size(), 1U);
}

TEST_F(OrderedTable, AnUncheckedRangeNoticesAConcurrentFirstKey) {
  const auto done = node_.transact([this](Attempt& attempt) {
    const Status booked = book_unchecked(attempt, "bob");
    return booked.ok() ? node_.table("bookings").insert("blue:ann", "").status() : booked;
  });
  EXPECT_EQ(done.status().code(), Code::kInvalid);
  EXPECT_FALSE(*node_.table("bookings").contains("blue:bob"));
}

TEST_F(OrderedTable, AProgramThatKnowsOfTheFailedRangeStillCommits) {
  ASSERT_TRUE(node_.table("bookings").put("blue:ann", "").ok());
  const auto commits = [this](void (*ask)(Attempt&), bool asks_first) {
    const auto done = node_.transact([&](Attempt& attempt) {
      if (asks_first) ask(attempt);
      const Status booked = book_unchecked(attempt, "bob");
      if (!asks_first) ask(attempt);
      return booked;
    });
    return done.ok();
  };
  for (const bool asks_first : {true, false}) {
    EXPECT_TRUE(commits([](Attempt& a) { (void)a.range("bookings").status(); }, asks_first));
    EXPECT_TRUE(commits([](Attempt& a) { (void)a.is_ordered("bookings"); }, asks_first));
    EXPECT_FALSE(commits([](Attempt& a) { (void)a.is_ordered("another"); }, asks_first));
    EXPECT_FALSE(commits([](Attempt& a) { (void)a.first("bookings"); }, asks_first));
    EXPECT_FALSE(commits([](Attempt& a) { (void)a.erase_range("bookings", {}); }, asks_first));
  }
}

TEST_F(OrderedTable, OneCallErasesAtMostTenThousandRows) {
  fill(numbers(kErasedRowsMax + 1));
  EXPECT_EQ(table_.erase_range({}, UINT64_MAX).status().code(), Code::kInvalid);
  EXPECT_EQ(*table_.erase_range({}, kErasedRowsMax), kErasedRowsMax);
  EXPECT_EQ(keys_of(*table_.range()), Keys{"110000"});
}

TEST_F(OrderedTable, ALoopInATransactionSeesItsEditsOfLaterKeys) {
  fill({"a", "b", "d"});
  Keys seen;
  const auto program = [&](Attempt& attempt) {
    seen.clear();
    for (const RangeRow& row : attempt.range(table_)) {
      seen.emplace_back(row.key);
      if (row.key != "a") continue;
      attempt.erase(table_, "b");
      attempt.put(table_, "c", "new");
    }
  };
  ASSERT_TRUE(node_.transact(program).ok());
  EXPECT_EQ(seen, (Keys{"a", "c", "d"}));
  EXPECT_EQ(keys_of(*table_.range()), seen);
}

TEST_F(OrderedTable, ATransactionRunsAgainOnlyForAWriteInWhatItRead) {
  fill({"b", "d"});
  const auto runs_if_somebody_puts = [this](const std::string& key) {
    int runs = 0;
    const auto program = [&](Attempt& attempt) {
      const std::string first((*attempt.next(table_, "a"))->key);
      if (++runs == 1) std::thread([&] { fill({key}); }).join();
      attempt.put("other", "first", first);
    };
    EXPECT_TRUE(node_.transact(program).ok());
    return runs;
  };
  EXPECT_EQ(runs_if_somebody_puts("a"), 1);
  EXPECT_EQ(runs_if_somebody_puts("c"), 1);
  EXPECT_EQ(runs_if_somebody_puts("aa"), 2);
  EXPECT_EQ(*node_.table("other").get("first"), "aa");
}

TEST_F(OrderedTable, BoundsMayBeLongerThanAnyKey) {
  const std::string longest(65'535, 'k');
  fill({longest});
  EXPECT_EQ(*table_.erase_range(KeyRange().from(longest + "long bound")), 0U);
  EXPECT_EQ(*table_.erase_range(KeyRange().up_to(longest + "long bound")), 1U);
}

}  // namespace
}  // namespace ram
