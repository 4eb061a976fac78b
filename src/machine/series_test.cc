// What readers, snapshots and eviction see of a series. short_paths_test.cc compares its results
// with those of the general path.
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "base/codec.h"
#include "base/random.h"
#include "machine/testing/testing.h"
#include "store/reading.h"
#include "store/store_slot.h"
#include "value/arguments.h"
#include "value/collections/list.h"

namespace ram::machine {
namespace {
namespace series_test {

using testing::Transaction;

// The list "k" has consecutive numbers. Each revision adds the next one, or pops the lowest.
class MachineSeries : public ::testing::Test {
 protected:
  // A tree of three levels.
  MachineSeries() {
    for (int i = 0; i < 500; ++i) push();
    apply();
  }

  static std::string element(uint64_t number) {
    return std::to_string(number) + std::string(number % 16 == 0 ? 300 : 200, ' ');
  }
  void add_push(Transaction& to) {
    to.operation(
        value::ArgumentWriter()
            .add(element(pushed_++))
            .in({.kind = value::kListPush, .flags = value::kListAtTail, .table = "t", .key = "k"}));
  }
  void push(int portions = 1) {
    Transaction transaction;
    add_push(transaction);
    while (--portions > 0) add_push(transaction.step(value::Step::kPortion));
    record_.push_back(transaction.bytes());
  }
  void add(const value::Operation& operation) {
    record_.push_back(Transaction().operation(operation).bytes());
  }
  void pop() { add({.kind = value::kListPop, .table = "t", .key = "k", .delta = 1}); }
  void move_to(const std::string& key) {
    record_.push_back(
        Transaction()
            .operation({.kind = value::kListPeek, .table = "t", .key = "k"})
            .operation({.kind = value::kListPushHand, .table = "t", .key = key})
            .operation({.kind = value::kListPop, .table = "t", .key = "k", .delta = 1})
            .bytes());
  }
  void fail_after_an_edit() {
    std::string runs;
    for (const uint64_t number : {3U, 100U, 0U, 0U}) Writer(runs).varint(number);
    add(value::ArgumentWriter().add(runs).in(
        {.kind = value::kListRemoveAt, .table = "t", .key = "k"}));
  }
  void apply() {
    const std::string record = testing::record_of(NodeId(7), sent_ + 1, sent_, record_, 1, 1);
    sent_ += record_.size();
    record_.clear();
    RAM_CHECK(machine_.apply(machine_.applied().next(), record, nullptr, NodeId()));
  }
  void apply_random_record() {
    for (uint64_t left = random_.between(1, 40); left > 0; --left) {
      random_.one_in(2) ? pop() : push(random_.one_in(16) ? 3 : 1);
      if (random_.one_in(8)) {
        push();
        move_to(std::to_string(random_.below(100)));
      }
      if (random_.one_in(16)) fail_after_an_edit();
    }
    apply();
    slot_.tick(64);
  }

  static const store::Entry& entry_in(const store::Reading& reading) {
    return *reading.find(*reading.table("t"), reading.store().key("k"));
  }
  static void check(const store::Reading& reading) {
    ASSERT_EQ(entry_in(reading).revision(), reading.revision());
    const tree::Version list = entry_in(reading).tree();
    list.check_invariants();
    const uint64_t popped = (reading.revision().value - list.count()) / 2;
    for (uint64_t i = 0; i < list.count(); i += 7) ASSERT_EQ(list.at(i).value, element(popped + i));
  }

  store::StoreSlot slot_{std::make_unique<store::Store>(1)};
  Machine machine_{slot_.current(), testing::Node::parameters()};

 private:
  Random random_{1};
  std::vector<std::string> record_;
  uint64_t sent_ = 0;
  uint64_t pushed_ = 0;
};

TEST_F(MachineSeries, StoresOneVersionAndCountsEveryWriteForEviction) {
  store::KeyUsage& usage = slot_.current().usage();
  usage.tick(store::KeyUsage::Mode::kFrequency, 1, machine_.revision());
  for (const int portions : {1, 10}) {
    const store::Reading before(slot_);
    const uint64_t writes = usage.writes();
    for (int i = 0; i < 10; i += portions) push(portions);
    apply();
    const store::Reading after(slot_);
    EXPECT_EQ(after.revision(), before.revision() + 10);
    EXPECT_EQ(entry_in(after).version_at(after.revision().previous()), &entry_in(before));
    EXPECT_EQ(usage.writes(), writes + 10);
    check(before);
    check(after);
  }
}

TEST_F(MachineSeries, StoresOneVersionOfTheSourceOfMoves) {
  const store::Reading before(slot_);
  for (int i = 0; i < 40; ++i) move_to(std::to_string(i));
  apply();
  const store::Reading after(slot_);
  EXPECT_EQ(after.revision(), before.revision() + 40);
  EXPECT_EQ(entry_in(after).version_at(after.revision().previous()), &entry_in(before));
  check(before);
  check(after);
}

TEST_F(MachineSeries, LeavesASnapshotAloneAndFreesWhatItReplaces) {
  std::unique_ptr<FrozenState> frozen = machine_.freeze(/*piece_bytes=*/4'096);
  const uint64_t digest = machine_.digest();
  store::Store copy(2);
  StateLoader loader(copy);
  for (std::string piece; frozen->next_piece(piece); apply_random_record()) {
    ASSERT_TRUE(loader.add(piece).ok());
  }
  EXPECT_TRUE(loader.complete());
  EXPECT_EQ(loader.digest(), digest);
  frozen.reset();
  while (slot_.tick(1'000)) {
  }
  EXPECT_EQ(slot_.current().limbo_bytes(), 0U);
  slot_.current().check_invariants();
}

TEST_F(MachineSeries, ConcurrentReadersSeeTheListOfTheirRevision) {
  // relaxed: these must not order the accesses that the thread sanitizer is to check.
  std::atomic<bool> is_over{false};
  std::atomic<int> reads{0};
  const auto read = [&] {
    while (!is_over.load(std::memory_order_relaxed)) {
      const store::Reading reading(slot_);
      std::this_thread::yield();
      check(reading);
      reads.fetch_add(1, std::memory_order_relaxed);
    }
  };
  std::thread one(read);
  std::thread two(read);
  for (int record = 0; record < 200; ++record) {
    while (reads.load(std::memory_order_relaxed) <= record) std::this_thread::yield();
    apply_random_record();
  }
  is_over = true;
  one.join();
  two.join();
}

}  // namespace series_test
}  // namespace
}  // namespace ram::machine
