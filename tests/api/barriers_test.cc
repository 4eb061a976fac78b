// Without a read lease, no call takes more than one read barrier, and a plain write takes none.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ram/ram.h"
#include "ram/typed_table.h"
#include "tests/api/test_cluster.h"

namespace ram {
namespace {

class Barriers : public ::testing::Test {
 protected:
  // A node also asks for its own purposes, and so does an election. So this tries again.
  void expect(uint64_t barriers, std::string_view call, const std::function<bool()>& succeeds) {
    uint64_t least = UINT64_MAX;
    for (int tries = 0; tries < 3 && least > barriers; ++tries) {
      const uint64_t before = node_.status()->reads_asked;
      if (succeeds()) least = std::min(least, node_.status()->reads_asked - before);
    }
    EXPECT_EQ(least, barriers) << call;
  }

  testing::TestCluster cluster_{3, [](NodeOptions& options) { options.no_read_lease = true; }};
  Node& node_ = cluster_[(cluster_.leader() + 1) % 3];
  Table table_ = *node_.create_table("t", {.ordered = true});
};

#define RAM_EXPECT_BARRIERS(barriers, ...) \
  expect(barriers, #__VA_ARGS__, [&] { return (__VA_ARGS__).ok(); })

TEST_F(Barriers, OfTables) {
  const std::vector<std::string_view> keys{"a", "b"};
  const auto same = [](std::string_view old) { return std::string(old); };
  RAM_EXPECT_BARRIERS(0, table_.put("a", "1"));
  RAM_EXPECT_BARRIERS(0, table_.insert("a", "1"));
  RAM_EXPECT_BARRIERS(0, table_.compare_and_set("b", 0, "1"));
  RAM_EXPECT_BARRIERS(0, table_.update("a", "1", same));
  RAM_EXPECT_BARRIERS(0, table_.add("a", 1));
  RAM_EXPECT_BARRIERS(0, table_.expire("a", std::chrono::hours(1)));
  RAM_EXPECT_BARRIERS(1, table_.get("a"));
  RAM_EXPECT_BARRIERS(1, table_.get("a", {.reads = Reads::kQuorum}));
  RAM_EXPECT_BARRIERS(0, table_.get("a", {.reads = Reads::kStale}));
  RAM_EXPECT_BARRIERS(1, table_.get(keys));
  RAM_EXPECT_BARRIERS(1, table_.fetch("a"));
  RAM_EXPECT_BARRIERS(1, table_.contains("a"));
  RAM_EXPECT_BARRIERS(1, table_.time_to_live("a"));
  RAM_EXPECT_BARRIERS(1, table_.size());
  RAM_EXPECT_BARRIERS(1, table_.snapshot().status());
  RAM_EXPECT_BARRIERS(1, table_.range());
  RAM_EXPECT_BARRIERS(1, table_.count());
  RAM_EXPECT_BARRIERS(1, table_.first());
  RAM_EXPECT_BARRIERS(1, table_.last());
  RAM_EXPECT_BARRIERS(1, table_.next("a"));
  RAM_EXPECT_BARRIERS(1, table_.previous("b"));
  RAM_EXPECT_BARRIERS(0, table_.watch("a", [](const Result<Change>&) {}));
  RAM_EXPECT_BARRIERS(0, table_.watch_prefix("a", [](const Result<Change>&) {}));
  RAM_EXPECT_BARRIERS(1, table_.follow("a", {.on_snapshot = [](const Snapshot&) {},
                                             .on_change = [](const Change&) {}}));
  RAM_EXPECT_BARRIERS(0, table_.persist("a"));
  RAM_EXPECT_BARRIERS(0, table_.take("a"));
  RAM_EXPECT_BARRIERS(0, table_.erase("a"));
  RAM_EXPECT_BARRIERS(0, table_.erase_range(KeyRange()));
  RAM_EXPECT_BARRIERS(0, table_.clear());

  const TypedTable<std::string, int64_t> typed(table_);
  RAM_EXPECT_BARRIERS(0, typed.put("a", 1));
  RAM_EXPECT_BARRIERS(0, typed.insert("b", 1));
  RAM_EXPECT_BARRIERS(0, typed.update("a", 0, [](int64_t old) { return old + 1; }));
  RAM_EXPECT_BARRIERS(1, typed.get("a"));
  RAM_EXPECT_BARRIERS(1, typed.contains("a"));
  RAM_EXPECT_BARRIERS(1, typed.size());
  RAM_EXPECT_BARRIERS(1, typed.range());
  RAM_EXPECT_BARRIERS(0, typed.erase("a"));
}

TEST_F(Barriers, OfCollections) {
  Hash hash = table_.hash("hash");
  const std::vector<Field> fields{{"a", "1"}, {"b", "2"}};
  RAM_EXPECT_BARRIERS(0, hash.set("a", "1"));
  RAM_EXPECT_BARRIERS(0, hash.set_all(fields));
  RAM_EXPECT_BARRIERS(0, hash.insert("a", "1"));
  RAM_EXPECT_BARRIERS(0, hash.add("a", 1));
  RAM_EXPECT_BARRIERS(0, hash.set_expiring("a", "1", std::chrono::hours(1)));
  RAM_EXPECT_BARRIERS(0, hash.expire("b", std::chrono::hours(1)));
  RAM_EXPECT_BARRIERS(1, hash.get("a"));
  RAM_EXPECT_BARRIERS(1, hash.contains("a"));
  RAM_EXPECT_BARRIERS(1, hash.get_all());
  RAM_EXPECT_BARRIERS(1, hash.size());
  RAM_EXPECT_BARRIERS(1, hash.time_to_live("a"));
  RAM_EXPECT_BARRIERS(0, hash.persist("a"));
  RAM_EXPECT_BARRIERS(0, hash.take("a"));
  RAM_EXPECT_BARRIERS(0, hash.erase("b"));

  List list = table_.list("list");
  RAM_EXPECT_BARRIERS(0, list.push(ListEnd::kBack, {"a", "b", "c", "d", "e", "f", "g", "h", "i"}));
  RAM_EXPECT_BARRIERS(1, list.get(0));
  RAM_EXPECT_BARRIERS(1, list.range(0, -1));
  RAM_EXPECT_BARRIERS(0, list.pop(ListEnd::kFront));
  RAM_EXPECT_BARRIERS(0, list.wait_pop(ListEnd::kFront));
  RAM_EXPECT_BARRIERS(0, list.wait_move(ListEnd::kFront, "other", ListEnd::kBack));

  Set set = table_.set("set");
  RAM_EXPECT_BARRIERS(0, set.add("a"));
  RAM_EXPECT_BARRIERS(1, set.contains("a"));
  RAM_EXPECT_BARRIERS(1, set.members());
  RAM_EXPECT_BARRIERS(0, set.pop());
  RAM_EXPECT_BARRIERS(0, set.erase("a"));

  SortedSet sorted = table_.sorted_set("sorted");
  RAM_EXPECT_BARRIERS(0, sorted.add("a", 1));
  RAM_EXPECT_BARRIERS(0, sorted.increment("b", 2));
  RAM_EXPECT_BARRIERS(1, sorted.score("a"));
  RAM_EXPECT_BARRIERS(1, sorted.rank("a"));
  RAM_EXPECT_BARRIERS(1, sorted.range(0, -1));
  RAM_EXPECT_BARRIERS(1, sorted.range_by_score({}));
  RAM_EXPECT_BARRIERS(0, sorted.pop(ScoreEnd::kLowest));
  RAM_EXPECT_BARRIERS(0, sorted.erase("b"));
  RAM_EXPECT_BARRIERS(0, sorted.erase_by_score({}));
}

TEST_F(Barriers, OfTransactionsAndLocks) {
  const auto read = [](Attempt& attempt) {
    (void)attempt.get("t", "a");
    (void)attempt.get("other", "b");
  };
  const auto write = [&](Attempt& attempt) {
    read(attempt);
    attempt.put("t", "a", "1");
  };
  RAM_EXPECT_BARRIERS(1, node_.fence());
  RAM_EXPECT_BARRIERS(1, node_.transact(read));
  RAM_EXPECT_BARRIERS(0, node_.transact(write));
  RAM_EXPECT_BARRIERS(0, node_.commit(Batch().if_present("t", "a").put("t", "b", "1")));
  RAM_EXPECT_BARRIERS(0, node_.publish("channel", "text"));
  RAM_EXPECT_BARRIERS(0, node_.create_table("new", {.ordered = true}));
  RAM_EXPECT_BARRIERS(0, node_.drop_table("new"));

  const auto released = [](Result<Lock> lock) {
    return lock.ok() ? lock->release() : lock.status();
  };
  const Election election(table_, "leader");
  RAM_EXPECT_BARRIERS(0, released(Lock::acquire(table_, "lock", "me")));
  RAM_EXPECT_BARRIERS(0, released(election.campaign("me")));
  RAM_EXPECT_BARRIERS(1, election.leader());
  RAM_EXPECT_BARRIERS(1, election.observe([](const std::optional<Entry>&) {}));
  RAM_EXPECT_BARRIERS(0, Lock::try_acquire(table_, "other lock", "me"));
}

// The first run finds a key that another node has just changed.
TEST_F(Barriers, OneIsEnoughForATransactionThatRunsAgain) {
  Node& leader = cluster_[cluster_.leader()];
  expect(1, "transact", [&] {
    int runs = 0;
    const auto read = [&](Attempt& attempt) {
      (void)attempt.get("t", "a");
      EXPECT_TRUE(++runs > 1 || leader.table("t").add("a", 1).ok());
    };
    return node_.transact(read).ok() && runs == 2;
  });
}

#undef RAM_EXPECT_BARRIERS

}  // namespace
}  // namespace ram
