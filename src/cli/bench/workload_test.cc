#include "cli/bench/workload.h"

#include <gtest/gtest.h>

#include <numeric>

namespace ram::cli {
namespace {

TEST(Workload, HasAllItsShares) {
  for (const Workload& workload : workloads()) {
    EXPECT_EQ(std::accumulate(workload.percent.begin(), workload.percent.end(), 0), 100)
        << workload.name;
  }
}

TEST(Workload, AsksInItsProportions) {
  Random random(1);
  const Workload workload = *find_workload("ycsb-b");
  int updates = 0;
  for (int i = 0; i < 10'000; ++i) {
    const Act act = workload.next(random);
    ASSERT_TRUE(workload.has(act));
    updates += act == Act::kUpdate ? 1 : 0;
  }
  EXPECT_NEAR(updates, 500, 100);
}

TEST(Workload, IsNamedWhereThereIsNone) {
  EXPECT_NE(find_workload("a").status().message().find("ycsb-a"), std::string::npos);
}

TEST(Request, HasTheRecordsKey) {
  const Request request({"SET", "x{key}:{key}", "{value}"}, "abc");
  std::string out = "before";
  request.write(1234567890, out);
  request.write(7, out);
  EXPECT_EQ(out,
            "before"
            "*3\r\n$3\r\nSET\r\n$34\r\nxbench:1234567890:bench:1234567890\r\n$3\r\nabc\r\n"
            "*3\r\n$3\r\nSET\r\n$34\r\nxbench:0000000007:bench:0000000007\r\n$3\r\nabc\r\n");
}

TEST(Request, HasTenDigitsOfTheRandomNumber) {
  const Request request({"ZADD", "{key}", "{random}"}, "");
  std::string out;
  request.write(7, out, 990'123'456'789);
  EXPECT_EQ(out, "*3\r\n$4\r\nZADD\r\n$16\r\nbench:0000000007\r\n$10\r\n0123456789\r\n");
}

TEST(Request, IsWrittenAsInRedisCli) {
  EXPECT_EQ(*words_of("  SET 'a b' \"\\x41\" {value}"),
            (std::vector<std::string>{"SET", "a b", "A", "{value}"}));
  EXPECT_FALSE(words_of("").ok());
  EXPECT_FALSE(words_of("GET 'a").ok());
}

}  // namespace
}  // namespace ram::cli
