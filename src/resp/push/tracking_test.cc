// CLIENT TRACKING: a client that caches a key gets an invalidation when the key changes, and never
// before the reply to its read.
#include <gtest/gtest.h>

#include "resp/push/tracking.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

class TrackingTest : public FrontTest {
 protected:
  static std::string stale(std::string_view key) {
    return ">2\r\n$10\r\ninvalidate\r\n*1\r\n$" + std::to_string(key.size()) + "\r\n" +
           std::string(key) + "\r\n";
  }
  std::string say(TestClient& client, std::string_view line) {
    return ask(client, std::string(line) + "\r\n");
  }
  // Another node has acknowledged a write, and this node applies it only now.
  static void apply(std::string_view key) {
    Batch batch;
    batch.put("0", key, "new");
    ASSERT_TRUE(fake_node().cluster().commit(std::move(batch)).ok());
  }
  // The same in two steps, between which the node knows the key.
  static void receive(std::string_view key) { fake_node().unapplied_keys.emplace_back(key); }
  static void apply_received() {
    for (const std::string& key : std::exchange(fake_node().unapplied_keys, {})) {
      apply(key);
      ++fake_node().applied_records;
    }
  }
  // The replies that need no answer from the node.
  std::string at_once(TestClient& client, std::string_view line) {
    client.type(std::string(line) + "\r\n");
    front_->turn();
    return client.replies();
  }
  std::string after_applying(TestClient& client) {
    apply_received();
    settle();
    return client.replies();
  }
  void begin(std::string_view options) {
    fake_node().lease = true;
    say(one, "HELLO 3");
    ASSERT_EQ(say(one, "CLIENT TRACKING ON" + std::string(options)), "+OK\r\n");
  }

  const std::string kAll = ">2\r\n$10\r\ninvalidate\r\n_\r\n";
  TestClient& one = connect();
  TestClient& two = connect();
};

TEST_F(TrackingTest, AReaderGetsOneInvalidationPerRead) {
  begin("");
  EXPECT_EQ(say(one, "GET a"), "_\r\n");
  say(two, "SET b 1");
  EXPECT_EQ(one.replies(), "");
  say(two, "SET a 1");
  EXPECT_EQ(one.replies(), stale("a"));
  say(two, "SET a 2");
  EXPECT_EQ(one.replies(), "");
  say(one, "MGET a b");
  say(two, "MSET a 1 b 1");
  EXPECT_EQ(one.replies(), stale("a") + stale("b"));
  say(one, "GET a");
  say(two, "SELECT 1");
  say(two, "SET a 1");
  EXPECT_EQ(one.replies(), "") << "of another table";
  say(two, "FLUSHDB");
  EXPECT_EQ(one.replies(), kAll);
  say(one, "GET a");
  say(one, "CLIENT TRACKING OFF");
  say(two, "SELECT 0");
  say(two, "SET a 1");
  EXPECT_EQ(one.replies(), "");
}

TEST_F(TrackingTest, ReadsOfATransactionAreFollowed) {
  begin("");
  say(one, "MULTI\r\nGET a\r\nSET b 1\r\nEXEC");
  say(two, "MSET a 1 b 1");
  EXPECT_EQ(one.replies(), stale("a"));
}

TEST_F(TrackingTest, WhatTakesTurnsIsToldAfterwards) {
  front_->change_options([](FrontOptions& options) { options.keys_per_turn = 2; });
  std::string keys;
  for (int i = 0; i < 100; ++i) keys += " k" + std::to_string(i);
  begin("");
  one.type("MGET" + keys + "\r\n");
  front_->turn();
  fake_node().run_all();
  front_->turn();
  front_->turn();
  two.type("SET k99 new\r\n");
  front_->turn();
  fake_node().run_all();
  front_->turn();
  front_->turn();
  EXPECT_EQ(one.replies(), "");
  settle();
  const std::string heard = one.replies();
  EXPECT_TRUE(heard.starts_with("*100\r\n_\r\n"));
  EXPECT_EQ(heard.find("new"), std::string::npos);
  EXPECT_TRUE(heard.ends_with("_\r\n" + stale("k99"))) << heard.substr(heard.size() - 40);
}

