// Client libraries repeat a whole pipeline after CLUSTERDOWN or LOADING. So a burst that gets one
// of those must apply no write, on any route.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {
namespace pipeline_outages_test {

class Outages : public FrontTest {
 protected:
  Outages() { recover(); }

  TestClient& library(const std::string& name = "redis-py") {
    TestClient& client = connect();
    if (!name.empty()) ask(client, request({"CLIENT", "SETINFO", "LIB-NAME", name}));
    return client;
  }
  // Only a read of the key `down` fails. So it stands for an outage that ends right after it.
  void fail_reads(const Status& failure = Status::unavailable("no leader")) {
    fake_node().pending_key = "down";
    fake_node().fence_status = [failure] { return failure; };
  }
  // The next commits get these results, and all later ones succeed.
  void fail_writes(const std::vector<Status>& results) {
    fake_node().write_status = [results, next = size_t{0}]() mutable {
      return next < results.size() ? results[next++] : Status();
    };
  }
  void recover() {
    fake_node().lease = true;
    fake_node().pending_key.reset();
    fake_node().fence_status = fake_node().write_status = nullptr;
  }
  // The first word of each line of the replies to `requests`.
  std::string codes(TestClient& client, std::string_view requests) {
    client.type(requests);
    // Scripts run on threads of their own.
    using Time = std::chrono::steady_clock;  // tidy: clock: only ends a test that has failed
    const Time::time_point deadline = Time::now() + std::chrono::seconds(60);
    for (settle(); !client.connection.pipeline().empty() && Time::now() < deadline; settle()) {
      std::this_thread::yield();
    }
    const std::string replies = client.replies();
    std::string all;
    for (size_t at = 0; at < replies.size(); at = replies.find('\n', at) + 1) {
      all.append(all.empty() ? "" : " ").append(replies, at, replies.find_first_of(" \r", at) - at);
    }
    return all;
  }
  uint64_t revision() const { return node_->moment().revision(); }

