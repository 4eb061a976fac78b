#include "base/typed_address.h"

#include <gtest/gtest.h>

namespace ram {
namespace {

TEST(TypedAddress, WhatIsOneStaysAsItIs) {
  for (const char* address : {"127.0.0.1:6379", "[::1]:6379", "cache-1.example.org:6379"}) {
    EXPECT_EQ(normalize_typed_address(address, "1"), address);
  }
}

TEST(TypedAddress, WhatStandsAroundAnAddressIsLeftOut) {
  for (const char* typed : {"redis://a:1", "http://a:1", "redis://user:secret@a:1/0", "tcp://a:1/",
                            "rediss://a:1?x=y", " a:1", "a:1 ", "a:1,", "'a:1'", "\"a:1\"", "`a:1`",
                            "a : 1", "a: 1", "a 1", "a:1\n", "'redis://a:1'"}) {
    EXPECT_EQ(normalize_typed_address(typed, "9"), "a:1") << typed;
  }
}

TEST(TypedAddress, ACharacterThatLooksLikeAsciiIsNamed) {
  EXPECT_EQ(advice_for_lookalike("a：1"), " has a fullwidth character; type it again in ASCII");
  EXPECT_EQ(advice_for_lookalike("'a:1'"), "");
}

TEST(TypedAddress, WhatIsMissingIsWhatIsUsual) {
  EXPECT_EQ(normalize_typed_address("localhost", "6379"), "localhost:6379");
  EXPECT_EQ(normalize_typed_address("redis://localhost", "6379"), "localhost:6379");
  EXPECT_EQ(normalize_typed_address("[::1]", "6379"), "[::1]:6379");
  EXPECT_EQ(normalize_typed_address("6380", "6379"), "127.0.0.1:6380");
}

TEST(TypedAddress, NoBytesAreTooStrange) {
  EXPECT_EQ(normalize_typed_address("", "1"), "");
  EXPECT_EQ(normalize_typed_address(" ,'\"", "1"), "");
  EXPECT_EQ(normalize_typed_address("://", "1"), "");
  EXPECT_EQ(normalize_typed_address("\xef\xbc", "1"), "\xef\xbc:1");
  EXPECT_EQ(normalize_typed_address("\xef\xbc\xff", "1"), "\xef\xbc\xff:1");
}

TEST(TypedAddress, BracketsArePutAroundAnIPv6AddressUnlessItsEndMayBeAPort) {
  EXPECT_EQ(normalize_typed_address("::1", "6379"), "[::1]:6379");
  EXPECT_EQ(normalize_typed_address("::1:6379", "6379"), "[::1]:6379");
  EXPECT_EQ(normalize_typed_address("fe80::1:6380", "6379"), "fe80::1:6380");
}

TEST(TypedAddress, SeveralAreToldFromOne) {
  for (const char* typed : {"a:1,b:2", "a:1 b:2", "a:1, b:2", "a:1;b:2", "[::1]:1\n[::1]:2"}) {
    EXPECT_TRUE(is_several_addresses(typed)) << typed;
  }
  for (const char* typed : {"", "a:1", "a:1,", " a:1 ", "a : 1", "a b", "[::1]:1"}) {
    EXPECT_FALSE(is_several_addresses(typed)) << typed;
  }
}

TEST(TypedAddress, KnowsThePathOfAUnixSocket) {
  for (const char* path : {"/run/redis.sock", "/tmp/redis", "./redis.sock", "'redis.socket'",
                           "unix:///run/redis?db=0", "UNIX:/run/redis", "redis+socket:///r"}) {
    EXPECT_TRUE(is_socket_path(path)) << path;
  }
  for (const char* other : {"", "unix:6379", "redis://a:1/0", "//a:1", "a.sock:6379"}) {
    EXPECT_FALSE(is_socket_path(other)) << other;
  }
}

}  // namespace
}  // namespace ram