TEST_F(TrackingTest, ClientsChooseWhatIsFollowed) {
  begin(" OPTIN");
  say(one, "GET a");
  say(one, "CLIENT CACHING YES");
  say(one, "GET b\r\nGET c");
  say(two, "MSET a 1 b 1 c 1");
  EXPECT_EQ(one.replies(), stale("b"));
  say(one, "CLIENT CACHING YES");
  say(one, "MULTI\r\nGET a\r\nGET b\r\nEXEC\r\nGET c");
  say(two, "MSET a 1 b 1 c 1");
  EXPECT_EQ(one.replies(), stale("a") + stale("b"));
  say(one, "CLIENT TRACKING OFF");
  begin(" OPTOUT");
  say(one, "CLIENT CACHING NO");
  say(one, "GET a\r\nGET b");
  say(two, "MSET a 1 b 1");
  EXPECT_EQ(one.replies(), stale("b"));
  say(one, "CLIENT CACHING NO\r\nGET\r\nGET a");
  say(two, "SET a 2");
  EXPECT_EQ(one.replies(), stale("a")) << "a refused command counts as the next one";
}

TEST_F(TrackingTest, BcastInvalidatesEveryKeyWithThePrefix) {
  begin(" BCAST PREFIX user: PREFIX x");
  say(two, "MSET user:1 1 user 2 x 3 y 4 w 5");
  EXPECT_EQ(one.replies(), stale("user:1") + stale("x"));
  say(one, "CLIENT TRACKING OFF");
  begin(" BCAST");
  say(two, "SET y 1");
  EXPECT_EQ(one.replies(), stale("y"));
  say(two, "SET y 1");
  EXPECT_EQ(one.replies(), stale("y"));
}

TEST_F(TrackingTest, BroadcastsTellNobodyOfKeysThatItMayNotRead) {
  say(two, "ACL SETUSER bob on nopass ~mine* &* +@all");
  say(one, "HELLO 3 AUTH bob x");
  begin(" BCAST");
  say(two, "MSET mine 1 secret 2");
  EXPECT_EQ(one.replies(), stale("mine"));
}

TEST_F(TrackingTest, OnesOwnWritesAreKnownWithNoloop) {
  begin(" NOLOOP");
  say(one, "GET a");
  EXPECT_EQ(say(one, "SET a 1"), "+OK\r\n");
  say(two, "SET a 2");
  EXPECT_EQ(one.replies(), stale("a")) << "it may have kept what it wrote";
  say(one, "GET a");
  EXPECT_EQ(say(one, "DEL a"), ":1\r\n");
  say(two, "SET a 2");
  EXPECT_EQ(one.replies(), stale("a"));
  // While the client's own write is in flight, the change may come from that write.
  say(one, "GET a\r\nGET b");
  two.type("SET b 3\r\n");
  front_->turn();
  one.type("SET a 3\r\n");
  front_->turn();
  fake_node().run_writes(1);
  front_->turn();
  EXPECT_EQ(one.replies(), "");
  settle();
  EXPECT_EQ(one.replies(), "+OK\r\n" + stale("b"));
}

TEST_F(TrackingTest, NoloopSkipsRepeatedOwnWrites) {
  begin(" NOLOOP");
  EXPECT_EQ(say(one, "GET a\r\nSET a 1\r\nSET a 2"), "_\r\n+OK\r\n+OK\r\n");
  say(two, "SET a 3");
  EXPECT_EQ(one.replies(), stale("a"));
}

TEST_F(TrackingTest, NoloopStillInvalidatesOnConcurrentWrites) {
  begin(" NOLOOP");
  say(one, "GET a");
  one.type("SET a 1\r\n");
  front_->turn();
  two.type("SET a 2\r\n");
  front_->turn();
  EXPECT_EQ(fake_node().run_writes(), 2U);
  settle();
  EXPECT_EQ(one.replies(), "+OK\r\n" + stale("a"));
}

TEST_F(TrackingTest, AnotherConnectionMayHearIt) {
  const std::string id = std::to_string(two.connection.client().id);
  EXPECT_EQ(say(one, "CLIENT TRACKING ON REDIRECT " + id), "+OK\r\n");
  EXPECT_EQ(say(one, "CLIENT GETREDIR"), ":" + id + "\r\n");
  TestClient& three = connect();
  say(one, "GET a");
  say(three, "SET a 1");
  EXPECT_EQ(two.replies(), "") << "it does not listen";
  say(two, "SUBSCRIBE __redis__:invalidate");
  say(one, "GET a");
  say(three, "SET a 1");
  const std::string message = "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n";
  EXPECT_EQ(two.replies(), message + "*1\r\n$1\r\na\r\n");
  say(three, "FLUSHALL");
  EXPECT_EQ(two.replies(), message + "$-1\r\n");
  EXPECT_EQ(one.replies(), "");
  say(one, "HELLO 3");
  say(one, "GET a");
  two.connection.kill();
  say(three, "SET a 1");
  EXPECT_EQ(one.replies(), ">2\r\n$21\r\ntracking-redir-broken\r\n:" + id + "\r\n");
  EXPECT_NE(say(one, "CLIENT TRACKINGINFO").find("broken_redirect"), std::string::npos);
}

