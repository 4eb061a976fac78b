#include "resp/protocol/redis_string.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "base/limits.h"

namespace ram::resp {
namespace {

using namespace std::string_literals;

std::string sealed(std::string bytes) {
  seal(bytes);
  return bytes;
}

// What redis-server 7.0.15 says to DUMP.
TEST(RedisString, IsWrittenAndReadAsRedisDoes) {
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
    const std::string ours = to_redis(value);
    EXPECT_EQ(ours.substr(0, ours.size() - 8), dump.substr(0, dump.size() - 10) + "\x09\0"s);
    const Result<std::string> read = from_redis(dump);
    ASSERT_TRUE(read.ok()) << value;
    EXPECT_EQ(*read, value);
  }
}

TEST(RedisString, OfAnyLengthComesBack) {
  for (const size_t size : {20U, 21U, 63U, 64U, 16'383U, 16'384U, 2'000'000U}) {
    std::string value(size, 'a');
    for (size_t i = 0; i < size; i += 7) value[i] = static_cast<char>(i * i / 7);
    EXPECT_EQ(*from_redis(to_redis(value)), value) << size;
  }
  EXPECT_EQ(*from_redis(sealed("\0\x81\0\0\0\0\0\0\0\x02hi"s)), "hi");
}

TEST(RedisString, SaysWhatIsWrong) {
  const auto wrong = [](const std::string& payload) {
    return std::string(from_redis(payload).status().message());
  };
  EXPECT_EQ(wrong(""), "DUMP payload version or checksum are wrong");
  std::string damaged = to_redis("hello");
  damaged[3] ^= 1;
  EXPECT_EQ(wrong(damaged), "DUMP payload version or checksum are wrong");
  EXPECT_EQ(wrong(sealed("\x12\x01"s)), "this is a list; values of ram are strings");
  EXPECT_EQ(wrong(sealed("\x10\x01"s)), "this is a hash; values of ram are strings");
  EXPECT_EQ(wrong(sealed("\x1c\x01"s)), "this is not a string; values of ram are strings");
  for (const std::string& body : {""s, "\0"s, "\0\x05hell"s, "\0\xc4"s, "\0\xc1\x01"s, "\0\x82"s,
                                  "\0\xc3\0\x05"s, "\0\xc3\x01\x05\x20"s}) {
    EXPECT_EQ(wrong(sealed(body)), "Bad data format");
  }
  // Nothing is made room for before it is known to be allowed.
  EXPECT_EQ(wrong(sealed("\0\xc3\x01\x80\xff\xff\xff\xff\x20"s)),
            "string exceeds maximum allowed size (" + std::to_string(kValueBytesMax) + " bytes)");
}

}  // namespace
}  // namespace ram::resp
