// SLOWLOG, and how commands get there.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

using testing::HasSubstr;
using testing::Not;

class SlowLogTest : public FrontTest {
 protected:
  // `line` is answered after this time.
  void take(std::string_view line, std::chrono::milliseconds time) {
    if (clients_.empty()) connect();
    clients_.front()->type(std::string(line) + "\r\n");
    front_->turn();
    clock_.pass(time);
    settle();
    clients_.front()->replies();
  }
};

TEST_F(SlowLogTest, HasWhatTookLongWithoutValues) {
  take("SET quick 1", std::chrono::milliseconds(9));
  take("SET slow secret EX 10", std::chrono::milliseconds(10));
  take("SETRANGE " + std::string(50, 'k') + " 0 secret", std::chrono::milliseconds(12));
  EXPECT_EQ(ask("SLOWLOG LEN"), ":2\r\n");
  const std::string all = ask("SLOWLOG GET");
  EXPECT_THAT(all, Not(HasSubstr("secret")));
  EXPECT_THAT(
      all, HasSubstr("*2\r\n*6\r\n:1\r\n:1700000000\r\n:12000\r\n*3\r\n$8\r\nsetrange\r\n$60\r\n" +
                     std::string(42, 'k') + "... (8 more bytes)"));
  EXPECT_THAT(all,
              HasSubstr("*6\r\n:0\r\n:1700000000\r\n:10000\r\n*3\r\n$3\r\nset\r\n$4\r\nslow\r\n"
                        "$22\r\n... (3 more arguments)\r\n$14\r\n127.0.0.1:1001\r\n$0\r\n"));
  EXPECT_EQ(ask("SLOWLOG RESET\r\nSLOWLOG GET -1"), "+OK\r\n*0\r\n");
}

TEST_F(SlowLogTest, KeepsWhatItIsTold) {
  EXPECT_EQ(ask("CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 2"), "+OK\r\n");
  ask("SET a 1\r\nSET a 2\r\nSET b 1");
  EXPECT_EQ(ask("SLOWLOG LEN"), ":1\r\n");  // for all that waited together
  for (int i = 0; i < 3; ++i) ask("SET a 1");
  EXPECT_EQ(ask("SLOWLOG LEN"), ":2\r\n");
  EXPECT_EQ(ask("CONFIG GET slowlog-max-len"), "*2\r\n$15\r\nslowlog-max-len\r\n$1\r\n2\r\n");
  EXPECT_EQ(ask("CONFIG SET slowlog-log-slower-than -1\r\nSLOWLOG RESET"), "+OK\r\n+OK\r\n");
  take("SET a 1", std::chrono::hours(1));
  EXPECT_EQ(ask("SLOWLOG LEN"), ":0\r\n");
  EXPECT_THAT(ask("CONFIG SET slowlog-max-len -1"),
              HasSubstr("argument must be between 0 and 9223372036854775807 inclusive"));
  EXPECT_THAT(ask("CONFIG SET slowlog-max-len x"),
              HasSubstr("argument couldn't be parsed into an integer"));
}

// Everything in a transaction is counted as a command of its own, too.
TEST_F(SlowLogTest, StatisticsKnowWhatRanInTransactions) {
  ask("MULTI\r\nSET a 1\r\nGET a\r\nGET a\r\nINCR a x\r\nDISCARD\r\nMULTI\r\nGET a\r\nGET "
      "b\r\nEXEC");
  const std::string histogram = ask("LATENCY HISTOGRAM get set nosuch");
  EXPECT_THAT(histogram, testing::StartsWith("*2\r\n$3\r\nget\r\n*4\r\n$5\r\ncalls\r\n:2\r\n"));
  EXPECT_THAT(ask("INFO stats"), HasSubstr("keyspace_hits:0\r\nkeyspace_misses:2\r\n"));
}

TEST_F(SlowLogTest, ErrorsAreCountedByTheirFirstWord) {
  ask("GET\r\nNOSUCH\r\nSETRANGE a -1 x\r\nHELLO 9\r\nGET a");
  EXPECT_THAT(ask("INFO errorstats"),
              HasSubstr("# Errorstats\r\nerrorstat_ERR:count=3\r\nerrorstat_NOPROTO:count=1\r\n"));
  EXPECT_THAT(ask("INFO stats"), HasSubstr("total_error_replies:4\r\n"));
}

}  // namespace
}  // namespace ram::resp
