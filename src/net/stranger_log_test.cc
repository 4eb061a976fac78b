#include "net/stranger_log.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "net/testing/test_support.h"

namespace ram::net {
namespace {

using namespace std::chrono_literals;

const Endpoint kBalancer = Endpoint::literal({"192.0.2.1", 1000}).front();
const Endpoint kOther = Endpoint::literal({"192.0.2.2", 1000}).front();

TEST(StrangerLog, TellsTheSameOnceAnHourWithHowOftenItWas) {
  TestLog log;
  StrangerLog strangers(log);
  Instant now;
  for (int second = 0; second < 3600; ++second, now += 1s) {
    strangers.closed(now, kBalancer.with_port(static_cast<uint16_t>(1000 + second)), "it says GET");
  }
  ASSERT_EQ(log.lines.size(), 1U) << log.all();
  EXPECT_EQ(log.lines[0], "connection from 192.0.2.1:1000 closed: it says GET");
  strangers.closed(now, kOther, "it says GET");
  EXPECT_EQ(log.lines.size(), 2U);
  strangers.closed(now, kBalancer, "it says GET");
  ASSERT_EQ(log.lines.size(), 3U);
  EXPECT_EQ(log.lines[2],
            "connection from 192.0.2.1:1000 closed: it says GET (as were 3599 since this was last "
            "logged)");
}

TEST(StrangerLog, TellsAboutOneAMinuteWhenAllAreDifferent) {
  TestLog log;
  StrangerLog strangers(log);
  Instant now;
  constexpr int kMinutes = 600;
  for (int i = 0; i < kMinutes * 20; ++i, now += 3s) {
    strangers.closed(now, kBalancer, "it says " + std::to_string(i));
  }
  EXPECT_LE(log.lines.size(), StrangerLog::kAtOnce + kMinutes);
  EXPECT_GE(log.lines.size(), StrangerLog::kAtOnce + kMinutes - 1);
  EXPECT_NE(log.lines.back().find("(and 19 others before it, not shown)"), std::string::npos)
      << log.lines.back();
}

}  // namespace
}  // namespace ram::net
