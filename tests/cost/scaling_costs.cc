// What a command costs among few scripts, users, clients or patterns, and among ten times as many,
// in instructions. test_scaling.py compares the two.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "access/users.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/test_support.h"
#include "script/program.h"
#include "tests/cost/counting.h"
#include "value/tables/memory_tables.h"

namespace ram::resp {
namespace {

constexpr uint64_t kFew = 900;
constexpr uint64_t kCounted = 16;

class ScalingCosts : public FrontTest {
 protected:
  // Writes `rows` loaded scripts and as many users, without their commands.
  static void fill(uint64_t rows) {
    Batch batch;
    for (uint64_t i = 0; i < rows; ++i) {
      const std::string source = "return -" + std::to_string(i);
      batch.put(value::kScriptsTable, script::sha1_of(source), source);
      batch.put(access::kUsersTable, "old" + std::to_string(i), "session off");
    }
    ASSERT_TRUE(fake_node().cluster().commit(std::move(batch)).ok());
  }

  // Counts the work of all threads, but not this one's wait for the others.
  void expect_reply(const std::string& sent, std::string_view begins) {
    client_.type(sent);
    for (front_->turn(); client_.wire.received.empty(); front_->turn()) {
      cost::uncounted([&] {
        while (wakes_.exchange(0) == 0) std::this_thread::yield();
      });
    }
    const std::string reply = client_.replies();
    EXPECT_TRUE(reply.starts_with(begins)) << reply;
  }

 private:
  TestClient& client_ = connect();
};

TEST_F(ScalingCosts, OfScriptsAndUsers) {
  fake_node().lease = true;
  fake_node().serve();
  for (const uint64_t times : {1U, 10U}) {
    fill(times * kFew);
    const auto count = [times](const std::string& path, auto run) {
      cost::count((path + " " + std::to_string(times) + "x").c_str(), kCounted, 1, run);
    };
    count("SCRIPT LOAD", [&](uint64_t i) {
      expect_reply(request({"SCRIPT", "LOAD", "return " + std::to_string(i)}), "$40");
    });
    count("EVAL after NOSCRIPT", [&](uint64_t i) {
      const std::string source = "return " + std::to_string(i);
      expect_reply(request({"EVALSHA", script::sha1_of(source), "0"}), "-NOSCRIPT");
      expect_reply(request({"EVAL", source, "0"}), ":");
    });
    count("ACL SETUSER", [&](uint64_t i) {
      expect_reply(request({"ACL", "SETUSER", "new" + std::to_string(i), "on"}), "+OK");
    });
  }
}

TEST_F(ScalingCosts, OfClientsAndPatterns) {
  fake_node().lease = true;
  fake_node().serve();
  std::vector<Subscription> patterns;
  for (const uint64_t times : {1U, 10U}) {
    while (patterns.size() < times * kFew) {
      connect();
      const std::string pattern = "user:" + std::to_string(patterns.size()) + ":*";
      patterns.push_back(*node_->subscribe(
          pattern, [](auto&&) {}, ChannelKind::kPattern));
    }
    const auto count = [&](const std::string& command, std::string_view begins) {
      cost::count((command + " " + std::to_string(times) + "x").c_str(), kCounted, 1,
                  [&](uint64_t) { expect_reply(command + "\r\n", begins); });
    };
    count("INFO clients", "$");
    count("CLIENT KILL ID 99999", ":0");
    count("PUBSUB NUMPAT", ":" + std::to_string(patterns.size()));
  }
}

}  // namespace
}  // namespace ram::resp
