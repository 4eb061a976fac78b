// The replies of the TTL commands. tests/resp/test_differential.py checks that they match those of
// Redis exactly.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

using namespace std::chrono_literals;

class CommandsExpiry : public FrontTest {};

TEST_F(CommandsExpiry, AKeyIsThereUntilItsEnd) {
  EXPECT_EQ(ask("SET a 1 PX 1500"), "+OK\r\n");
  EXPECT_EQ(ask("SETEX b 2 1"), "+OK\r\n");
  pass(1'499ms);
  EXPECT_EQ(ask("EXISTS a b"), ":2\r\n");
  EXPECT_EQ(ask("PTTL a"), ":1\r\n");
  EXPECT_EQ(ask("PTTL b"), ":501\r\n");
  pass(1ms);
  EXPECT_EQ(ask("GET a"), "$-1\r\n");
  EXPECT_EQ(ask("PTTL a"), ":-2\r\n");
  EXPECT_EQ(ask("DBSIZE"), ":1\r\n");
  EXPECT_EQ(ask("SCAN 0"), "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nb\r\n");
}

TEST_F(CommandsExpiry, TimesAreTold) {
  ask("SET a 1 EX 100");
  EXPECT_EQ(ask("TTL a"), ":100\r\n");
  EXPECT_EQ(ask("PEXPIRETIME a"), ":1700000100123\r\n");
  EXPECT_EQ(ask("EXPIRETIME a"), ":1700000100\r\n");
  pass(499ms);
  EXPECT_EQ(ask("TTL a"), ":100\r\n");
  pass(2ms);
  EXPECT_EQ(ask("TTL a"), ":99\r\n");
  EXPECT_EQ(ask("SET a 2 PXAT 1700000200500"), "+OK\r\n");
  EXPECT_EQ(ask("PEXPIRETIME a"), ":1700000200500\r\n");
  EXPECT_EQ(ask("EXPIRETIME a"), ":1700000201\r\n") << "to the nearest second";
  EXPECT_EQ(ask("SET a 3"), "+OK\r\n");
  EXPECT_EQ(ask("TTL a"), ":-1\r\n");
}

// RAM.CAS sets a TTL with PX, keeps it with KEEPTTL, and otherwise removes it.
TEST_F(CommandsExpiry, CasSetsKeepsAndClearsTheTtl) {
  EXPECT_EQ(ask("RAM.CAS a 0 1 PX 1500"), ":1\r\n");
  EXPECT_EQ(ask("PTTL a"), ":1500\r\n");
  EXPECT_NE(ask("INFO keyspace").find("keys=1,expires=1"), std::string::npos);
  EXPECT_EQ(ask("RAM.CAS a 1 2 keepttl"), ":2\r\n");
  EXPECT_EQ(ask("PTTL a"), ":1500\r\n");
  EXPECT_EQ(ask("RAM.CAS a 2 3 EX 0"), "-ERR invalid expire time in 'ram.cas' command\r\n");
  EXPECT_EQ(ask("RAM.CAS a 2 3 EX 1 KEEPTTL"), "-ERR syntax error\r\n");
  EXPECT_EQ(ask("RAM.CAS a 2 3"), ":3\r\n");
  EXPECT_EQ(ask("TTL a"), ":-1\r\n");
}

TEST_F(CommandsExpiry, AnotherNameHasTheVerySameEnd) {
  ask("SET a 1 PXAT 1700000200500");
  for (int i = 0; i < 20; ++i) {
    clock_.pass(3ms);
    fake_node().pass(1ms);  // the clocks drift apart
    ask(i % 2 == 0 ? "RENAME a b" : "RENAME b a");
  }
  EXPECT_EQ(ask("COPY a c"), ":1\r\n");
  EXPECT_EQ(ask("PEXPIRETIME a\r\nPEXPIRETIME c"), ":1700000200500\r\n:1700000200500\r\n");
  ask("SET far 1 PXAT 9223372036854775807");
  EXPECT_EQ(ask("RENAME far near\r\nPEXPIRETIME near"), "+OK\r\n:9223372036854775807\r\n");
}

TEST_F(CommandsExpiry, ACommandSeesTheOnesBeforeIt) {
  EXPECT_EQ(ask("SET a 1 EX 100\r\nTTL a\r\nPERSIST a\r\nTTL a\r\nEXPIRE a 0\r\nEXISTS a"),
            "+OK\r\n:100\r\n:1\r\n:-1\r\n:1\r\n:0\r\n");
}

TEST_F(CommandsExpiry, AnExpiredKeyIsVisibleUntilItIsRemoved) {
  ask("SET a 1 PX 10");
  clock_.pass(20ms);
  fake_node().pass(20ms);
  EXPECT_EQ(ask("GET a"), "$1\r\n1\r\n");
  EXPECT_EQ(ask("PTTL a"), ":1\r\n");
  EXPECT_EQ(ask("DBSIZE"), ":1\r\n");
}

TEST_F(CommandsExpiry, SetNxGetSetsTheTtlOnlyIfItWrites) {
  EXPECT_EQ(ask("SET a new PX 500 NX GET"), "$-1\r\n");
  EXPECT_EQ(ask("SET a newer PX 900 NX GET"), "$3\r\nnew\r\n");
  EXPECT_EQ(ask("PTTL a"), ":500\r\n");
  EXPECT_EQ(ask("SET b new NX GET PX " + std::to_string(INT64_MAX)),
            "-ERR invalid expire time in 'set' command\r\n");
}

}  // namespace
}  // namespace ram::resp
