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

TEST_F(AbsentKeysTest, OtherKeysOnTheWayToTheLogDoNotAbortExec) {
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
