// The values of edited strings that the watch history rebuilds: PagedHistory and DeltaHistory.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "machine/testing/testing.h"
#include "node/listeners/delta_history.h"
#include "node/listeners/paged_history.h"
#include "node/testing/test_village.h"
#include "value/strings/patch.h"

namespace ram::node {
namespace {
namespace string_history_test {

using machine::testing::Transaction;
using Values = std::vector<std::string>;

Values values_after(const changes::History& history, const Place& place) {
  Values values;
  const Result<Place> end = history.replay(place, [&](const Change& change) {
    const changes::DeferredValue* const deferred = changes::DeferredValue::of(change);
    values.push_back(deferred != nullptr ? deferred->read().value_or("lost")
                                         : std::string(change.value.value_or("")));
    return true;
  });
  EXPECT_TRUE(end.ok());
  return values;
}

// A node that hears of keyspace events forms no series.
class Replica : public machine::ChangeSink {
 public:
  explicit Replica(bool forms_series) : forms_series_(forms_series) {
    history.restart({1, 2}, Revision(), Status());
  }

  void apply(const std::vector<std::string>& transactions) {
    const SharedBytes record(
        machine::testing::record_of(NodeId(7), sent_ + 1, sent_, transactions, 1, 1));
    sent_ += transactions.size();
    history.begin(record);
    paged_.begin_record();
    RAM_CHECK(state.apply(state.applied().next(), record.view(), nullptr, NodeId(), this));
    history.add(state.revision());
    // Both replicas hash lazily, so equal digests do not rule out a stale hash of a page.
    const store::Table* const table = data.find_table("t");
    const store::Entry* const entry = table != nullptr ? data.find(*table, data.key("k")) : nullptr;
    if (entry != nullptr && entry->is_tree()) entry->tree().check_invariants();
  }

  store::Store data{1};
  machine::Machine state{data, machine::testing::Node::parameters()};
  changes::History history{SIZE_MAX};
  Values heard;
  size_t series = 0;

 private:
  void on_published(const value::Operation& /*message*/) override {}
  void on_cleared(Revision /*revision*/, std::string_view /*table*/) override {}
  bool hears_deeds() const override { return !forms_series_; }
  void on_changed(Revision revision, std::string_view table, std::string_view key,
                  const value::Cell& cell) override {
    if (key != "k") return;
    if (!cell.is_tree()) return paged_.on_replaced(table, key);
    std::string copy;
    heard.emplace_back(value::whole_string(cell, copy));
    paged_.on_paged(revision, table, key, cell);
  }
  void on_series_stored(const value::Cell& cell) override {
    paged_.on_series_stored(cell);
    ++series;
  }