TEST_F(TrackingTest, WhatIsNotFollowedAnyMoreIsTold) {
  EXPECT_EQ(ask("CONFIG SET tracking-table-max-keys 2"), "+OK\r\n");
  begin("");
  EXPECT_EQ(say(one, "GET a\r\nGET b"), "_\r\n_\r\n");
  EXPECT_EQ(say(one, "GET c"), "_\r\n" + stale("a"));
  EXPECT_EQ(front_->tracking().keys().size(), 2U);
}

TEST_F(TrackingTest, SettingItAnewForgetsNoNews) {
  front_->change_options([](FrontOptions& options) { options.keys_per_turn = 2; });
  begin("");
  one.type("MGET a b c d e f\r\nCLIENT TRACKING ON NOLOOP\r\n");
  front_->turn();
  fake_node().run_all();
  front_->turn();
  two.type("SET a new\r\n");
  settle();
  EXPECT_EQ(one.replies(), "*6\r\n_\r\n_\r\n_\r\n_\r\n_\r\n_\r\n+OK\r\n" + stale("a"));
}

TEST_F(TrackingTest, TooManyInvalidationsFlushTheCache) {
  constexpr int kMany = 3'000;
  std::vector<std::string> read = {"MGET"}, write = {"MSET"};
  for (int i = 0; i < kMany; ++i) {
    read.push_back("k" + std::to_string(i));
    write.insert(write.end(), {read.back(), "new"});
  }
  front_->change_options([](FrontOptions& options) { options.keys_per_turn = 100; });
  begin("");
  one.type(request(read));
  front_->turn();
  fake_node().run_all();
  front_->turn();
  two.type(request(write));
  settle();
  const std::string heard = one.replies();
  EXPECT_TRUE(heard.starts_with("*3000\r\n_\r\n"));
  EXPECT_TRUE(heard.ends_with("_\r\n" + kAll));
  EXPECT_EQ(heard.find('>'), heard.size() - kAll.size());
}

TEST_F(TrackingTest, ANodeThatIsCutOffHasItsClientsForgetAll) {
  begin("");
  say(one, "GET a");
  front_->sweep();
  settle();
  EXPECT_EQ(one.replies(), "");
  fake_node().lease = false;
  fake_node().fence_status = [] { return Status::unavailable("no majority"); };
  front_->sweep();
  settle();
  EXPECT_EQ(one.replies(), kAll);
}

TEST_F(TrackingTest, MissedChangesFlushTheClientCache) {
  begin("");
  say(one, "GET a");
  fake_node().miss_changes();
  settle();
  EXPECT_EQ(one.replies(), kAll);
  say(one, "GET a");
  say(two, "SET a 1");
  EXPECT_EQ(one.replies(), stale("a")) << "it goes on";
}

TEST_F(TrackingTest, EveryReplyWaitsUntilALaggingNodeHasCaughtUp) {
  begin("");
  for (const char* line :
       {"PING", "ECHO x", "GET other", "SET other 1", "NOSUCH", "MULTI\r\nEXEC"}) {
    say(one, "GET a");
    fake_node().pending_key = "";  // which stands for a read of all keys
    one.type(std::string(line) + "\r\n");
    two.type("GET other\r\n");
    front_->turn();
    EXPECT_EQ(one.replies(), "") << line;
    EXPECT_EQ(two.replies(), "$-1\r\n") << "it does not track";
    apply("a");
    fake_node().pending_key.reset();
    settle();
    EXPECT_TRUE(one.replies().starts_with(stale("a"))) << line;
    say(two, "DEL other");
    one.replies();
  }
}

