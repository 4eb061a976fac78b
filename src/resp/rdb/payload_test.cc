#include "resp/rdb/payload.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "resp/rdb/payload_writer.h"
#include "resp/rdb/rdb_output.h"
#include "resp/rdb/testing/recorded_commands.h"

namespace ram::resp::rdb {
namespace {

using namespace std::string_literals;

std::string sealed(std::string bytes) {
  seal(bytes);
  return bytes;
}

// Returns the commands, or the error.
std::string restored(const std::string& payload) {
  RecordedCommands commands;
  const Status read = read_payload(payload, "k", commands);
  return read.ok() ? commands.text() : read.message();
}

TEST(RdbPayload, ElementsOfEveryEncodingAreReadBack) {
  std::vector<std::string> elements = {"-2147483648", "7", "", "-300"};
  for (size_t size = 1; size < 700; ++size)
    elements.emplace_back(size, static_cast<char>('a' + size % 26));
  std::string bytes = "\x01";
  std::string expected = "DEL k\nRPUSH k";
  append_length(bytes, elements.size());
  for (const std::string& element : elements) {
    append_string(bytes, element);
    expected += " " + element;
  }
  EXPECT_EQ(restored(sealed(bytes)), expected + "\n");
}

TEST(RdbPayload, TheLastElementDoesNotReachIntoTheVersion) {
  EXPECT_EQ(restored(sealed("\x01\x01\x02xy")), "DEL k\nRPUSH k xy\n");
  EXPECT_EQ(restored(sealed("\x01\x01\x03xy")), "Bad data format");
  EXPECT_EQ(restored(sealed("\x01\x01\xc1x")), "Bad data format");
}

// The reply of redis-server 7.0.15 to DUMP.
TEST(RdbPayload, AStringIsWrittenAndReadAsRedisDoes) {
  const std::pair<std::string, std::string> kDumps[] = {
      {"", "\0\0\n\0]\x9b\\@\x0f\x7f\xa2\xda"s},
      {"-5", "\0\xc0\xfb\n\0I\xc4\xc6\xf4\xd7&?h"s},
      {"1234",
       "\0\xc1\xd2\x04\n\0\0\x87\x08\xa1"
       "D\x82\\\xed"s},
      {"-100000", "\0\xc2`y\xfe\xff\n\0\xa1\xca\x84p\xcc!m\x9d"s},
      {"hello", "\0\x05hello\n\0cr\xdfve4 \n"s},
  };
  for (const auto& [value, dump] : kDumps) {
    // The same, with the version of Redis 6.2 and its checksum.
    const std::string ours = string_payload(value);
    EXPECT_EQ(ours.substr(0, ours.size() - 8), dump.substr(0, dump.size() - 10) + "\x09\0"s);
    EXPECT_EQ(restored(dump), "SET k " + value + "\n");
  }
}

TEST(RdbPayload, AStringOfAnyLengthComesBack) {
  for (const size_t size : {20U, 21U, 63U, 64U, 16'383U, 16'384U, 2'000'000U}) {
    std::string value(size, 'a');
    for (size_t i = 0; i < size; i += 7) value[i] = static_cast<char>(i * i / 7);
    EXPECT_EQ(restored(string_payload(value)), "SET k " + value + "\n") << size;
  }
  EXPECT_EQ(restored(sealed("\0\x81\0\0\0\0\0\0\0\x02hi"s)), "SET k hi\n");
}

TEST(RdbPayload, SaysWhatIsWrong) {
  EXPECT_EQ(restored(""), "DUMP payload version or checksum are wrong");
  std::string damaged = string_payload("hello");
  damaged[3] ^= 1;
  EXPECT_EQ(restored(damaged), "DUMP payload version or checksum are wrong");
  EXPECT_EQ(restored(sealed("\x40\x01"s)), "ram does not know the payload's type 64");
  for (const std::string& body : {""s, "\0"s, "\0\x05hell"s, "\0\xc4"s, "\0\xc1\x01"s, "\0\x82"s,
                                  "\0\xc3\0\x05"s, "\0\xc3\x01\x05\x20"s}) {
    EXPECT_EQ(restored(sealed(body)), "Bad data format");
  }
  // No memory is allocated before the size has been checked.
  EXPECT_EQ(restored(sealed("\0\xc3\x01\x80\xff\xff\xff\xff\x20"s)),
            "left out: " + std::string(kTooLarge) + "\n");
}

TEST(RdbPayload, ASmallPayloadCannotStandForUnboundedWork) {
  constexpr size_t kElements = 400'000;
  std::string listpack;
  append_little_endian(listpack, 2 * kElements + 7, 4);
  listpack.append("\xff\xff").append(2 * kElements, '\1').push_back('\xff');
  std::string list = "\x12\x06";
  for (int node = 0; node < 6; ++node) append_string(list += '\2', listpack);
  EXPECT_LT(list.size(), 100'000U);
  EXPECT_TRUE(restored(sealed(list)).starts_with("the payload is too large for one transaction"));
}

TEST(RdbPayload, AStreamComesBackWithItsGroups) {
  using Fields = std::vector<std::string_view>;
  PayloadWriter writer;
  writer.stream_entry({1, 5}, Fields{"a", "1"});
  writer.stream_entry({2, 0}, Fields{"a", "2"});
  writer.stream_entry({UINT64_MAX, 0}, Fields{"b", "3", "c", ""});
  writer.stream_counters({.last = {UINT64_MAX, 1}, .max_deleted = {1, 6}, .entries_added = 4});
  writer.stream_group("g", {2, 0}, std::nullopt);
  writer.stream_consumer("late");
  writer.stream_pending({.id = {2, 0}, .delivered_ms = 7, .deliveries = 2});
  writer.stream_consumer("early");
  writer.stream_pending({.id = {1, 6}, .delivered_ms = 8, .deliveries = 1});
  ASSERT_TRUE(writer.seal_some(SIZE_MAX));
  EXPECT_EQ(restored(writer.take_pieces().at(0)),
            "DEL k\nXADD k 1-5 a 1\nXADD k 2-0 a 2\nXADD k 18446744073709551615-0 b 3 c \n"
            "XSETID k 18446744073709551615-1 ENTRIESADDED 4 MAXDELETEDID 1-6\n"
            "XGROUP CREATE k g 2-0 ENTRIESREAD -1\nXGROUP CREATECONSUMER k g late\n"
            "XCLAIM k g late 0 2-0 TIME 7 RETRYCOUNT 2 FORCE JUSTID\n"
            "XGROUP CREATECONSUMER k g early\n"
            "XCLAIM k g early 0 1-6 TIME 8 RETRYCOUNT 1 FORCE JUSTID DELETED\n");
}

}  // namespace
}  // namespace ram::resp::rdb