  const bool forms_series_;
  PagedHistory paged_{history};
  uint64_t sent_ = 0;
};

Transaction& patch(Transaction& to, uint64_t offset, std::string_view bytes) {
  to.operation(value::ArgumentWriter().add(bytes).in(
      {.kind = value::kPatch, .table = "t", .key = "k", .delta = static_cast<int64_t>(offset)}));
  return to;
}

std::string random_edit(Random& random) {
  const std::string bytes(random.below(random.one_in(8) ? 500 : 6),
                          static_cast<char>(random.below(256)));
  const uint64_t offset = value::kPageBytes * random.between(1, 6) - random.below(6);
  Transaction edit;
  if (random.one_in(40)) return edit.put("k", bytes).bytes();
  if (random.one_in(4)) return edit.append("k", bytes).bytes();
  if (random.one_in(16)) {
    patch(edit.step(), offset, "undone").with(value::OperationKind::kIfPresent, "absent").step();
  }
  return patch(edit, random.one_in(16) ? kValueBytesMax : offset, bytes).bytes();
}

TEST(StringHistory, HasEachVersionOfASeriesWhileTheNextRecordIsApplied) {
  Random random(1);
  Replica tested(true);
  Replica reference(false);
  Place before = tested.history.now();
  for (int round = 0; round < 100; ++round) {
    std::vector<std::string> record(random.between(1, 30));
    for (std::string& transaction : record) transaction = random_edit(random);
    const Place now = tested.history.now();
    Values meanwhile;
    std::thread reader([&] { meanwhile = values_after(tested.history, before); });
    tested.apply(record);
    reader.join();
    const auto earlier = std::ssize(reference.heard);
    reference.apply(record);
    ASSERT_EQ(tested.state.digest(), reference.state.digest());
    ASSERT_TRUE(values_after(tested.history, before) == reference.heard) << round;
    ASSERT_TRUE(std::equal(meanwhile.begin(), meanwhile.end(), reference.heard.begin())) << round;
    reference.heard.erase(reference.heard.begin(), reference.heard.begin() + earlier);
    tested.heard.clear();
    before = now;
  }
  EXPECT_GT(tested.series, 100U);
  EXPECT_EQ(reference.series, 0U);
}

TEST(StringHistory, OmitsTheEditOfASeriesThatExceedsTheWorkOfItsRecord) {
  constexpr size_t kBytes = 64 << 10;
  Replica tested(true);
  Replica reference(false);
  // The reads leave room for a few of the patches.
  std::vector<std::string> record(kRecordWorkBytesMax / kBytes - 6,
                                  Transaction().with(value::OperationKind::kGet, "k").bytes());
  record[0] = Transaction().put("k", std::string(kBytes, ' ')).bytes();
  for (char byte = 'a'; byte <= 'j'; ++byte) {
    Transaction edit;
    record.push_back(patch(edit, 0, std::string(kBytes, byte)).bytes());
  }
  const Place start = tested.history.now();
  tested.apply(record);
  reference.apply(record);
  EXPECT_EQ(tested.series, 1U);
  EXPECT_LT(reference.heard.size(), 10U);
  EXPECT_EQ(tested.state.digest(), reference.state.digest());
  EXPECT_TRUE(values_after(tested.history, start) == reference.heard);
}

TEST(StringHistory, KeepsSmallEditsOfContiguousStringsInLittleMemory) {
  constexpr size_t kEdits = 1'000;
  constexpr size_t kBytes = 5'000;
  changes::History history(kEdits * kBytes / 4);
  history.restart({1, 2}, Revision(), Status());
  const Place start = history.now();
  DeltaHistory deltas(history);
  Random random(1);
  Values now(2, std::string(kBytes, ' '));
  Values all;
  while (all.size() < kEdits) {
    const uint64_t key = random.below(now.size());
    std::string& text = now[key];
    const auto byte = static_cast<char>(random.below(256));
    if (random.one_in(100)) text.assign(text.size(), byte);
    if (random.one_in(8)) text.resize(text.size() + random.below(20) - 2, byte);
    for (uint64_t left = random.below(4); left > 0; --left) text[random.below(text.size())] = byte;
    all.push_back(text);
    const SharedBytes stored(text);
    deltas.note(Revision(all.size()), "t", std::to_string(key), key, stored.view(),
                random.one_in(2) ? &stored : nullptr);
    history.add(Revision(all.size()));
  }
  EXPECT_TRUE(values_after(history, start) == all);
}

TEST(StringHistory, HasEachVersionOfAPagedStringThatCompactionMoves) {
  Village village(1, {.forced_compaction = 100});
  ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  const changes::History& history = village.watches(0).history();
  const Place start = history.now();
  Values all;
  std::string text;
  for (size_t page = 10; page > 0; --page) {
    const std::string bytes(100, static_cast<char>('a' + page));
    text.resize(std::max(text.size(), page * value::kPageBytes + bytes.size()));
    all.push_back(text.replace(page * value::kPageBytes, bytes.size(), bytes));
    Transaction edit;
    (void)village.write(0, patch(edit, page * value::kPageBytes, bytes).bytes());
    village.run(std::chrono::milliseconds(200));
    ASSERT_TRUE(values_after(history, start) == all) << page;
  }
  EXPECT_GT(village.core(0).node().slot().compaction_status().moved_blocks, 100U);
}

TEST(StringHistory, KeepsNoValueThatLiesInASlabOfTheStore) {
  Village village(1);
  ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  const Place start = village.watches(0).history().now();
  const store::Store& store = village.core(0).node().slot().current();
  Values all;
  std::vector<std::weak_ptr<const void>> stored;
  for (const char last : {'a', 'b', 'c'}) {  // a whole value, and then two deltas
    all.push_back(std::string(5'000, ' ') + last);
    ASSERT_TRUE(village.write_and_wait(0, "k", all.back()));
    stored.push_back(store.find(*store.find_table("t"), store.key("k"))->large()->bytes.block());
  }
  village.run(std::chrono::milliseconds(200));
  EXPECT_TRUE(stored[0].expired());
  EXPECT_TRUE(stored[1].expired());
  EXPECT_TRUE(values_after(village.watches(0).history(), start) == all);
}

}  // namespace string_history_test
}  // namespace
}  // namespace ram::node
