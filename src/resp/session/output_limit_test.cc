// client-output-buffer-limit.
#include "resp/session/output_limit.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "resp/testing/test_listeners.h"

namespace ram::resp {
namespace {

class OutputLimitTest : public ListenersTest {
 protected:
  std::string set(const std::string& limits) {
    return say(two, "CONFIG SET client-output-buffer-limit \"" + limits + "\"");
  }
  void publish(size_t bytes) { say(two, "PUBLISH a " + std::string(bytes, 'x')); }
  void sweep_after(int seconds) {
    clock_.pass(std::chrono::seconds(seconds));
    front_->sweep();
  }
};

TEST_F(OutputLimitTest, ConfigSetChangesTheNamedClassesOrNone) {
  EXPECT_EQ(set("pubsub 256mb 1M 60"), "+OK");
  EXPECT_EQ(set(" NORMAL 1k 0 0  replica 1gb 2KB 3 "), "+OK");
  for (const char* const wrong :
       {"pubsub 1 0", "master 1 0 0", "pubsub -1 0 0", "pubsub 1x 0 0", "pubsub 1 0 1k",
        "normal 0 0 0 pubsub", "pubsub 99999999999gb 0 0"}) {
    EXPECT_TRUE(set(wrong).starts_with("-ERR CONFIG SET failed")) << wrong;
  }
  EXPECT_EQ(say(two, "CONFIG GET client-output-buffer-limit"),
            "*2 client-output-buffer-limit normal 1000 0 0 slave 1073741824 2048 3 pubsub "
            "268435456 1000000 60");
}

TEST_F(OutputLimitTest, ASoftLimitClosesOnlyAfterItsTime) {
  set("pubsub 0 1000 5");
  say(one, "SUBSCRIBE a");
  one.wire.reads = false;
  publish(2'000);
  sweep_after(4);
  one.wire.unsent = 0;
  sweep_after(1);
  publish(2'000);
  sweep_after(4);
  EXPECT_FALSE(one.wire.closed);
  sweep_after(2);
  EXPECT_TRUE(one.wire.closed);
  EXPECT_TRUE(log_.lines.back().ends_with("raise client-output-buffer-limit for the class pubsub"));
}

TEST_F(OutputLimitTest, AResp3SubscriberIsToldWhy) {
  set("pubsub 1000 0 0");
  say(one, "HELLO 3");
  say(one, "SUBSCRIBE a");
  one.wire.reads = false;
  publish(2'000);
  publish(1);
  EXPECT_TRUE(heard(one).ends_with("raise client-output-buffer-limit for the class pubsub"));
  EXPECT_TRUE(one.wire.finished);
  EXPECT_FALSE(one.wire.closed) << "which would throw the reason away";
}

TEST_F(OutputLimitTest, TheNormalClassCoversReplies) {
  set("normal 1000 0 0");
  one.wire.reads = false;
  say(one, "ECHO " + std::string(600, 'x'));
  EXPECT_FALSE(one.wire.closed);
  say(one, "ECHO " + std::string(600, 'x'));
  EXPECT_TRUE(one.wire.closed);
  sweep_after(1);
  EXPECT_TRUE(log_.lines.back().starts_with("closed clients=1 that did not read their replies"));
}

}  // namespace
}  // namespace ram::resp