  const Status down_ = Status::unavailable("no leader");
  const std::string script_ = request({"EVAL", "return redis.call('INCR', 'n')", "0"});
  const std::string block_ = request({"MULTI"}) + request({"INCR", "n"}) + request({"EXEC"});
  // A write on each route.
  const std::vector<std::string> writes_ = {
      request({"INCR", "n"}),
      block_,
      request({"INCRBYFLOAT", "n", "1"}),
      request({"MULTI"}) + script_ + request({"EXEC"}),
      script_,
      request({"BLMOVE", "jobs", "jobs", "LEFT", "RIGHT", "0"}),
      request({"ACL", "SETUSER", "bob", "on"}),
  };
};

bool has(std::string_view codes, std::string_view code) {
  return codes.find(code) != std::string_view::npos;
}

TEST_F(Outages, AFailureBehindAnAppliedWriteIsNoQuorum) {
  ask("RPUSH jobs a b");
  for (const Status& failure : {down_, Status::joining("no data")}) {
    for (const std::string& write : writes_) {
      TestClient& client = library();
      fake_node().fence_status = nullptr;
      client.type(write + "GET down\r\nGET down\r\n");
      fail_reads(failure);
      // Some routes take a barrier of their own.
      fake_node().fence_status = [&, before = revision(), is_plain = write == writes_[0]] {
        return is_plain || revision() > before ? failure : Status();
      };
      EXPECT_TRUE(codes(client, "").ends_with(" -NOQUORUM -NOQUORUM"))
          << "the client will repeat " << write;
      recover();
      ask("ACL DELUSER bob");
    }
  }
}

TEST_F(Outages, AfterClusterdownNoWriteOfTheBurstIsApplied) {
  ask("RPUSH jobs a b");
  const uint64_t before = revision();
  for (const std::string& write : writes_) {
    fail_reads();
    // The first write waits for the read of its key.
    const std::string got = codes(library(), "GET down\r\nDEL down\r\n" + write + "PING\r\n");
    EXPECT_TRUE(got.starts_with("-CLUSTERDOWN -CLUSTERDOWN ") && got.ends_with(" +PONG")) << got;
    EXPECT_EQ(revision(), before) << "the client will repeat " << write;
  }
}

TEST_F(Outages, AFailedWriteOnAnyRouteStopsItsBurst) {
  ask("RPUSH jobs a b");
  const uint64_t before = revision();
  for (const std::string& write : writes_) {
    fail_writes({down_});
    const std::string got = codes(library(), write + "PING\r\nINCR later\r\n");
    EXPECT_TRUE(got.ends_with("-CLUSTERDOWN +PONG -CLUSTERDOWN")) << got;
    EXPECT_EQ(revision(), before) << "the client will repeat a write behind " << write;
  }
}

TEST_F(Outages, TheRestGetsTheSameErrorAndTheNextBurstIsServed) {
  TestClient& client = library();
  fail_reads(Status::joining("no data"));
  EXPECT_EQ(ask(client, "GET down\r\nDEL down\r\nGET a\r\n"),
            "-LOADING no data\r\n-LOADING no data\r\n-LOADING no data\r\n");
  EXPECT_EQ(codes(client, "INCR n\r\n"), ":1");
}

TEST_F(Outages, AnErrorWaitsForTheWritesThatWereSentBehindIt) {
  struct Case {
    Status result;
    std::string write;
    std::string codes;
  };
  const Status in_doubt = Status::unknown_outcome("no answer");
  for (const Case& one : std::vector<Case>{
           {Status(), "INCR n\r\n", "-NOQUORUM :1"},
           {in_doubt, "INCR n\r\n", "-NOQUORUM -INDOUBT"},
           {down_, "INCR n\r\n", "-CLUSTERDOWN -CLUSTERDOWN"},
           {Status(), block_, "-NOQUORUM +OK +QUEUED *1 :2"},
           {in_doubt, block_, "-NOQUORUM +OK +QUEUED -INDOUBT"},
           {down_, block_, "-CLUSTERDOWN +OK +QUEUED -CLUSTERDOWN"},
       }) {
    TestClient& client = library();
    fail_writes({down_, one.result});
    client.type("INCR first\r\n" + one.write);
    front_->turn();
    ASSERT_EQ(fake_node().run_writes(1), 1U);
    front_->turn();
    EXPECT_EQ(client.replies(), "") << "the error does not wait for the write";
    EXPECT_EQ(codes(client, ""), one.codes);
  }
  const auto counted = front_->report().stats.errors;
  EXPECT_EQ(counted.at("NOQUORUM"), 4U);
  EXPECT_EQ(counted.at("CLUSTERDOWN"), 4U);
}

TEST_F(Outages, NothingStartsWhileAnErrorIsHeld) {
  TestClient& client = library();
  fail_reads();
  fail_writes({down_});
  client.type("GET down\r\nINCR n\r\n");
  front_->turn();
  fake_node().run_fences();
  front_->turn();
  client.type("INCR n\r\n");
  front_->turn();
  EXPECT_EQ(codes(client, ""), "-CLUSTERDOWN -CLUSTERDOWN -CLUSTERDOWN");
}

// Cluster clients look for another node only after that word.
TEST_F(Outages, ANodeThatIsCutOffSaysClusterdownToEveryPipeline) {
  ask("RPUSH jobs a b");
  std::vector<TestClient*> clients = {&library(), &library("")};
  fake_node().lease = false;
  fake_node().fence_status = fake_node().write_status = [this] { return down_; };
  for (TestClient* const client : clients) {
    for (const std::string& write : writes_) {
      const std::string twice = write + write;
      for (const std::string& requests : {write, twice + write, "GET a\r\n" + write,
                                          write + "GET a\r\n", "INCR a\r\n" + write + block_}) {
        const std::string got = codes(*client, requests);
        EXPECT_TRUE(has(got, "-CLUSTERDOWN") && !has(got, "-NOQUORUM")) << requests << got;
      }
    }
  }
}

TEST_F(Outages, ScriptsThatRunTogetherAreJudgedTogether) {
  const std::string fails = request({"EVAL_RO", "return redis.error_reply('CLUSTERDOWN x')", "0"});
  EXPECT_EQ(codes(library(), fails + script_ + fails), "-NOQUORUM :1 -NOQUORUM");
  EXPECT_EQ(codes(library(), script_ + fails), ":2 -NOQUORUM");
  EXPECT_EQ(codes(library(), fails + fails + "INCR n\r\n"),
            "-CLUSTERDOWN -CLUSTERDOWN -CLUSTERDOWN");
}

TEST_F(Outages, TryAgainForTheFirstWriteStopsTheBurstAndKeepsItsWord) {
  fail_writes({Status::overloaded("a queue is full")});
  EXPECT_EQ(codes(library("go-redis"), script_ + "INCR n\r\n"), "-TRYAGAIN -TRYAGAIN");
  fail_writes({Status(), Status::overloaded("a queue is full")});
  EXPECT_EQ(codes(library("go-redis"), "INCR n\r\n" + script_ + "INCR n\r\n"), ":1 -TRYAGAIN :2");
  fail_writes({Status::overloaded("a queue is full")});
  EXPECT_EQ(codes(library(""), script_ + "INCR n\r\n"), "-TRYAGAIN :3") << "only go-redis repeats";
}

TEST_F(Outages, ALibraryWhoseCallersShareAConnectionLosesOnlyTheFailedCommand) {
  fail_reads();
  for (const char* const name :
       {"ioredis", "ioredis(bullmq)", "node-redis", "Lettuce", "SE.Redis"}) {
    TestClient& client = library(name);
    EXPECT_EQ(codes(client, "GET down\r\nSET down 1\r\n"), "-CLUSTERDOWN +OK") << "it sees more";
    EXPECT_EQ(codes(client, "SET a 1\r\nGET down\r\n"), "+OK -CLUSTERDOWN") << "it sees more";
  }
}

TEST_F(Outages, ABulkLoaderGoesOnWhenTheQuorumReturns) {
  fail_reads();
  const std::string large = request({"SET", "down", std::string(20'000, 'v')});
  const std::string load = "GET down\r\n" + large + large;
  EXPECT_EQ(codes(library(""), load), "-NOQUORUM +OK +OK") << "the load has failed";
  EXPECT_EQ(codes(library(), load), "-CLUSTERDOWN -CLUSTERDOWN -CLUSTERDOWN");

  // Its source is slow, and never pauses between two requests.
  TestClient& slow = library("");
  EXPECT_EQ(codes(slow, "GET down\r\nDEL down\r\nINCR"), "-CLUSTERDOWN -CLUSTERDOWN");
  fail_writes({down_});
  EXPECT_EQ(codes(slow, " n\r\nINCR n\r\nINCR"), "-CLUSTERDOWN -CLUSTERDOWN");
  EXPECT_EQ(codes(slow, " n\r\nINCR n\r\nINCR"), "-CLUSTERDOWN :1") << "the load has failed";
}

TEST_F(Outages, AClientThatSeesNoErrorsLosesNoWrite) {
  fail_reads();
  ask(library(), "CLIENT REPLY OFF\r\nGET down\r\nINCR down\r\n");
  EXPECT_EQ(codes(library(), "CLIENT REPLY SKIP\r\nGET down\r\nINCR down\r\n"), ":2");
}

}  // namespace pipeline_outages_test
}  // namespace
}  // namespace ram::resp
