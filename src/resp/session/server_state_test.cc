// Two fronts on one ServerState: to their clients they are one server.
#include "resp/session/server_state.h"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "resp/testing/fake_cluster.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

class TwoFronts : public FrontTest {
 protected:
  TwoFronts() {
    fake_node().lease = true;
    second_ = std::make_unique<Front>(*server_, [this] { ++wakes_; });
    here_ = &connect();
    there_ = &connect_to(*second_);
  }
  ~TwoFronts() override {
    clients_.clear();
    second_.reset();
  }

  void turn_fronts() override {
    front_->turn();
    if (second_ != nullptr && !second_is_busy_) second_->turn();
  }
  std::string here(const std::string& line) { return ask(*here_, line + "\r\n"); }
  std::string there(const std::string& line) { return ask(*there_, line + "\r\n"); }
  static std::string id_of(const TestClient& client) {
    return std::to_string(client.connection.client().id);
  }
  static bool has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
  }

  std::unique_ptr<Front> second_;
  bool second_is_busy_ = false;
  TestClient* here_ = nullptr;
  TestClient* there_ = nullptr;
};

TEST_F(TwoFronts, ClientListHasAllClientsInTheOrderOfTheirIds) {
  connect();
  there("CLIENT SETNAME far");
  const std::string list = here("CLIENT LIST");
  EXPECT_LT(list.find("id=1 "), list.find("id=2 "));
  EXPECT_LT(list.find("id=2 "), list.find("id=3 "));
  EXPECT_TRUE(has(list, "id=3 "));
  const std::string one = here("CLIENT LIST ID 2 99");
  EXPECT_TRUE(has(one, " name=far "));
  EXPECT_FALSE(has(one, "id=1 "));
  EXPECT_TRUE(has(here("MULTI\r\nCLIENT LIST\r\nEXEC"), " name=far "));
}

TEST_F(TwoFronts, ClientKillClosesClientsOfBoth) {
  TestClient& near = connect();
  TestClient& far = connect_to(*second_);
  EXPECT_EQ(here("CLIENT KILL ID " + id_of(*there_)), ":1\r\n");
  EXPECT_TRUE(there_->wire.closed);
  EXPECT_FALSE(far.wire.closed);
  EXPECT_EQ(here("CLIENT KILL TYPE normal SKIPME no"), ":3\r\n");
  EXPECT_TRUE(near.wire.closed && far.wire.closed && here_->wire.finished);
}

TEST_F(TwoFronts, InvalidationsAreRedirectedToTheOther) {
  there("SUBSCRIBE __redis__:invalidate");
  here("HELLO 3");
  ASSERT_EQ(here("CLIENT TRACKING ON REDIRECT " + id_of(*there_)), "+OK\r\n");
  here("GET k");
  EXPECT_EQ(here("SET k 1"), "+OK\r\n");
  EXPECT_EQ(there_->replies(),
            "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n*1\r\n$1\r\nk\r\n");
  here("GET k");
  clients_.pop_back();
  EXPECT_TRUE(has(here("SET k 2"), "tracking-redir-broken"));
}

