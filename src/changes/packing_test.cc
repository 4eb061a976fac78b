// The packed history against a plain list of changes, and the memory that it holds.
#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "base/random.h"
#include "changes/history.h"
#include "changes/testing/testing.h"

namespace ram::changes::packing_test {
namespace {

constexpr size_t kMiB = size_t{1} << 20;

class Deferred final : public DeferredValue {
 public:
  explicit Deferred(std::string value) : value_(std::move(value)) {}
  std::optional<std::string> read() const override { return value_; }

 private:
  const std::string value_;
};

struct PlainChange {
  bool operator==(const PlainChange&) const = default;

  std::string table;
  std::string key;
  std::optional<std::string> value;
  Cause cause = Cause::kPut;
  Place place;
};

PlainChange plain_of(const Change& change) {
  const DeferredValue* const deferred = DeferredValue::of(change);
  return {std::string(change.table), std::string(change.key),
          deferred != nullptr ? deferred->read() : std::optional<std::string>(change.value),
          change.cause, change.place};
}

void give_all_back(History& history) {
  while (history.give_back(7)) {
  }
}

// Writes random records both to a history and to a plain list.
class Model {
 public:
  Model(uint64_t seed, size_t bytes_max) : random_(seed), bytes_max_(bytes_max) {
    for (char& byte : noise_) byte = static_cast<char>(random_.next());
    restart();
  }

  void step() {
    if (random_.one_in(150)) restart();
    if (random_.one_in(40)) {
      real_bytes_max_ = random_.one_in(2) ? SIZE_MAX : random_.below(bytes_max_);
      history_.bound(real_bytes_max_);
    } else {
      write_frame();
    }
    follow_real_bound();
  }

  // The history has exactly the list's records, from any position.
  ::testing::AssertionResult check() {
    if (!history_.find(Place{begin_}).ok() || history_.find(Place{begin_ - 1}).ok()) {
      return ::testing::AssertionFailure() << "it does not begin at " << begin_;
    }
    std::vector<const PlainChange*> all;
    for (const Record& record : records_) {
      for (const PlainChange& change : record.changes) all.push_back(&change);
    }
    size_t next = random_.one_in(2) ? 0 : random_.below(all.size() + 1);
    Place place = next == 0 ? Place{begin_} : all[next - 1]->place;
    bool differs = false;
    do {
      uint64_t accepted = random_.between(1, 300);
      place = *history_.replay(place, [&](const Change& change) {
        if (accepted-- == 0) return false;
        differs = next == all.size() || plain_of(change) != *all[next++];
        return !differs;
      });
    } while (!differs && place != history_.now());
    if (!differs && next == all.size()) return ::testing::AssertionSuccess();
    return ::testing::AssertionFailure() << "it differs from the plain list after " << place.text();
  }

  void check_all_is_freed() {
    history_.close(Status::unavailable("stopped"));
    give_all_back(history_);
    EXPECT_EQ(history_.real_bytes(), 0U);
    EXPECT_EQ(history_.pinned_record_bytes(), 0U);
    EXPECT_TRUE(std::ranges::all_of(frames_, &std::weak_ptr<const void>::expired));
  }

 private:
  struct Record {
    std::vector<PlainChange> changes;
    size_t charge = 0;
  };

  void restart() {
    begin_ = revision_ += random_.between(1, uint64_t{1} << 40);
    history_.restart(testing::kCluster, Revision(revision_), Status::unavailable("restarted"));
    records_.clear();
    charge_ = 0;
  }

