// WATCH of keys that do not exist.
#include "resp/push/absent_keys.h"

#include <gtest/gtest.h>

#include <string>

#include "resp/testing/test_listeners.h"

namespace ram::resp {
namespace {

class AbsentKeysTest : public ListenersTest {
 protected:
  // So many that churn() is certain to move some of their stamps.
  void watch_many() {
    std::string line = "WATCH";
    for (int i = 0; i < 300; ++i) line += " absent" + std::to_string(i);
    ASSERT_EQ(say(one, line), "+OK");
  }
  static std::string churn() {
    std::string set = "MSET";
    std::string erase = "DEL";
    for (int i = 0; i < 300; ++i) {
      set += " other" + std::to_string(i) + " v";
      erase += " other" + std::to_string(i);
    }
    return set + "\r\n" + erase + "\r\n";
  }
  // `before` enters the log after EXEC has started, and before what EXEC commits.
  std::string exec_behind(const std::string& before, const std::string& command) {
    say(one, "MULTI");
    say(one, command);
    two.type(before);
    one.type("EXEC\r\n");
    settle();
    return heard(one);
  }
};

TEST_F(AbsentKeysTest, OtherKeysDoNotAbortExec) {
  watch_many();
  ask(two, churn());
  front_->sweep();
  say(two, "FLUSHALL");
  EXPECT_EQ(exec_behind("", "SET absent0 mine"), "*1 +OK");
}

TEST_F(AbsentKeysTest, InFlightWritesToOtherKeysDoNotAbortExec) {
  watch_many();
  EXPECT_EQ(exec_behind(churn(), "INCR count"), "*1 :1");
  EXPECT_EQ(say(one, "GET count"), "1");
}

TEST_F(AbsentKeysTest, AKeyThatCameAndWentAbortsExec) {
  watch_many();
  EXPECT_EQ(exec_behind("SET absent7 v\r\nDEL absent7\r\n", "SET a 1"), "*-1");
  watch_many();
  say(two, "SET absent7 v");
  say(two, "FLUSHDB");
  EXPECT_EQ(exec_behind("", "GET a"), "*-1");
  watch_many();
  EXPECT_EQ(exec_behind("", "SET a 1"), "*1 +OK") << "those writes were before this WATCH";
}

TEST_F(AbsentKeysTest, AKeyThatOneTransactionCreatesAndRemovesAbortsExec) {
  for (const std::string both :
       {"SADD k 1\r\nSREM k 1", "SET k 1\r\nDEL k", "SET k 1\r\nFLUSHDB",
        "SET k 1\r\nFLUSHDB\r\nGET k", "SET k 1\r\nDEL k\r\nFLUSHALL\r\nDEL k",
        "RPUSH k 1\r\nRPOPLPUSH k l", "INCRBYFLOAT k 1\r\nRENAME k m"}) {
    say(one, "WATCH k");
    say(two, "MULTI\r\n" + both + "\r\nEXEC");
    EXPECT_EQ(exec_behind("", "PING"), "*-1") << both;
  }
  say(one, "WATCH k");
  EXPECT_EQ(exec_behind("MULTI\r\nSET k 1\r\nDEL k\r\nEXEC\r\n", "SET a 1"), "*-1");
}

TEST_F(AbsentKeysTest, AWriteThatCreatesNothingDoesNotAbortExec) {
  for (const std::string write : {"DEL k",
                                  "GETDEL k",
                                  "EXPIRE k 0",
                                  "PERSIST k",
                                  "SET k 1 XX",
                                  "SETRANGE k 0 \"\"",
                                  "SREM k 1",
                                  "SPOP k",
                                  "SMOVE s k 1",
                                  "HDEL k f",
                                  "LPOP k",
                                  "LPUSHX k 1",
                                  "LTRIM k 1 0",
                                  "LREM k 0 1",
                                  "RPOPLPUSH l k",
                                  "ZADD k XX 1 a",
                                  "ZPOPMIN k",
                                  "ZREMRANGEBYRANK k 0 -1",
                                  "XADD k NOMKSTREAM * f v",
                                  "XTRIM k MAXLEN 0",
                                  "SUNIONSTORE k s",
                                  "ZUNIONSTORE k 1 s",
                                  "SORT s STORE k",
                                  "BITOP OR k s"}) {
    say(one, "WATCH k");
    say(two, write);
    say(two, "MULTI\r\n" + write + "\r\nEXEC");
    EXPECT_EQ(exec_behind("", "SET a 1"), "*1 +OK") << write;
  }
}

TEST_F(AbsentKeysTest, AGapInTheHistoryLeavesOnlyTheStamps) {
  watch_many();
  two.type("SET absent7 v\r\nDEL absent7\r\n");
  front_->turn();
  fake_node().run_writes();
  fake_node().miss_changes();
  EXPECT_EQ(exec_behind("", "SET a 1"), "*-1");
}

}  // namespace
}  // namespace ram::resp