TEST_F(TwoFronts, ConfigSetAppliesToBothAndLeavesThePublishedCopyAlone) {
  const std::shared_ptr<const FrontOptions> before = server_->options();
  ASSERT_EQ(here("CONFIG SET slowlog-log-slower-than 0 tracking-table-max-keys 1 "
                 "client-output-buffer-limit \"pubsub 1000 0 0\""),
            "+OK\r\n");
  EXPECT_TRUE(has(there("CONFIG GET tracking-table-max-keys"), "$1\r\n1\r\n"));
  EXPECT_EQ(second_->options().output_limits.pubsub.hard_bytes, 1'000U);
  EXPECT_NE(before->output_limits.pubsub.hard_bytes, 1'000U);
  there("HELLO 3\r\nCLIENT TRACKING ON\r\nGET a\r\nGET b");
  EXPECT_TRUE(has(here("INFO stats"), "tracking_total_keys:1\r\n"));
  EXPECT_TRUE(has(here("SLOWLOG GET -1"), there_->connection.client().address));
}

TEST_F(TwoFronts, InfoAddsUpBothAndResetstatClearsBoth) {
  here("GET k");
  there("GET k\r\nGET k\r\nNOSUCH");
  const std::string info = here("INFO everything");
  for (const char* line : {"connected_clients:2\r\n", "keyspace_misses:3\r\n",
                           "cmdstat_get:calls=3,", "errorstat_ERR:count=1\r\n"}) {
    EXPECT_TRUE(has(info, line)) << line;
  }
  EXPECT_TRUE(has(here("LATENCY HISTOGRAM get"), "calls\r\n:3\r\n"));
  EXPECT_EQ(here("CONFIG RESETSTAT"), "+OK\r\n");
  EXPECT_TRUE(has(there("INFO stats"), "keyspace_misses:0\r\n"));
}

TEST_F(TwoFronts, AclLogAndKeyMissesReachTheOther) {
  there("AUTH nobody wrong");
  EXPECT_TRUE(has(here("ACL LOG"), "nobody"));
  here("CONFIG SET notify-keyspace-events Em");
  there("SUBSCRIBE __keyevent@0__:keymiss");
  here("GET absent");
  EXPECT_TRUE(has(there_->replies(), "absent"));
}

TEST_F(TwoFronts, AChangeOfRightsIsAnsweredWhenBothHaveFinishedATurn) {
  second_is_busy_ = true;
  EXPECT_EQ(here("ACL SETUSER u on"), "");
  second_->turn();
  EXPECT_EQ(here(""), "");
  second_is_busy_ = false;
  EXPECT_EQ(here(""), "+OK\r\n");
}

TEST_F(TwoFronts, ARedirectedInvalidationLeavesAfterTheRepliesOfItsTurn) {
  there("SUBSCRIBE __redis__:invalidate");
  here("CLIENT TRACKING ON REDIRECT " + id_of(*there_) + "\r\nGET k");
  here_->type("SET k 1\r\n");
  while (here_->replies().empty()) {
    fake_node().run_all();
    front_->turn();
  }
  second_->turn();
  EXPECT_EQ(there_->replies(), "");
  settle();
  EXPECT_TRUE(has(there_->replies(), "$1\r\nk\r\n"));
}

TEST_F(TwoFronts, ARedirectTargetIsAnsweredAfterTheOtherFrontsInvalidations) {
  here("HELLO 3");
  there("CLIENT TRACKING ON REDIRECT " + id_of(*here_) + "\r\nGET k");
  there_->type("SET pending 1\r\n");  // which delays its invalidations
  second_->turn();
  second_is_busy_ = true;
  Batch batch;
  batch.put("0", "k", "1");
  ASSERT_TRUE(fake_node().cluster().commit(std::move(batch)).ok());
  here_->type("GET other\r\n");
  front_->turn();
  EXPECT_EQ(here_->replies(), "");
  second_->turn();
  second_->turn();
  front_->turn();
  EXPECT_EQ(here_->replies(), ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n_\r\n");
}

TEST_F(TwoFronts, AFrontThatFallsBehindFlushesCachesAndClosesKeyMissSubscribers) {
  TestClient& misses = connect_to(*second_);
  TestClient& news = connect_to(*second_);
  here("CONFIG SET notify-keyspace-events Em client-output-buffer-limit \"pubsub 0 0 0\"");
  ask(misses, "PSUBSCRIBE __k*miss\r\n");
  ask(news, "PSUBSCRIBE news*\r\n");
  there("SUBSCRIBE __redis__:invalidate");
  here("CLIENT TRACKING ON REDIRECT " + id_of(*there_));
  second_is_busy_ = true;
  const std::string key(kKeyBytesMax, 'k');
  for (size_t bytes = 0; bytes <= FrontInbox::kBytesMax; bytes += key.size()) {
    ask(*here_, request({"GET", key}));
  }
  here("GET k\r\nSET k 1");
  second_is_busy_ = false;
  settle();
  EXPECT_EQ(there_->replies(), "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n$-1\r\n");
  EXPECT_TRUE(misses.connection.closing());
  EXPECT_FALSE(news.connection.closing());
}

TEST_F(TwoFronts, TheRateHistoryCountsBoth) {
  here("PING");
  there("PING\r\nPING");
  clock_.pass(std::chrono::seconds(1));
  second_->sweep();
  front_->sweep();
  settle();
  const std::vector<RateSample> samples = server_->rate_history().samples();
  ASSERT_EQ(samples.size(), 1U);
  EXPECT_EQ(samples[0].calls_per_second, 3);
}

TEST_F(TwoFronts, ShareTheNamesOfTheSentinelMaster) {
  here("SENTINEL MASTER first");
  there("SENTINEL MASTER second");
  EXPECT_EQ(server_->master_names().all(),
            (std::vector<std::string>{"mymaster", "first", "second"}));
}

TEST_F(TwoFronts, OrdinaryRepliesAreNotPublishedToTheOther) {
  here_->wire.reads = false;
  here("SET k " + std::string(10'000, 'x') + "\r\nGET k");
  ASSERT_GT(front_->memory().unread_bytes(), 10'000U);
  EXPECT_EQ(server_->totals().buffered_bytes.get(), 0U);
  const std::string unread = std::to_string(front_->memory().unread_bytes());
  EXPECT_TRUE(has(there("MEMORY STATS"), "clients.normal\r\n:" + unread + "\r\n"));
}

TEST_F(TwoFronts, OnlyOneClientDumps) {
  ASSERT_EQ(there("RAM.DUMP START"), "+OK\r\n");
  EXPECT_TRUE(here("RAM.DUMP START").starts_with("-TRYAGAIN"));
  there("RESET");
  EXPECT_EQ(here("RAM.DUMP START"), "+OK\r\n");
}

TEST_F(TwoFronts, WaitingCommandsHaveOneLimit) {
  front_->change_options([](FrontOptions& options) { options.waiting_commands_max = 3; });
  for (TestClient* client : {there_, here_}) {
    client->type("SET a 1\r\nSET b 1\r\nSET c 1\r\n");
    turn_fronts();
  }
  EXPECT_EQ(there_->connection.queued(), 3U);
  EXPECT_EQ(here_->connection.queued(), 1U);  // a client may always have one
  settle();
  EXPECT_EQ(here_->replies(), "+OK\r\n+OK\r\n+OK\r\n");
}

TEST_F(TwoFronts, ShareOneLineAndAStalledClientMakesWayForAReaderOfTheOther) {
  const std::string large(900'000, 'x');
  ask(*here_, request({"SET", "large", large}));
  front_->change_options([](FrontOptions& options) { options.all_unread_bytes_max = 600'000; });
  there_->wire.reads = false;
  there("GET large");
  EXPECT_EQ(here("GET large"), "");
  for (int second = 0; second < 3; ++second) {
    clock_.pass(std::chrono::seconds(1));
    second_->sweep();
  }
  settle();
  EXPECT_TRUE(there_->wire.closed);
  EXPECT_TRUE(here_->replies() == "$900000\r\n" + large + "\r\n");
}

TEST_F(TwoFronts, AFrontThatStopsDoesNotLeaveAQuestionOpen) {
  here_->type("CLIENT LIST\r\n");
  front_->turn();
  EXPECT_EQ(here_->replies(), "");
  clients_.pop_back();
  second_.reset();
  settle();
  EXPECT_TRUE(has(here_->replies(), "id=1 "));
}

// For the thread sanitizer. The commands do not call the fake node.
TEST_F(TwoFronts, EachMayHaveItsOwnThread) {
  std::atomic<int> running = 2;
  const auto serve = [&running](Front& front, TestClient& client) {
    for (int i = 0; i < 50; ++i) {
      client.type("CONFIG SET slowlog-log-slower-than " + std::to_string(i % 2) +
                  "\r\nSLOWLOG GET\r\nAUTH nobody wrong\r\nCLIENT LIST\r\nPING done\r\n");
      for (; !client.wire.received.ends_with("done\r\n"); std::this_thread::yield()) front.turn();
      const std::string replies = client.replies();
      EXPECT_TRUE(has(replies, "\nid=1 ") && has(replies, "\nid=2 "));
    }
    for (--running; running > 0; std::this_thread::yield()) front.turn();
  };
  std::thread other([&] { serve(*second_, *there_); });
  serve(*front_, *here_);
  other.join();
}

}  // namespace
}  // namespace ram::resp