TEST_F(TrackingTest, OnlyAWriteOfACachedKeyDelaysARequest) {
  for (const char* mode : {"", " NOLOOP", " OPTIN", " OPTOUT", " BCAST PREFIX a"}) {
    begin(mode);
    if (mode == std::string_view(" OPTIN")) say(one, "CLIENT CACHING YES");
    say(one, "GET a");
    const size_t fences = fake_node().fences;
    receive("other");
    EXPECT_EQ(at_once(one, "GET miss"), "_\r\n") << mode;
    EXPECT_EQ(say(one, "SET own 1"), "+OK\r\n") << mode;
    EXPECT_EQ(fake_node().fences, fences) << mode;
    receive("a");
    EXPECT_EQ(at_once(one, "ECHO x"), "") << mode;
    EXPECT_EQ(after_applying(one), stale("a") + "$1\r\nx\r\n") << mode;
    say(one, "CLIENT TRACKING OFF");
  }
}

TEST_F(TrackingTest, TheCachedKeysOfOtherClientsAndTablesDelayNoRequest) {
  begin("");
  say(one, "SELECT 1\r\nGET a");
  say(two, "HELLO 3\r\nCLIENT TRACKING ON\r\nGET a");
  receive("a");
  EXPECT_EQ(at_once(two, "ECHO x"), "");
  EXPECT_EQ(at_once(one, "GET miss"), "_\r\n");
  EXPECT_EQ(after_applying(two), stale("a") + "$1\r\nx\r\n");
}

TEST_F(TrackingTest, AKeyThatIsCachedWhileItsWriteIsPendingIsAwaited) {
  begin("");
  receive("a");
  EXPECT_EQ(at_once(one, "RAM.READS stale\r\nGET a\r\nRAM.READS local"), "+OK\r\n_\r\n+OK\r\n");
  EXPECT_EQ(at_once(one, "ECHO x"), "") << "it has not waited";
  EXPECT_EQ(after_applying(one), stale("a") + "$1\r\nx\r\n");
}

TEST_F(TrackingTest, ANewPrefixIsAwaited) {
  begin(" BCAST PREFIX b");
  receive("a");
  EXPECT_EQ(at_once(one, "CLIENT TRACKING ON BCAST PREFIX a"), "+OK\r\n");
  EXPECT_EQ(at_once(one, "ECHO x"), "");
  EXPECT_EQ(after_applying(one), stale("a") + "$1\r\nx\r\n");
}

TEST_F(TrackingTest, TheKeyOfAQueuedReadIsAwaited) {
  begin("");
  EXPECT_EQ(at_once(one, "SET own 1\r\nGET a"), "");
  receive("a");
  EXPECT_EQ(at_once(one, "ECHO x"), "");
  fake_node().run_writes();
  front_->turn();
  EXPECT_EQ(one.replies(), "+OK\r\n_\r\n");
  EXPECT_EQ(after_applying(one), stale("a") + "$1\r\nx\r\n");
}

TEST_F(TrackingTest, ARedirectTargetAwaitsOnlyTheKeysOfItsSources) {
  say(two, "HELLO 3");
  begin(" REDIRECT " + std::to_string(two.connection.client().id));
  say(one, "GET a");
  receive("other");
  EXPECT_EQ(at_once(two, "GET miss"), "_\r\n");
  receive("a");
  EXPECT_EQ(at_once(two, "ECHO x"), "");
  EXPECT_EQ(after_applying(two), stale("a") + "$1\r\nx\r\n");
}

TEST_F(TrackingTest, APipelineSharesOneWait) {
  begin("");
  std::string pings;
  for (int i = 0; i < 100; ++i) pings += "PING\r\n";
  const size_t fences = fake_node().fences;
  ask(one, pings);
  EXPECT_EQ(fake_node().fences, fences);
  fake_node().lease = false;
  ask(one, pings);
  EXPECT_EQ(fake_node().fences, fences + 1);
}

TEST_F(TrackingTest, WithoutAQuorumTheCacheIsDroppedAfterOneWait) {
  begin("");
  say(one, "GET a");
  fake_node().lease = false;
  fake_node().fence_status = [] { return Status::unavailable("no quorum"); };
  const size_t fences = fake_node().fences;
  EXPECT_EQ(say(one, "PING\r\nGET a\r\nSET a 1"),
            kAll + "+PONG\r\n-CLUSTERDOWN no quorum\r\n-CLUSTERDOWN no quorum\r\n");
  EXPECT_EQ(fake_node().fences, fences + 1);
  fake_node().fence_status = nullptr;
  EXPECT_EQ(say(one, "GET a"), "_\r\n");
}

