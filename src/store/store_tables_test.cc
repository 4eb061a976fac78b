// Creating and dropping tables.
#include <algorithm>
#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "store/testing/test_support.h"

namespace ram::store {
namespace {

// A key is put and erased in table `name`, each in a record of its own; then the table is dropped.
void visit(Subject& s, const std::string& name) {
  Table* table = s.store().make_table(name);
  ASSERT_NE(table, nullptr);
  s.store().put(*table, s.store().key("a"), "1", s.next());
  s.publish();
  ASSERT_TRUE(s.store().erase(*table, s.store().key("a"), s.next()));
  s.store().drop_table(*table);
  s.publish();
}

size_t entries_of(FrozenView& view) {
  size_t count = 0;
  while (view.next(10, [&](const Table&, const Entry&) { ++count; })) {
  }
  return count;
}

TEST(StoreTables, AnEarlierReaderStillSeesADroppedTable) {
  Subject s;
  Table* table = s.store().make_table("job");
  s.store().put(*table, s.store().key("a"), "1", s.next());
  s.publish();
  auto before = std::make_unique<Holder>(s.slot);
  s.store().clear(*table, s.next());
  s.store().drop_table(*table);
  s.publish();
  s.drain();
  before->read([&](const Reading& reading) {
    const Table* found = reading.table("job");
    ASSERT_NE(found, nullptr);
    EXPECT_EQ(reading.find(*found, s.store().key("a"))->value(), "1");
    std::vector<std::string_view> names;
    reading.tables([&](const Table& each) { names.push_back(each.name()); });
    EXPECT_EQ(std::ranges::count(names, "job"), 1);
  });
  EXPECT_EQ(s.store().table_count(), 1u);
  before.reset();
  s.drain();
  EXPECT_EQ(s.store().find_table("job"), nullptr);
  EXPECT_EQ(s.store().limbo_bytes(), 0u);
  s.store().check_invariants();
}

TEST(StoreTables, ADroppedTableCanBeRecreated) {
  Subject s;
  for (int i = 0; i < 3; ++i) {
    visit(s, "job");
    if (i == 1) (void)s.slot.tick(1);
  }
  Table* table = s.store().make_table("job");
  s.store().put(*table, s.store().key("b"), "2", s.next());
  s.publish();
  s.drain();
  EXPECT_EQ(s.store().find_table("job"), table);
  const Reading reading(s.slot);
  EXPECT_EQ(reading.find(*reading.table("job"), s.store().key("b"))->value(), "2");
  EXPECT_EQ(s.store().table_count(), 2u);
  s.store().check_invariants();
}

TEST(StoreTables, AViewHasWhatWasDroppedSince) {
  Subject s;
  s.put("a", "1");
  visit(s, "before");
  Table* table = s.store().make_table("job");
  s.store().put(*table, s.store().key("b"), "2", s.next());
  s.publish();
  std::unique_ptr<FrozenView> one = s.store().freeze();
  std::unique_ptr<FrozenView> two = s.store().freeze();
  ASSERT_TRUE(s.store().erase(*table, s.store().key("b"), s.next()));
  s.store().drop_table(*table);
  s.publish();
  s.drain();
  EXPECT_EQ(entries_of(*one), 2u);
  one.reset();
  s.drain();
  EXPECT_EQ(entries_of(*two), 2u);
  two.reset();
  s.drain();
  EXPECT_EQ(s.store().find_table("job"), nullptr);
  EXPECT_EQ(s.store().limbo_bytes(), 0u);
  s.store().check_invariants();
}

// Only the writes themselves free memory here, and a snapshot is open meanwhile.
TEST(StoreTables, AMillionNamesTakeTheMemoryOfAFew) {
  Subject s;
  s.put("a", "1");
  const std::unique_ptr<FrozenView> view = s.store().freeze();
  size_t most = 0;
  for (int i = 0; i < 1'000'000; ++i) {
    visit(s, "job-" + std::to_string(i));
    most = std::max(most, s.store().memory_bytes());
  }
  EXPECT_LT(most, size_t{8} << 20);
  EXPECT_EQ(s.store().table_count(), 1u);
  EXPECT_EQ(entries_of(*view), 1u);
}

TEST(FrozenView, HandsOutChosenTablesInTheirOrderAndKeepsNothingOfOthers) {
  Subject s;
  const auto write_all = [&](std::string_view name, std::string_view value) {
    Table& table = *s.store().make_table(name);
    for (int i = 0; i < 50; ++i)
      s.store().put(table, s.store().key(std::to_string(i)), value, s.next());
    s.publish();
  };
  for (const char* const name : {"a", "b", "c", "d"}) write_all(name, name);
  const std::unique_ptr<FrozenView> view = s.store().freeze();
  view->choose({s.store().find_table("d"), s.store().find_table("a"), s.store().find_table("c")});
  write_all("b", "new");
  EXPECT_EQ(view->kept_bytes(), 0u);
  write_all("c", "new");
  s.store().clear(*s.store().find_table("a"), s.next());
  s.publish();
  std::string values;
  const auto note = [&](const Table&, const Entry& entry) { values += entry.value(); };
  view->next(10, note);
  write_all("d", "new");
  while (view->next(1'000, note)) {
  }
  EXPECT_EQ(values, std::string(50, 'd') + std::string(50, 'a') + std::string(50, 'c'));
  EXPECT_EQ(view->kept_bytes(), 0u);
}

TEST(FrozenView, OfAnotherThreadIsClosedWhenItsUserHasGone) {
  Subject s;
  s.put("k", "old");
  std::shared_ptr<const void> user = std::make_shared<int>();
  const FrozenView* const view = *s.slot.view_of(user);
  s.put("k", "new");
  s.drain();
  EXPECT_EQ(*s.slot.view_of(user), view);
  EXPECT_GT(s.store().limbo_bytes(), 0u);
  user.reset();
  s.drain();
  EXPECT_EQ(s.store().limbo_bytes(), 0u);
}

TEST(FrozenView, ThatWasEndedKeepsNothingMoreAndTellsItsUserWhy) {
  Subject s;
  const std::string value(1'000, 'v');
  s.put("a", value);
  s.put("b", value);
  const std::shared_ptr<const void> user = std::make_shared<int>();
  const FrozenView* const view = *s.slot.view_of(user);
  const auto above_zero = [](size_t kept) {
    return kept > 0 ? Status::unavailable("x") : Status();
  };
  s.slot.end_views(above_zero);
  EXPECT_TRUE(s.slot.view_of(user).ok());
  s.put("a", "new");
  const size_t kept = view->kept_bytes();
  s.slot.end_views(above_zero);
  EXPECT_EQ(s.slot.view_of(user).status().message(), "x");
  s.put("b", "new");
  EXPECT_EQ(view->kept_bytes(), kept);
}

}  // namespace
}  // namespace ram::store
