#include "resp/stats/command_stats.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "base/random.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::nanoseconds;

TEST(Latencies, AreCountedExactlyUpToEachPowerOfTwo) {
  Latencies latencies;
  for (size_t power = 0; power <= Latencies::kPowersMax; ++power) {
    const microseconds limit(int64_t{1} << power);
    latencies.add(limit, 1);
    EXPECT_EQ(latencies.within(power), 2 * power + 1) << power;
    latencies.add(limit + nanoseconds(1), 1);
    EXPECT_EQ(latencies.within(power), 2 * power + 1) << power;
  }
  latencies.add(std::chrono::hours(1), 1);
  latencies.add(nanoseconds(0), 1);
  EXPECT_EQ(latencies.count(), 2 * (Latencies::kPowersMax + 1) + 2);
  EXPECT_EQ(latencies.within(0), 2U);
}

TEST(Latencies, QuantilesAreTooLongByAQuarterAtMost) {
  Random random(7);
  std::vector<int64_t> times;
  Latencies latencies;
  for (int i = 0; i < 10'000; ++i) {
    times.push_back(static_cast<int64_t>((1000ULL << random.below(20)) + random.below(1000)));
    latencies.add(nanoseconds(times.back()), 1);
  }
  std::ranges::sort(times);
  for (const double share : {0.001, 0.5, 0.9, 0.99, 0.999, 1.0}) {
    const int64_t exact = times[static_cast<size_t>(share * 10'000) - 1];
    const int64_t told = latencies.quantile(share).count();
    EXPECT_GE(told, exact) << share;
    EXPECT_LE(told, exact + exact / 4 + 1) << share;
  }
  EXPECT_EQ(Latencies().quantile(0.5), Duration());
}

class CommandStatsOfAFront : public FrontTest {
 protected:
  // The line of INFO with this prefix; empty if there is none.
  std::string line(const std::string& section, const std::string& begin) {
    const std::string info = ask("INFO " + section);
    const size_t at = info.find("\n" + begin + ":");
    return at == std::string::npos ? "" : info.substr(at + 1, info.find('\r', at) - at - 1);
  }
};

TEST_F(CommandStatsOfAFront, CountWhatRanWhatFailedAndWhatWasRejected) {
  ask("SET a 1\r\nGET a\r\nGET a\r\nGET a\r\nINCR b\r\nSET a b c\r\nGET\r\nPING\r\nNOSUCH");
  EXPECT_EQ(line("commandstats", "cmdstat_get"),
            "cmdstat_get:calls=3,usec=0,usec_per_call=0.00,rejected_calls=1,failed_calls=0");
  EXPECT_EQ(line("commandstats", "cmdstat_set"),
            "cmdstat_set:calls=2,usec=0,usec_per_call=0.00,rejected_calls=0,failed_calls=1");
  EXPECT_EQ(line("commandstats", "cmdstat_ping"),
            "cmdstat_ping:calls=1,usec=0,usec_per_call=0.00,rejected_calls=0,failed_calls=0");
  EXPECT_EQ(line("commandstats", "cmdstat_mget"), "");
  ask("CONFIG GET save");
  EXPECT_EQ(line("all", "cmdstat_config|get"),
            "cmdstat_config|get:calls=1,usec=0,usec_per_call=0.00,rejected_calls=0,failed_calls=0");
  EXPECT_EQ(ask("INFO").find("cmdstat_"), std::string::npos);
  EXPECT_EQ(ask("INFO default").find("latency_"), std::string::npos);
}

TEST_F(CommandStatsOfAFront, TimeTheWholeWayToTheReply) {
  TestClient& client = connect();
  client.type("SET a 1\r\n");
  front_->turn();
  clock_.pass(milliseconds(3));
  settle();
  EXPECT_EQ(line("commandstats", "cmdstat_set"),
            "cmdstat_set:calls=1,usec=3000,usec_per_call=3000.00,rejected_calls=0,failed_calls=0");
  // The bucket's end.
  EXPECT_EQ(line("latencystats", "latency_percentiles_usec_set"),
            "latency_percentiles_usec_set:p50=3072.000,p99=3072.000,p99.9=3072.000");
}

class BlockedCommandStats : public CommandStatsOfAFront {
 protected:
  // The node answers `commands` after a second.
  void take_a_second(const std::string& commands) {
    client_.type(commands + "\r\n");
    front_->turn();
    pass(std::chrono::seconds(1));
    settle();
  }
  std::string figures(const std::string& command) {
    const std::string all = line("commandstats", "cmdstat_" + command);
    const size_t begin = all.find(':') + 1;
    return all.substr(begin, all.find(",usec_per_call") - begin);
  }

  TestClient& other_ = connect();  // line() asks through the first client
  TestClient& client_ = connect();
};

TEST_F(BlockedCommandStats, LeaveOutAWaitThatTimesOut) {
  ask("XGROUP CREATE s g $ MKSTREAM");
  for (const std::string command :
       {"blpop q 1", "blmove q r left left 1", "bzpopmin z 1", "blmpop 1 1 q left",
        "xread block 1000 streams s $", "wait 5 1000"}) {
    take_a_second(command);
    EXPECT_EQ(figures(command.substr(0, command.find(' '))), "calls=1,usec=0") << command;
  }
}

TEST_F(BlockedCommandStats, LeaveOutAWaitThatIsServedAlsoForTheRequestsBehindIt) {
  ask(client_, "RAM.CHANGES a BLOCK 0\r\nGET a\r\nINCR b\r\nPING\r\n");
  pass(std::chrono::seconds(1));
  ask("SET a 1");
  for (const char* command : {"ram.changes", "get", "incr", "ping"}) {
    EXPECT_EQ(figures(command), "calls=1,usec=0") << command;
  }
  EXPECT_EQ(ask("SLOWLOG LEN"), ":0\r\n");
}

TEST_F(BlockedCommandStats, IncludeTheCommitOfAPopThatNeedNotWait) {
  ask("RPUSH q a b c");
  take_a_second("BLPOP q 0");
  EXPECT_EQ(figures("blpop"), "calls=1,usec=1000000");
  take_a_second("BRPOP q 0\r\nBRPOP q 0");
  EXPECT_EQ(figures("brpop"), "calls=2,usec=2000000");
}

TEST_F(CommandStatsOfAFront, AreRememberedSecondBySecond) {
  const auto second = [this](const std::string& commands) {
    if (!commands.empty()) ask(commands);
    clock_.pass(std::chrono::seconds(1));
    front_->sweep();
    settle();
    return server_->rate_history().samples().back();
  };
  EXPECT_EQ(second("GET a\r\nGET a\r\nGET").calls_per_second, 2);
  EXPECT_EQ(second("").calls_per_second, 0);
  front_->reset_stats();
  const RateSample sample = second("GET a\r\nSET a b c");
  EXPECT_EQ(sample.calls_per_second, 2);
  EXPECT_EQ(sample.failed_per_second, 1);
  EXPECT_GT(sample.p50, Duration());
  for (size_t i = 0; i < RateHistory::kSamples; ++i) second("");
  const std::vector<RateSample> samples = server_->rate_history().samples();
  EXPECT_EQ(samples.size(), RateHistory::kSamples);
  EXPECT_TRUE(std::ranges::is_sorted(samples, {}, &RateSample::at));
}

TEST_F(CommandStatsOfAFront, BeginAnew) {
  ask("SET a 1\r\nGET a");
  front_->reset_stats();
  EXPECT_EQ(line("commandstats", "cmdstat_get"), "");
  front_->sweep();
  EXPECT_NE(ask("INFO stats").find("\r\ninstantaneous_ops_per_sec:0\r\n"), std::string::npos);
  ask("GET a");
  EXPECT_NE(line("commandstats", "cmdstat_get"), "");
}

}  // namespace
}  // namespace ram::resp
