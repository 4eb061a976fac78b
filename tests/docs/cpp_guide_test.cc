// The examples of docs/embedding/cpp.md, as they are printed, on their normal and error paths.

#include <cpp_guide_snippets.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <stop_token>
#include <string>
#include <thread>

#include "base/testing/test_file_limit.h"
#include "tests/api/test_cluster.h"

namespace ram {
namespace {

using testing::eventually;
using ::testing::HasSubstr;

std::string printed_by(const std::function<void()>& example) {
  ::testing::internal::CaptureStdout();
  example();
  return ::testing::internal::GetCapturedStdout();
}

class CppGuide : public ::testing::Test {
 protected:
  void put(const std::string& table, const std::string& key, const std::string& text) {
    ASSERT_TRUE(node_.table(table).put(key, text).ok());
  }
  std::string value(const std::string& table, const std::string& key) {
    return node_.table(table).get(key)->value_or("none");
  }

  testing::TestCluster cluster_{1};
  Node& node_ = cluster_[0];
};

TEST_F(CppGuide, StartFailsIfItsAddressIsTaken) {
  EXPECT_TRUE(start("other", "127.0.0.1:0", {}).ok());
  EXPECT_FALSE(start("other", node_.address(), {}).ok());
}

TEST(CppGuidePrograms, TheFirstPrintsItsKey) {
  EXPECT_EQ(printed_by([] { EXPECT_EQ(first_program(), 0); }), "blue\n");
}

#ifndef RAM_NEEDS_DESCRIPTORS
// The server has fixed ports, so it must not start.
TEST(CppGuidePrograms, ReportANodeThatCannotStart) {
  const FileLimit no_files(0);
  EXPECT_EQ(first_program(), 1);
  EXPECT_FALSE(serve([](Node&) { ADD_FAILURE() << "the application ran"; }).ok());
}
#endif

TEST_F(CppGuide, EachExampleReportsAStoppedNode) {
  Table table = node_.table("t");
  const Result<Lock> lock = Lock::acquire(table, "lock", "me");
  ASSERT_TRUE(lock.ok());
  (void)node_.stop();
  EXPECT_FALSE(log_in(table).ok());
  EXPECT_FALSE(print_prices(node_, "north").ok());
  EXPECT_FALSE(visit(node_).ok());
  EXPECT_FALSE(reserve(node_, "1a", "ann").ok());
  EXPECT_EQ(change_seat(node_, "1a", "2b").code(), Code::kUnavailable);
  EXPECT_FALSE(print_users(table).ok());
  EXPECT_FALSE(value_bytes(node_, table).ok());
  EXPECT_FALSE(print_newest(node_).ok());
  EXPECT_FALSE(follow_flags(table).ok());
  EXPECT_FALSE(save_report(node_, *lock).ok());
  EXPECT_FALSE(write_report(node_).ok());
  EXPECT_FALSE(run_scheduler(node_, {}).ok());
  EXPECT_FALSE(count_visits(table, {"ann"}).ok());
  ::testing::internal::CaptureStderr();
  record(table, "ann");
  EXPECT_THAT(::testing::internal::GetCapturedStderr(), HasSubstr("stopped"));
}

TEST_F(CppGuide, PricesAreListedAndWatchedByShop) {
  EXPECT_EQ(printed_by([&] { EXPECT_TRUE(print_prices(node_, "north").ok()); }), "42 199\n");
  const Prices prices(node_.table("prices"));
  const std::string printed = printed_by([&] {
    const Result<Watch> watch = watch_prices(prices, "north");
    ASSERT_TRUE(watch.ok());
    EXPECT_TRUE(prices.put({"south", 7}, {1}).ok());
    put("prices", prices.key({"north", 7}), "free");
    EXPECT_TRUE(prices.put({"north", 7}, {50}).ok());
    EXPECT_TRUE(prices.erase({"north", 7}).ok());
    const uint64_t last = node_.moment().revision();
    EXPECT_TRUE(eventually([&] { return watch->place().revision >= last; }));
  });
  EXPECT_EQ(printed,
            "invalid: table prices, key {\"north\", 7}: not an integer of this type\n7 costs 50\n");
}

TEST_F(CppGuide, LogInSetsATtl) {
  Table sessions = node_.table("sessions");
  EXPECT_TRUE(log_in(sessions).ok());
  EXPECT_GT(sessions.time_to_live("session:7")->value_or(0s), 30min);
}

TEST_F(CppGuide, VisitFailsIfACounterHoldsText) {
  EXPECT_THAT(printed_by([&] { EXPECT_TRUE(visit(node_).ok()); }), HasSubstr("visits\n"));
  put("totals", "visits", "many");
  EXPECT_FALSE(visit(node_).ok());
  EXPECT_EQ(node_.table("users").hash("bob").get("visits")->value_or("none"), "1");
}

TEST_F(CppGuide, ReserveTellsATakenSeatFromAFailure) {
  EXPECT_TRUE(reserve(node_, "1a", "ann").value());
  EXPECT_FALSE(reserve(node_, "1a", "bob").value());
  put("counters", "sold", "many");
  EXPECT_FALSE(reserve(node_, "2b", "bob").ok());
  EXPECT_EQ(value("seats", "2b"), "none");
}

TEST_F(CppGuide, ChangeSeatAbortsWithoutAnEffect) {
  put("seats", "1a", "ann");
  put("seats", "2b", "bob");
  EXPECT_EQ(change_seat(node_, "3c", "4d").message(), "3c is not booked");
  EXPECT_EQ(change_seat(node_, "1a", "2b").message(), "2b is taken");
  EXPECT_EQ(value("seats", "1a"), "ann");
  EXPECT_TRUE(change_seat(node_, "1a", "3c").ok());
  EXPECT_EQ(value("seats", "1a") + " " + value("seats", "3c"), "none ann");
}

TEST_F(CppGuide, IterationSeesTheKeys) {
  put("t", "user:1", "ann");
  put("t", "other", "x");
  const Table table = node_.table("t");
  EXPECT_EQ(printed_by([&] { EXPECT_TRUE(print_users(table).ok()); }), "user:1 = ann\n");
  EXPECT_EQ(value_bytes(node_, table).value(), 4U);
}

TEST_F(CppGuide, PrintNewestNeedsAnOrderedTable) {
  put("events", "2026-01", "x");
  EXPECT_FALSE(print_newest(node_).ok());
  ASSERT_TRUE(node_.drop_table("events").ok());
  EXPECT_TRUE(print_newest(node_).ok());
  for (const char* key : {"2025-12", "2026-01", "2026-02"}) put("events", key, "x");
  EXPECT_EQ(printed_by([&] { EXPECT_TRUE(print_newest(node_).ok()); }), "2026-02\n2026-01\n");
}

TEST_F(CppGuide, FollowNamesEachKindOfChange) {
  Table config = node_.table("config");
  const std::string printed = printed_by([&] {
    const Result<SnapshotWatch> watch = follow_flags(config);
    ASSERT_TRUE(watch.ok());
    EXPECT_TRUE(config.put("flag:a", "on").ok());
    EXPECT_TRUE(config.hash("flag:h").set("field", "on").ok());
    EXPECT_TRUE(config.erase("flag:a").ok());
    EXPECT_TRUE(config.clear().ok());
    const uint64_t last = node_.moment().revision();
    EXPECT_TRUE(eventually([&] { return watch->place().revision >= last; }));
  });
  EXPECT_EQ(printed,
            "starting with 0 flags\nput flag:a on\nedited flag:h \nerased flag:a \ncleared  \n");
}

TEST_F(CppGuide, AReportIsSavedOnlyUnderTheLock) {
  Table locks = node_.table("locks");
  const Result<Lock> lock = Lock::acquire(locks, "report", "me");
  ASSERT_TRUE(lock.ok());
  ASSERT_TRUE(locks.erase("report").ok());
  EXPECT_EQ(save_report(node_, *lock).message(), "lost the lock");
  EXPECT_EQ(value("reports", "today"), "none");
  EXPECT_TRUE(write_report(node_).ok());
  EXPECT_EQ(value("reports", "today"), "all is well");
}

TEST_F(CppGuide, TheSchedulerCampaignsAgainAfterALossAndStopsOnRequest) {
  const std::jthread scheduler(
      [this](const std::stop_token& stop) { EXPECT_TRUE(run_scheduler(node_, stop).ok()); });
  const auto leads = [this] { return value("elections", "scheduler") == node_.name(); };
  ASSERT_TRUE(eventually(leads));
  ASSERT_TRUE(node_.table("elections").erase("scheduler").ok());
  EXPECT_TRUE(eventually(leads));
}

TEST_F(CppGuide, CountVisitsFailsIfACounterHoldsText) {
  Table visits = node_.table("visits");
  EXPECT_TRUE(count_visits(visits, {"ann", "ann"}).ok());
  EXPECT_EQ(value("visits", "ann"), "2");
  record(visits, "bob");
  ASSERT_TRUE(eventually([&] { return value("visits", "bob") == "seen"; }));
  EXPECT_FALSE(count_visits(visits, {"ann", "bob"}).ok());
}

}  // namespace
}  // namespace ram