TEST_F(TrackingTest, AStaleReaderDoesNotWait) {
  begin("");
  say(one, "RAM.READS stale\r\nGET a");
  fake_node().lease = false;
  apply("a");
  one.type("PING\r\n");
  front_->turn();
  EXPECT_EQ(one.replies(), stale("a") + "+PONG\r\n");
  one.type("RAM.READS local\r\nPING\r\n");
  front_->turn();
  EXPECT_EQ(one.replies(), "+OK\r\n");
}

TEST_F(TrackingTest, AnOwnWriteIsInvalidatedBeforeLaterWritesAreAnswered) {
  begin("");
  say(one, "MGET a b");
  one.type("SET a 1\r\nMULTI\r\nSET b 1\r\nEXEC\r\nSET c 1\r\n");
  front_->turn();
  for (const std::string& expected :
       {"+OK\r\n" + stale("a") + "+OK\r\n+QUEUED\r\n", "*1\r\n+OK\r\n" + stale("b")}) {
    fake_node().run_writes(1);
    one.wire.largest = 0;
    front_->turn();
    EXPECT_EQ(one.replies(), expected);
    EXPECT_EQ(one.wire.largest, expected.size()) << "in one write to the socket";
  }
}

TEST_F(TrackingTest, AReadThatSeesAWriteFollowsTheInvalidationsOfEarlierWrites) {
  begin("");
  say(one, "GET data");
  fake_node().pending_key = "ready";
  one.type("GET ready\r\n");
  front_->turn();
  apply("data");
  apply("ready");
  settle();
  EXPECT_EQ(one.replies(), stale("data") + "$3\r\nnew\r\n");
}

TEST_F(TrackingTest, AnExpiredKeyIsInvalidatedBeforeTheNextReply) {
  begin("");
  say(one, "SET a 1 PX 10\r\nGET a");
  fake_node().cluster().tell_at_once(false);
  pass(std::chrono::milliseconds(20));
  EXPECT_EQ(say(one, "PING"), stale("a") + "+PONG\r\n");
}

TEST_F(TrackingTest, ALaterRequestDoesNotShareTheCommitOfAnEarlierWait) {
  begin("");
  say(one, "GET a");
  const std::string add = request({"INCRBYFLOAT", "n", "1"});
  fake_node().lease = false;
  one.type(add);
  front_->turn();
  fake_node().run_fences();
  one.type(add);  // after another node has acknowledged a write of `a`
  front_->turn();
  apply("a");
  settle();
  EXPECT_EQ(one.replies(), "$1\r\n1\r\n" + stale("a") + "$1\r\n2\r\n");
}

TEST_F(TrackingTest, ARedirectTargetWaitsOnlyWhileItHasASource) {
  fake_node().lease = true;
  say(one, "CLIENT TRACKING ON REDIRECT " + std::to_string(two.connection.client().id));
  fake_node().pending_key = "";  // which stands for a read of all keys
  const size_t fences = fake_node().fences;
  say(two, "GET a");
  EXPECT_EQ(fake_node().fences, fences + 1);
  say(one, "CLIENT TRACKING OFF");
  say(two, "GET a");
  EXPECT_EQ(fake_node().fences, fences + 2) << "only the source has waited";
  EXPECT_FALSE(two.connection.client().has_cache);
}

TEST_F(TrackingTest, AnEvictionDuringPipelinedWritesInvalidatesOnlyItsKey) {
  begin("");
  say(one, "GET a\r\nGET b");
  one.type("SET x 1\r\nSET y 1\r\n");
  front_->turn();
  front_->change_options([](FrontOptions& options) { options.tracked_keys_max = 1; });
  front_->turn();
  settle();
  EXPECT_EQ(one.replies(), "+OK\r\n" + stale("a") + "+OK\r\n");
}

TEST_F(TrackingTest, ResettingEndsIt) {
  begin("");
  say(one, "GET a");
  say(one, "RESET");
  say(two, "SET a 1");
  EXPECT_EQ(one.replies(), "");
  EXPECT_EQ(say(one, "CLIENT TRACKINGINFO"),
            "*6\r\n$5\r\nflags\r\n*1\r\n$3\r\noff\r\n$8\r\nredirect\r\n:-1\r\n$8\r\nprefixes\r\n*0"
            "\r\n");
  EXPECT_EQ(front_->tracking().clients(), 0U);
}

}  // namespace
}  // namespace ram::resp
