// What a request costs in the Redis server, from its bytes to its reply, in instructions. The
// node is the test double, and its work on writes is not counted: costs.cc has that.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "resp/testing/test_support.h"
#include "tests/cost/counting.h"
#include "tests/cost/front_costs.h"

namespace ram::resp {
namespace {

class ConnectionCosts : public FrontCosts {
 protected:
  // Counts `requests` in a row, sent as one pipeline, of which each is answered with `reply`.
  void count(const char* path, uint64_t requests, const std::string& request,
             const std::string& reply) {
    std::string sent;
    std::string expected;
    for (uint64_t i = 0; i < requests; ++i) {
      sent += request;
      expected += reply;
    }
    TestClient& client = connect();
    cost::count(path, 512 / requests, requests,
                [&](uint64_t) { exchange(client, sent, expected); });
  }
};

TEST_F(ConnectionCosts, OfTheCommonRequests) {
  fake_node().lease = true;
  const std::string key(16, 'k');
  const std::string value(100, 'v');
  const std::string set = request({"SET", key, value});
  const std::string get = request({"GET", key});
  const std::string found = "$100\r\n" + value + "\r\n";
  count("connection: SET", 1, set, "+OK\r\n");
  count("connection: SET, 64 pipelined", 64, set, "+OK\r\n");
  count("connection: GET", 1, get, found);
  count("connection: GET, 64 pipelined", 64, get, found);
  count("connection: MULTI SET GET EXEC", 1, request({"MULTI"}) + set + get + request({"EXEC"}),
        "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n" + found);
  const std::string script = "return redis.call('SET', KEYS[1], redis.call('GET', KEYS[1]))";
  count("connection: EVAL of GET and SET", 1, request({"EVAL", script, "1", key}), "+OK\r\n");
  count("connection: EVAL of GET and SET, 16 pipelined", 16, request({"EVAL", script, "1", key}),
        "+OK\r\n");
  const std::string bucket =
      "local tokens = tonumber(redis.call('GET', KEYS[1]) or ARGV[1]) "
      "redis.call('SET', KEYS[1], tokens - 1) return 1";
  count("connection: EVAL of a counter, 16 pipelined", 16,
        request({"EVAL", bucket, "1", "bucket", "1000000000"}), ":1\r\n");
  std::string increments;
  std::string ones;
  for (int i = 0; i < 16; ++i) {
    increments +=
        request({"EVAL", "redis.call('INCR', KEYS[1]) return 1", "1", key + std::to_string(i)});
    ones += ":1\r\n";
  }
  TestClient& client = connect();
  cost::count("connection: EVAL of INCR, 16 keys pipelined", 32, 16,
              [&](uint64_t) { exchange(client, increments, ones); });
}

}  // namespace
}  // namespace ram::resp
