// What a pipelined command on a collection costs in the Redis server, from its bytes to its reply,
// in instructions. The node is the test double, and its work on writes is not counted.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "resp/testing/test_support.h"
#include "tests/cost/counting.h"
#include "tests/cost/front_costs.h"

namespace ram::resp {
namespace {

class CollectionReplyCosts : public FrontCosts {
 protected:
  // Of 16 bytes.
  static std::string name_of(uint64_t number) {
    return std::to_string(1'000'000'000'000'000 + number);
  }

  // Makes the hash "h<size>" and the sorted set "z<size>".
  void fill(uint64_t size) {
    std::vector<std::string> hash{"HSET", "h" + std::to_string(size)};
    std::vector<std::string> set{"ZADD", "z" + std::to_string(size)};
    for (uint64_t i = 0; i < size; ++i) {
      hash.insert(hash.end(), {name_of(i), name_of(i)});
      set.insert(set.end(), {std::to_string(1'000'003 * i), name_of(i)});
    }
    const std::string added = ":" + std::to_string(size) + "\r\n";
    EXPECT_EQ(ask(connect(), request(hash) + request(set)), added + added);
  }

  void count(const std::string& path, const std::vector<std::string>& words) {
    constexpr uint64_t kRequests = 16;
    std::string sent;
    for (uint64_t i = 0; i < kRequests; ++i) sent += request(words);
    TestClient& client = connect();
    (void)ask(client, sent);
    const std::string expected = ask(client, sent);
    ASSERT_FALSE(expected.starts_with('-')) << expected;
    cost::count(("connection: " + path).c_str(), 8, kRequests,
                [&](uint64_t) { exchange(client, sent, expected); });
  }
};

TEST_F(CollectionReplyCosts, OfTheCommonCommands) {
  fake_node().lease = true;
  for (const uint64_t size : {10U, 100U, 4'000U}) fill(size);
  count("HGET, 10 elements", {"HGET", "h10", name_of(5)});
  count("HGET, large", {"HGET", "h4000", name_of(5)});
  count("HGETALL, 10 elements", {"HGETALL", "h10"});
  count("HGETALL, 100 elements", {"HGETALL", "h100"});
  count("ZSCORE, large", {"ZSCORE", "z4000", name_of(5)});
  count("ZRANGE, 10 elements", {"ZRANGE", "z10", "0", "-1"});
  count("ZRANGE WITHSCORES, 10 elements", {"ZRANGE", "z10", "0", "-1", "WITHSCORES"});
  count("ZRANGE WITHSCORES, 100 of many", {"ZRANGE", "z4000", "500", "599", "WITHSCORES"});
  count("HSET", {"HSET", "h10", name_of(5), name_of(5)});
  count("ZADD", {"ZADD", "z10", "1234567", name_of(5)});
}

}  // namespace
}  // namespace ram::resp