  // Mostly short, and often at the limit of inline values.
  std::string_view text_of(std::string_view source, size_t bytes_max) {
    size_t size = random_.below(random_.one_in(4) ? 200 : 20);
    if (random_.one_in(10)) size = History::kInlineBytesMax - 1 + random_.below(3);
    if (random_.one_in(200)) size = random_.below(70'000);
    if (has_long_values_) size *= 20;
    size = std::min({size, bytes_max, source.size()});
    return source.substr(random_.below(source.size() - size + 1), size);
  }

  // A part of the record, or else a string that is overwritten after the note.
  std::string_view pick(const SharedBytes& record, size_t bytes_max, std::string& copy) {
    if (!random_.one_in(4)) return text_of(record.view(), bytes_max);
    copy = text_of(noise_, bytes_max);
    noted_charge_ += copy.size();
    return copy;
  }

  PlainChange note(const SharedBytes& record) {
    const Revision revision(revision_);
    std::string copies[3];
    const std::string_view table = pick(record, kTableNameBytesMax, copies[0]);
    const std::string_view key = pick(record, kKeyBytesMax, copies[1]);
    std::optional<std::string_view> value;
    auto cause = static_cast<Cause>(random_.below(static_cast<uint64_t>(Cause::kEdited) + 1));
    SharedBytes whole;
    noted_charge_ += sizeof(Change);
    if (random_.one_in(12)) {
      value = text_of(noise_, SIZE_MAX);
      cause = Cause::kPut;
      noted_charge_ += value->size();
      history_.charge(value->size());
      history_.note(revision, table, key, std::make_unique<Deferred>(std::string(*value)));
    } else if (random_.one_in(12)) {
      whole = SharedBytes(std::string(text_of(noise_, SIZE_MAX)));
      value = whole.view();
      noted_charge_ += whole.size();
      history_.note(revision, table, key, value, cause, &whole);
    } else {
      if (!random_.one_in(6)) value = pick(record, SIZE_MAX, copies[2]);
      history_.note(revision, table, key, value, cause);
    }
    PlainChange change{std::string(table), std::string(key), std::optional<std::string>(value),
                       cause, Place{revision_, 0, history_.now().cluster}};
    for (std::string& copy : copies) std::ranges::fill(copy, '!');
    return change;
  }

  void write_record(const SharedBytes& record) {
    history_.begin(record);
    std::vector<PlainChange> changes;
    for (uint64_t transactions = random_.below(4); transactions > 0; --transactions) {
      revision_ += random_.one_in(8) ? random_.between(2, 300) : 1;
      for (uint64_t left = random_.below(random_.one_in(100) ? 1'500 : 4); left > 0; --left) {
        changes.emplace_back(note(record)).place.left = static_cast<uint32_t>(left - 1);
      }
    }
    history_.add(Revision(revision_));
    noted_charge_ += record.size();
    if (changes.empty()) return;
    records_.push_back({std::move(changes), 160 + std::exchange(noted_charge_, 0)});
    charge_ += records_.back().charge;
    for (int i = 0; i < 16 && charge_ > bytes_max_ && records_.size() > 1; ++i) forget_oldest();
  }

  void write_frame() {
    has_long_values_ = random_.one_in(10);
    const size_t records = random_.between(1, 4);
    const size_t bytes = random_.below(random_.one_in(10) ? 16'000 : 1'500);
    const SharedBytes frame(noise_.substr(random_.below(1'000), records * bytes));
    frames_.emplace_back(frame.block());
    for (size_t i = 0; i < records; ++i) write_record(frame.part(i * bytes, bytes));
  }

  void forget_oldest() {
    charge_ -= records_.front().charge;
    begin_ = records_.front().changes.back().place.revision;
    records_.pop_front();
  }

  // The list cannot know how many records fit, only that the newest stays.
  void follow_real_bound() {
    if (real_bytes_max_ == SIZE_MAX) return;
    while (records_.size() > 1 && !history_.find(Place{begin_}).ok()) forget_oldest();
    give_all_back(history_);
    if (records_.size() > 1) {
      EXPECT_LE(history_.real_bytes(), real_bytes_max_);
    }
  }

  Random random_;
  const size_t bytes_max_;
  History history_{bytes_max_};
  std::string noise_ = std::string(80'000, '\0');
  std::vector<std::weak_ptr<const void>> frames_;
  std::deque<Record> records_;
  uint64_t begin_ = 0;
  uint64_t revision_ = 0;
  size_t charge_ = 0;
  size_t noted_charge_ = 0;
  size_t real_bytes_max_ = SIZE_MAX;
  bool has_long_values_ = false;
};

TEST(PackedHistory, EqualsAPlainList) {
  for (uint64_t seed = 0; seed < 12; ++seed) {
    Model model(seed, size_t{4'096} << (seed % 6 * 2));
    for (int step = 0; step < 150; ++step) {
      model.step();
      ASSERT_TRUE(model.check()) << "seed " << seed << ", step " << step;
    }
    model.check_all_is_freed();
  }
}

// A position determines its value, whose sizes cover every way to hold one.
std::string value_at(uint64_t revision, uint32_t left) {
  const uint64_t number = mix64(revision * 64 + left);
  std::string value(number % 1'500, static_cast<char>(number >> 32));
  return value;
}

TEST(PackedHistory, ReadersSeeWholeChangesWhileItIsWrittenAndFreed) {
  constexpr uint32_t kChangesPerRecord = 5;
  constexpr uint64_t kReadsMin = 5'000;
  History history(size_t{64} << 10);
  history.restart(testing::kCluster, Revision(), {});
  std::atomic<uint64_t> reads = 0;
  std::atomic<bool> is_done = false;
  const auto read = [&] {
    while (!is_done) {
      const History::Piece piece = history.read(0, UINT64_MAX);
      for (const Block& block : piece.blocks) {
        block.for_each({}, [&](const Change& change) {
          EXPECT_TRUE(change.value == value_at(change.place.revision, change.place.left));
          ++reads;
          return true;
        });
      }
    }
  };
  std::thread first(read);
  std::thread second(read);
  for (uint64_t revision = 1; revision < 3'000 || reads < kReadsMin; ++revision) {
    const SharedBytes record(value_at(revision, 0));
    history.begin(record);
    for (uint32_t left = kChangesPerRecord - 1; left > 0; --left) {
      history.note(Revision(revision), "t", "k", value_at(revision, left), Cause::kPut);
    }
    history.note(Revision(revision), "t", "k", record.view(), Cause::kPut);
    history.add(Revision(revision));
    if (revision % 100 == 0) history.bound(revision % 200 == 0 ? SIZE_MAX : 20'000);
    if (revision % 701 == 0) history.restart(testing::kCluster, Revision(revision), {});
  }
  is_done = true;
  first.join();
  second.join();
}

class HistoryMemory : public ::testing::Test {
 protected:
  static constexpr size_t kKeyBytes = 12;

  HistoryMemory() { history.restart(testing::kCluster, Revision(), {}); }

  // Applies `record` as `count` writes, each with a value of `value_bytes`.
  void apply(const SharedBytes& record, size_t count, size_t value_bytes) {
    history.begin(record);
    for (size_t i = 0; i < count; ++i) {
      const std::string_view write = record.view().substr(i * (kKeyBytes + value_bytes));
      history.note(Revision(++revision), write.substr(0, 1), write.substr(0, kKeyBytes),
                   write.substr(kKeyBytes, value_bytes), Cause::kPut);
    }
    history.add(Revision(revision));
  }
  static SharedBytes frame_of(size_t writes, size_t value_bytes) {
    return SharedBytes(std::string(writes * (kKeyBytes + value_bytes), 'x'));
  }

  History history{64 * kMiB};
  uint64_t revision = 0;
};

TEST_F(HistoryMemory, ShortValuesPinNothingAndTakeLittleMoreThanTheirBytes) {
  const SharedBytes record = frame_of(64, 100);
  while (revision < 200'000) apply(record, 64, 100);
  EXPECT_TRUE(history.find(Place{0}).ok());
  EXPECT_EQ(record.block().use_count(), 1);
  EXPECT_GT(history.real_bytes(), 200'000 * (kKeyBytes + 100));
  EXPECT_LT(history.real_bytes(), 23 * kMiB);
}

TEST_F(HistoryMemory, OnlyABoundedOneStopsAtTheWritesThatTheManualPromises) {
  const SharedBytes record = frame_of(64, 110);
  while (revision < 400'000) apply(record, 64, 110);
  EXPECT_TRUE(history.find(Place{revision - 300'000}).ok());
  history.bound(256 * kMiB);
  apply(record, 64, 110);
  give_all_back(history);
  EXPECT_TRUE(history.find(Place{revision - 200'000}).ok());
  EXPECT_LT(history.real_bytes(), 26 * kMiB);
}

TEST_F(HistoryMemory, AFrameOfLongValuesIsPinnedAndCountedOnce) {
  constexpr size_t kRecordBytes = kKeyBytes + 4'096;
  const auto apply_frame = [&] {
    const SharedBytes frame = frame_of(50, 4'096);
    for (size_t i = 0; i < 50; ++i) apply(frame.part(i * kRecordBytes, kRecordBytes), 1, 4'096);
    return frame.block_bytes();
  };
  size_t frame_bytes = 0;
  for (int i = 0; i < 10; ++i) frame_bytes += apply_frame();
  EXPECT_EQ(history.pinned_record_bytes(), frame_bytes);
  // The first frames had to prove their worth. Later ones add no copy.
  const size_t unpinned = history.real_bytes() - frame_bytes;
  apply_frame();
  EXPECT_LT(history.real_bytes() - history.pinned_record_bytes(), unpinned + 50 * size_t{100});
  // The newest record keeps its whole frame.
  history.bound(0);
  give_all_back(history);
  EXPECT_EQ(history.pinned_record_bytes(), frame_bytes / 10);
}

TEST_F(HistoryMemory, ALargeFrameIsNotPinnedForOneValue) {
  for (int i = 0; i < 20; ++i) {
    const SharedBytes frame = frame_of(100, 2'000);
    apply(frame.part(0, 3'000), 1, 2'000);
    EXPECT_EQ(frame.block().use_count(), 1);
  }
  EXPECT_EQ(history.pinned_record_bytes(), 0U);
  EXPECT_LT(history.real_bytes(), size_t{128} << 10);
}

TEST_F(HistoryMemory, TheRealBoundActsWithoutAWriteAndMayRiseAgain) {
  const SharedBytes record = frame_of(64, 100);
  while (revision < 50'000) apply(record, 64, 100);
  history.bound(kMiB);
  give_all_back(history);
  EXPECT_LE(history.real_bytes(), kMiB);
  EXPECT_GT(history.real_bytes(), kMiB - (size_t{80} << 10));
  EXPECT_FALSE(history.find(Place{revision - 10'000}).ok());
  const Place kept{revision - 7'000};
  history.bound(SIZE_MAX);
  while (revision < 100'000) apply(record, 64, 100);
  EXPECT_TRUE(history.find(kept).ok());
}

TEST_F(HistoryMemory, AHugeRecordIsReadAtOnceAndLeavesNothingBehind) {
  apply(frame_of(100'000, 50), 100'000, 50);
  history.bound(0);
  const History::Piece piece = history.read(history.find(Place{0})->block, UINT64_MAX);
  EXPECT_GT(piece.blocks.size(), 64U);
  EXPECT_EQ(piece.blocks.back().last, history.now());
  apply(frame_of(1, 50), 1, 50);
  give_all_back(history);
  EXPECT_LT(history.real_bytes(), size_t{65} << 10);
}

}  // namespace
}  // namespace ram::changes::packing_test
