// Hand-made files, for what the servers of tests/resp/test_import.py do not write.
#include "resp/rdb/rdb_file.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "base/limits.h"
#include "resp/rdb/rdb_output.h"
#include "resp/rdb/testing/recorded_commands.h"

namespace ram::resp::rdb {
namespace {

using namespace std::string_literals;

std::string file_of(const std::string& items, const std::string& magic = "REDIS0014") {
  std::string file = magic + items + "\xff";
  append_little_endian(file, crc64(0, file), 8);
  return file;
}

// Returns the commands, or the error.
std::string read_all(const std::string& file) {
  Input input(file, UINT64_MAX);
  RecordedCommands commands;
  const Result<FileInfo> read = read_file(input, commands);
  if (!read.ok()) return read.status().message();
  return read->bytes == file.size() ? commands.text() : "it is followed by other bytes";
}

TEST(RdbFile, ReadsTheTypesAndOpcodesOfOldServers) {
  EXPECT_EQ(read_all(file_of("\xfd\x02\0\0\0\0\1k\1v\0\1l\1w"s)), "SET k v PXAT 2000\nSET l w\n");
  EXPECT_EQ(read_all(file_of("\3\1z\3\1a\0031.5\1b\xfe\1c\xff"s)),
            "DEL z\nZADD z 1.5 a inf b -inf c\n");
  EXPECT_EQ(read_all(file_of("\xfe\x07\xf8\x05\xf9\x01\xf4\1\2\3\1\1l\2\1a\xc0\xfe"s)),
            "SELECT 7\nDEL l\nRPUSH l a -2\n");
  EXPECT_EQ(read_all("REDIS0004\0\1k\1v\xff"s), "SET k v\n") << "no checksum yet";
}

TEST(RdbFile, SkipsTheOpcodesOfRedisEnterprise) {
  EXPECT_EQ(read_all(file_of("\x79\x7f\xff\xfd\x02\0\0\0\x6b\x80\1\2\3\4\0\1k\1v"s, "REDIS0011")),
            "SET k v PXAT 2000\n");
}

TEST(RdbFile, TellsVendorsApart) {
  const std::string import = "\xf3\3job\1\2\3\0\1k\1v"s;
  EXPECT_EQ(read_all(file_of(import, "VALKEY080")),
            "left out: slot import in progress (the file has only some keys of those slots)\n"
            "SET k v\n");
  EXPECT_EQ(read_all(file_of("\xf3\1meta\2\5\0\0\1k\1v"s)),
            "left out: module metadata of a key (the key itself is loaded)\nSET k v\n");
  EXPECT_NE(read_all(file_of("\x18\1h\0"s, "VALKEY080")).find("the type 24 is unknown"),
            std::string::npos);
}

TEST(RdbFile, NamesTheDataOfModulesButNotTheirCounters) {
  const std::string json = "\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03"s;
  EXPECT_EQ(read_all(file_of("\xf7" + json + "\2\1\2\0\0"s)), "");
  EXPECT_EQ(read_all(file_of("\xf7" + json + "\2\1\5\1x\0"s)),
            "left out: global data of ReJSON-RL (ram has no modules)\n");
  EXPECT_EQ(read_all(file_of("\7\1j" + json + "\3aaaa\4bbbbbbbb\1\1\0"s)),
            "left out: of type ReJSON-RL (ram has no modules)\n");
}

TEST(RdbFile, ANewerVersionIsReadUntilAnUnknownType) {
  EXPECT_EQ(read_all(file_of("\0\1k\1v"s, "REDIS0099")), "SET k v\n");
  EXPECT_NE(read_all(file_of("\x40\1k"s, "REDIS0099")).find("newer server (RDB version 99)"),
            std::string::npos);
}

// The listpacks have the template's id 5, the number 7 and the string "x"; and "a" and "bb".
TEST(RdbFile, ReadsTheHashTemplatesOfRedis810) {
  const std::string values = "\x0e\x0e\0\0\0\3\0\5\1\7\1\x81x\2\xff"s;
  const std::string names = "\x0e\x0e\0\0\0\2\0\x81\x61\2\x82\x62\x62\3\xff"s;
  const auto read = [](const std::string& items) {
    return read_all(file_of("\xf2\4\1\1z\xf2\5\2\1a\2bb" + items, "REDIS0015"));
  };
  for (const std::string& hash :
       {"\x1e\1h" + values, "\x20\1h\5\xc0\7\1x"s, "\x1d\1h\1\2\1a\2bb" + values,
        ("\x1d\1h\0"s + names).append(values), "\x1f\1h\0"s + names + "\xc0\7\1x"}) {
    EXPECT_EQ(read("\xfc\x09\0\0\0\0\0\0\0"s + hash + "\0\1k\1v"s),
              "DEL h\nHSET h a 7 bb x\nPEXPIREAT h 9\nSET k v\n");
  }
  for (const std::string& wrong :
       {"\x20\1h\6\1x"s, "\x1d\1h\1\1\1a" + values, "\x1d\1h\1\3\1a\1b\1c" + values, "\x1f\1h\2"s,
        "\x1f\1h\1\0"s, "\xf2\5\1\1a"s}) {
    EXPECT_TRUE(read(wrong).starts_with("it is damaged")) << read(wrong);
  }
  EXPECT_TRUE(read("\x21\1g").starts_with("it has a GCRA rate limiter"));
}

TEST(RdbFile, SkipsAKeyThatIsTooLong) {
  std::string items = "\2";
  append_string(items, std::string(kKeyBytesMax + 1, 'k'));
  EXPECT_EQ(read_all(file_of(items + "\1\1a\0\1k\1v"s)),
            "left out: " + std::string(kTooLarge) + "\nSET k v\n");
}

TEST(RdbFile, NoticesEveryCutAndEveryFlippedBit) {
  const std::string file = file_of("\xfe\1\0\1k\5hello\4\1h\1\1f\1v"s);
  for (size_t size = 0; size < file.size(); ++size) {
    EXPECT_TRUE(read_all(file.substr(0, size)).starts_with("it is truncated")) << size;
  }
  for (size_t bit = 0; bit < 8 * file.size(); ++bit) {
    std::string damaged = file;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ 1 << bit % 8);
    EXPECT_TRUE(read_all(damaged).starts_with("it is ")) << bit;
  }
}

}  // namespace
}  // namespace ram::resp::rdb
