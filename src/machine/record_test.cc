#include "machine/record.h"

#include <vector>

#include <gtest/gtest.h>

#include "machine/testing/testing.h"

namespace ram::machine {
namespace {

using testing::record_of;
using testing::to_hex;
using testing::Transaction;

constexpr NodeId kOrigin{0x0807060504030201};

Transaction worked_example() {
  Transaction example;
  example.in("stock").if_revision("pear", 300).put("pear", "3").add("sold", -1);
  return example;
}

// ---- golden: the bytes of each version, as in docs/formats/record.md ----
//
// Version 1 is that of commit aa66af5, and of every cluster of level 0, for ever.

TEST(RecordFormat, VersionOneHasTheseBytes) {
  const std::string record = record_of(kOrigin, 5, 3, {worked_example().bytes()}, 1700000000000);
  EXPECT_EQ(to_hex(record),
            "01"                // version
            "01"                // transactions
            "0102030405060708"  // origin
            "0500000000000000"  // first
            "0300000000000000"  // floor
            "0068e5cf8b010000"  // time
            "01000000"          // count
            "25"                // the transaction's length
            "0102"              // one condition, two operations
            "03"
            "0573746f636b"
            "0470656172"
            "ac02"
            "01"
            "0573746f636b"
            "0470656172"
            "0133"
            "26"
            "04736f6c64"
            "01");
}

TEST(RecordFormat, VersionOneOfTheEndOfASession) {
  EXPECT_EQ(to_hex(encode_close_session(kOrigin)),
            "01"
            "02"
            "0102030405060708"
            "0000000000000000"
            "0000000000000000"
            "0000000000000000"
            "00000000");
}

TEST(RecordFormat, VersionTwoHasTheseBytes) {
  const std::string lock = Transaction()
                               .in("locks")
                               .step()
                               .with(value::OperationKind::kIfAbsent, "a")
                               .put_for("a", "7", 5000)
                               .bytes();
  EXPECT_EQ(to_hex(record_of(kOrigin, 5, 3, {lock}, 1700000000000, 86'400'000)),
            "02"                // version
            "01"                // transactions
            "0102030405060708"  // origin
            "0500000000000000"  // first
            "0300000000000000"  // floor
            "0068e5cf8b010000"  // time
            "005c260500000000"  // elapsed
            "01000000"          // count
            "16"                // the transaction's length
            "800001"            // level 1
            "0002"              // no condition, two operations
            "51"                // a step that fails alone: if absent
            "056c6f636b73"
            "0161"
            "2a"  // put until
            "0161"
            "0137"
            "00904e");
}

TEST(RecordFormat, VersionTwoOfARaise) {
  std::string raise = encode_raise(kOrigin, Level{1}, 5);
  stamp_record(raise, WallMs(1), ElapsedMs(2));
  EXPECT_EQ(to_hex(raise),
            "02"
            "03"
            "0102030405060708"
            "0000000000000000"
            "0000000000000000"
            "0100000000000000"
            "0200000000000000"
            "00000000"
            "01"
            "0500000000000000");
  EXPECT_TRUE(check_record(raise).ok());
  EXPECT_FALSE(check_record(std::string_view(raise).substr(0, raise.size() - 1)).ok());
  EXPECT_FALSE(check_record(raise + '\0').ok());
  raise[raise.size() - 9] = 0;
  EXPECT_FALSE(check_record(raise).ok());
}

std::string record_at(Level level) {
  RecordWriter writer(kOrigin, Sequence(5), Sequence(3), level);
  writer.add(Transaction().get("k").bytes());
  std::string record(writer.finish().view());
  stamp_record(record, WallMs(1700000000000), ElapsedMs(86'400'000));
  return record;
}

TEST(RecordFormat, VersionThreeHasTheseBytes) {
  const std::string record = record_at(kLevelTwo);
  EXPECT_EQ(to_hex(record),
            "03"                // version
            "01"                // transactions
            "0102030405060708"  // origin
            "0500000000000000"  // first
            "0300000000000000"  // floor
            "0068e5cf8b010000"  // time
            "005c260500000000"  // elapsed
            "02"                // level
            "01000000"          // count
            "07"                // the transaction's length
            "0001070174016b");
  EXPECT_TRUE(check_record(record).ok());
  EXPECT_EQ(RecordReader(record).header().level, kLevelTwo);
  EXPECT_EQ(RecordReader(record).header().elapsed, ElapsedMs(86'400'000));
}

TEST(RecordFormat, VersionThreeIsOnlyForKnownLevelsFromTwoOn) {
  EXPECT_EQ(record_at(kLevelOne).front(), 2);
  std::string record = record_at(kLevelTwo);
  for (const int level : {0, 1, static_cast<int>(kLevelOfThis) + 1}) {
    record[kRecordTimeAt + 16] = static_cast<char>(level);
    EXPECT_FALSE(check_record(record).ok()) << level;
  }
}

TEST(RecordFormat, VersionThreeOfASilenceMark) {
  std::string mark = encode_silence(kOrigin);
  EXPECT_EQ(to_hex(mark),
            "03"
            "04"
            "0102030405060708"
            "0000000000000000"
            "0000000000000000"
            "0000000000000000"
            "0000000000000000"
            "02"
            "00000000");
  EXPECT_TRUE(check_record(mark).ok());
  mark.front() = 2;
  mark.pop_back();
  mark[kRecordTimeAt + 16] = 0;
  EXPECT_FALSE(check_record(mark).ok()) << "not at level 1";
}

TEST(RecordFormat, ARaiseToAnyLevelIsOfVersionTwo) {
  const std::string raise = encode_raise(kOrigin, kLevelTwo, 5);
  EXPECT_EQ(raise.front(), 2);
  EXPECT_TRUE(check_record(raise).ok());
  EXPECT_EQ(RecordReader(raise).header().level, kLevelTwo);
}

TEST(RecordCodec, ARecordOfLevelZeroHoldsNothingOfALaterOne) {
  RecordWriter writer(kOrigin, Sequence(1), Sequence());
  writer.add(Transaction().end_in("k", 1).bytes());
  EXPECT_FALSE(check_record(writer.finish().view()).ok());
}

TEST(RecordCodec, TransactionsComeBackAsTheyWere) {
  const std::string first = Transaction().put("a", "1").bytes();
  const std::string second = Transaction().get("b").bytes();
  const std::string record = record_of(kOrigin, 9, 8, {first, second}, -5);
  RecordReader reader(record);
  ASSERT_TRUE(reader.ok());
  EXPECT_EQ(reader.header().kind, RecordKind::kTransactions);
  EXPECT_EQ(reader.header().origin, kOrigin);
  EXPECT_EQ(reader.header().first, Sequence(9));
  EXPECT_EQ(reader.header().last(), Sequence(10));
  EXPECT_EQ(reader.header().floor, Sequence(8));
  EXPECT_EQ(reader.header().time, static_cast<WallMs>(-5));
  std::string_view transaction;
  ASSERT_TRUE(reader.next(transaction));
  EXPECT_EQ(transaction, first);
  ASSERT_TRUE(reader.next(transaction));
  EXPECT_EQ(transaction, second);
  EXPECT_FALSE(reader.next(transaction));
  EXPECT_TRUE(reader.finished());
}

TEST(RecordCodec, TheLeaderStampsInPlace) {
  std::string record = record_of(kOrigin, 1, 0, {Transaction().bytes()}, 0);
  const size_t size = record.size();
  stamp_record(record, static_cast<WallMs>(77));
  EXPECT_EQ(record.size(), size);
  EXPECT_EQ(RecordReader(record).header().time, static_cast<WallMs>(77));
  stamp_record(record, static_cast<WallMs>(78));
  EXPECT_EQ(record, record_of(kOrigin, 1, 0, {Transaction().bytes()}, 78));
}

TEST(RecordCodec, NoPrefixAndNothingLongerIsOne) {
  const std::string record =
      record_of(kOrigin, 5, 3, {worked_example().bytes(), std::string(2, '\0')}, 1);
  for (size_t size = 0; size < record.size(); ++size) {
    EXPECT_FALSE(check_record(std::string_view(record).substr(0, size)).ok()) << size;
  }
  EXPECT_FALSE(check_record(record + '\0').ok());
  const std::string close = encode_close_session(kOrigin);
  EXPECT_TRUE(check_record(close).ok());
  EXPECT_FALSE(check_record(close + '\0').ok());
}

TEST(RecordCodec, BadHeadersAreRefused) {
  const std::string good = record_of(kOrigin, 5, 3, {Transaction().bytes()}, 1);
  EXPECT_TRUE(check_record(good).ok());
  const auto with = [&](size_t at, std::string_view bytes) {
    std::string record = good;
    record.replace(at, bytes.size(), bytes);
    return record;
  };
  using namespace std::string_view_literals;
  EXPECT_FALSE(check_record(with(0, "\x04"sv)).ok());               // version
  EXPECT_FALSE(check_record(with(1, "\x00"sv)).ok());               // kind
  EXPECT_FALSE(check_record(with(1, "\x02"sv)).ok());               // kind, with a count
  EXPECT_FALSE(check_record(with(1, "\x03"sv)).ok());               // kind
  EXPECT_FALSE(check_record(with(2, "\0\0\0\0\0\0\0\0"sv)).ok());   // no origin
  EXPECT_FALSE(check_record(with(10, "\0\0\0\0\0\0\0\0"sv)).ok());  // first
  EXPECT_FALSE(check_record(with(10, "\xff\xff\xff\xff\xff\xff\xff\xff"sv)).ok());
  EXPECT_FALSE(check_record(with(34, "\0\0\0\0"sv)).ok());          // count
  EXPECT_FALSE(check_record(with(34, "\2\0\0\0"sv)).ok());          // count
  EXPECT_FALSE(check_record(with(34, "\xff\xff\xff\xff"sv)).ok());  // count
}

TEST(RecordCodec, ChangesAreAllThatReadersMustWaitFor) {
  const std::string record =
      record_of(kOrigin, 1, 0,
                {Transaction().if_absent("c").get("g").put("p", "").erase("e").bytes(),
                 Transaction().in("u").clear().clear_all().add("n", 1).bytes()});
  std::vector<std::string> touched;
  EXPECT_TRUE(for_each_change(record, [&](const value::Operation& operation) {
    touched.push_back(std::string(operation.table) + "/" + std::string(operation.key) +
                      (value::names_key(operation.kind) ? "" : "*"));
  }));
  EXPECT_EQ(touched, (std::vector<std::string>{"t/p", "t/e", "u/*", "/*", "u/n"}));
  EXPECT_FALSE(for_each_change(std::string_view(record).substr(0, record.size() - 1),
                               [](const value::Operation&) {}));
}

}  // namespace
}  // namespace ram::machine
