// What the clients of a shard see in each state of a split. The key "b" has slot 3300, which stays
// with the parent, and "c" has 7365. The keys "a" (15495) and "d" (11298) go to the child.
#include <gmock/gmock.h>

#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "base/shard_rows.h"
#include "base/users_table.h"
#include "resp/protocol/dump_part.h"
#include "resp/protocol/shard_messages.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {
namespace shard_routing {

using testing::EndsWith;
using testing::HasSubstr;
using testing::StartsWith;

constexpr uint16_t kHalf = kSlotCount / 2;
const std::string kMovedA = "-MOVED 15495 10.0.0.2:7000\r\n";
const std::string kMovedD = "-MOVED 11298 10.0.0.2:7000\r\n";
const std::string kCrossSlot = "-CROSSSLOT Keys in request don't hash to the same slot\r\n";
const std::string kUnserved = "-CLUSTERDOWN Hash slot not served: ";
const std::string kNonLocal =
    "-ERR Script attempted to access a non local key in a cluster node\r\n";

ShardRow map_row(const std::string& name, uint16_t first) {
  constexpr auto kUp = static_cast<uint8_t>(MemberState::kUp);
  return {.name = name,
          .first = first,
          .split_id = {1, 2},
          .cluster = {1, 2},
          .version = {},
          .leader = NodeId{2},
          .members = {{NodeId{1}, kUp, "10.0.0.1:8000", "10.0.0.1:7000"},
                      {NodeId{2}, kUp, "10.0.0.2:8000", "10.0.0.2:7000"}}};
}

std::string increment_by_script(const std::string& key) {
  return request({"EVAL", "return redis.call('INCR', KEYS[1])", "1", key});
}

class ShardRouting : public FrontTest {
 protected:
  ShardRouting() : FrontTest({.redis_cluster = true, .shard = "left"}) {}

  static void set_state(ShardState state, SlotRange range = kAllSlots,
                        const std::string& name = "left") {
    ShardSelf self;
    self.name = name;
    self.range = range;
    self.state = state;
    if (state == ShardState::kGranted) {
      self.split = {"right", kHalf, {1, 2}, {{NodeId{1}, "founder"}}, map_row(name, 0)};
    }
    ShardMap others;
    if (range.end < kSlotCount) others.push_back(map_row("right", range.end));
    fake_node().cluster().set_shard(self, others);
  }
  static void finish_split() { set_state(ShardState::kServing, {0, kHalf}); }

  // As the timers of held connections do.
  void wake_all() {
    for (const auto& client : clients_) front_->mark(client->connection);
    settle();
  }
  // Scripts have threads of their own.
  template <class Holds>
  void settle_until(Holds holds) {
    for (settle(); !holds(); settle()) std::this_thread::yield();
  }
  std::string all_replies(TestClient& client, const std::string& requests) {
    client.type(requests);
    settle_until([&] { return client.connection.queued() == 0; });
    return client.replies();
  }

  // The requests are in flight to the node when their slots are granted.
  void expect_overtaken(const std::string& requests, const std::string& replies) {
    set_state(ShardState::kServing);
    ask("MSET {a}text x {a}more y");
    ask("RPUSH {a}list 1 2 3");
    const uint64_t revision = node_->moment().last_change("0", "{a}list");
    TestClient& client = connect();
    client.type(requests);
    front_->turn();
    set_state(ShardState::kGranted);
    settle_until(
        [&] { return client.wire.wakes_within.count() > 0 || client.connection.queued() == 0; });
    EXPECT_THAT(client.wire.received, testing::Not(HasSubstr("-")));
    finish_split();
    wake_all();
    EXPECT_EQ(all_replies(client, ""), replies);
    EXPECT_FALSE(node_->moment().peek("0", "a").exists());
    EXPECT_EQ(node_->moment().last_change("0", "{a}list"), revision);
  }
};

TEST_F(ShardRouting, ARequestHasOneSlotEvenOnOneShard) {
  set_state(ShardState::kServing);
  for (const char* line :
       {"MGET a b", "MSET a 1 b 2", "RENAME a b", "BLPOP a b 0", "ZUNIONSTORE a 1 b", "WATCH a b",
        "SORT a STORE b", "XREAD STREAMS a b 0 0", "EVAL x 2 a b", "SSUBSCRIBE a b",
        "RAM.ONCE a INCR b", "RAM.ONCE a EVAL x 1 b", "RAM.ONCE a RAM.IN t INCR b"}) {
    EXPECT_EQ(ask(line), kCrossSlot) << line;
  }
  EXPECT_EQ(ask("MSET {a}1 b {a}2 c\r\nRAM.ONCE {a}t INCR a\r\nMOVE a 1"), "+OK\r\n:1\r\n:1\r\n");
  EXPECT_THAT(ask("RAM.ONCE a GET"), StartsWith("-ERR wrong number"));
}

TEST_F(ShardRouting, ATransactionHasOneSlotButMayWatchOthers) {
  set_state(ShardState::kServing);
  EXPECT_THAT(ask("MULTI\r\nSET a 1\r\nSET b 1\r\nEXEC"), EndsWith("+QUEUED\r\n" + kCrossSlot));
  EXPECT_THAT(ask("WATCH a\r\nSET a 1\r\nMULTI\r\nINCR b\r\nEXEC"), EndsWith("*-1\r\n"));
  EXPECT_THAT(ask("WATCH a\r\nMULTI\r\nINCR b\r\nEXEC"), EndsWith("*1\r\n:1\r\n"));
  ask("WATCH a\r\nMULTI\r\nINCR b");
  finish_split();
  EXPECT_EQ(ask("EXEC\r\nINCR b"), "*-1\r\n:2\r\n");
}

TEST_F(ShardRouting, ARequestThatCouldShareACommitHasOneSlotToo) {
  set_state(ShardState::kServing);
  const std::string first = request({"INCRBYFLOAT", "c", "1"});
  EXPECT_EQ(ask(connect(), first + request({"MSET", "a", "1", "b", "1"})),
            "$1\r\n1\r\n" + kCrossSlot);
  EXPECT_THAT(ask(connect(), first + request({"MULTI"}) + request({"INCR", "a"}) +
                                 request({"INCR", "b"}) + request({"EXEC"})),
              EndsWith(kCrossSlot));
}

TEST_F(ShardRouting, ALoaderMayUseSeveralSlotsOfItsShard) {
  finish_split();
  connect().connection.client().allows_cross_slot = true;
  EXPECT_EQ(ask("MSET b 1 c 1\r\nMSET b 2 a 2\r\nRESET\r\nMGET b c"),
            "+OK\r\n" + kMovedA + "+RESET\r\n" + kCrossSlot);
}

TEST_F(ShardRouting, AKeyOfAnotherShardIsRedirectedToItsLeader) {
  finish_split();
  for (const char* line :
       {"GET a", "SET a 1", "INCRBYFLOAT a 1", "BLPOP a 0", "EVAL x 1 a", "SPUBLISH a x",
        "SSUBSCRIBE a", "RAM.WATCH a", "RAM.IN t SET a 1", "RAM.ONCE a PUBLISH x y",
        "MEMORY USAGE a", "OBJECT ENCODING a", "WATCH a"}) {
    EXPECT_EQ(ask(line), kMovedA) << line;
  }
  EXPECT_THAT(ask("MULTI\r\nINCR b\r\nEXEC"), EndsWith("*1\r\n:1\r\n"));
  EXPECT_THAT(ask("MULTI\r\nINCR a\r\nEXEC"), StartsWith("+OK\r\n" + kMovedA + "-EXECABORT"));
  EXPECT_THAT(ask("RAM.WATCH a PREFIX"), StartsWith("$"));
}

TEST_F(ShardRouting, WritesThatAreOvertakenAreRedirectedInOrder) {
  expect_overtaken("INCR a\r\nINCR b\r\nINCR d\r\n", kMovedA + ":1\r\n" + kMovedD);
  EXPECT_THAT(ask("INFO errorstats"), HasSubstr("MOVED:count=2"));
}

TEST_F(ShardRouting, ConditionalSetsWithGetThatAreOvertakenAreRedirectedInOrder) {
  expect_overtaken("SET b 1\r\nSET a 1 NX GET\r\nSET {a}text y IFEQ x GET\r\nSET b 2 NX GET\r\n",
                   "+OK\r\n" + kMovedA + kMovedA + "$1\r\n1\r\n");
}

TEST_F(ShardRouting, AReadIsCheckedAfterItsBarrier) {
  expect_overtaken("GET {a}text\r\nGET b\r\nWATCH d\r\nMULTI\r\nINCR b\r\nEXEC\r\n",
                   kMovedA + "$-1\r\n" + kMovedD + "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n");
}

TEST_F(ShardRouting, ATransactionThatOnlyReadsIsCheckedAfterItsBarrier) {
  expect_overtaken("MULTI\r\nGET {a}text\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n" + kMovedA);
}

TEST_F(ShardRouting, AWatchIsCheckedAfterItsBarrier) {
  expect_overtaken("RAM.WATCH a\r\nGET b\r\n", kMovedA + "$-1\r\n");
}

TEST_F(ShardRouting, LoggedTransactionsThatAreOvertakenAreRedirected) {
  expect_overtaken("MULTI\r\nINCR a\r\nEXEC\r\nMULTI\r\nINCR d\r\nEXEC\r\n",
                   "+OK\r\n+QUEUED\r\n" + kMovedA + "+OK\r\n+QUEUED\r\n" + kMovedD);
}

TEST_F(ShardRouting, OfASharedCommitOnlyTheSlotsThatLeftAreRedirected) {
  std::string requests;
  for (const char* key : {"b", "a", "b", "d"}) requests += request({"INCRBYFLOAT", key, "1"});
  expect_overtaken(requests, "$1\r\n1\r\n" + kMovedA + "$1\r\n2\r\n" + kMovedD);
}

TEST_F(ShardRouting, OfPipelinedScriptsOnlyTheSlotsThatLeftAreRedirected) {
  std::string requests;
  for (const char* key : {"b", "a", "b", "d"}) requests += increment_by_script(key);
  expect_overtaken(requests, ":1\r\n" + kMovedA + ":2\r\n" + kMovedD);
}

TEST_F(ShardRouting, AScriptThatIsOvertakenIsRedirected) {
  expect_overtaken(increment_by_script("a"), kMovedA);
}

TEST_F(ShardRouting, OnceStoresNoReplyForATokenThatHasLeft) {
  expect_overtaken("RAM.ONCE a PUBLISH channel text\r\n", kMovedA);
}

TEST_F(ShardRouting, PopsThatAreRedirectedHaveTakenNothing) {
  const std::string pop = request({"BLPOP", "{a}list", "0"});
  expect_overtaken(pop + pop, kMovedA + kMovedA);
}

TEST_F(ShardRouting, ExecIsRedirectedIfItsWatchedKeyHasLeft) {
  set_state(ShardState::kServing);
  ask("WATCH a\r\nMULTI\r\nPING");
  finish_split();
  EXPECT_EQ(ask("EXEC\r\nPING"), kMovedA + "+PONG\r\n");
}

TEST_F(ShardRouting, AHoldCountsFromTheStartOfTheState) {
  set_state(ShardState::kGranted);
  EXPECT_THAT(ask("FLUSHALL"), StartsWith("-TRYAGAIN"));
  EXPECT_THAT(all_replies(connect(), request({"EVAL", "redis.call('FLUSHALL')", "0"})),
              StartsWith("-TRYAGAIN"));
  clock_.pass(kClientPatience / 2);
  EXPECT_EQ(ask("INCR b\r\nGET a\r\nINCR b"), ":1\r\n");
  clock_.pass(kClientPatience / 2);
  wake_all();
  EXPECT_THAT(clients_[0]->replies(),
              testing::AllOf(StartsWith("-NOQUORUM "), HasSubstr("Hash slot not served: "),
                             EndsWith(":2\r\n")));
  EXPECT_THAT(ask("GET a"), StartsWith(kUnserved));
}

TEST_F(ShardRouting, AWaitingChildHoldsCommandsUntilItStarts) {
  set_state(ShardState::kWaiting);
  EXPECT_THAT(ask("CLUSTER SLOTS"), StartsWith("-LOADING"));
  EXPECT_EQ(ask("INCR a\r\nINCR a"), "");
  set_state(ShardState::kServing);
  wake_all();
  EXPECT_EQ(clients_[0]->replies(), ":1\r\n:2\r\n");
}

TEST_F(ShardRouting, AShardInDoubtServesNoKey) {
  EXPECT_THAT(ask("SET b 1"), StartsWith(kUnserved + "shard left has no slots"));
  set_state(ShardState::kDoubt, {0, kHalf});
  for (const char* line : {"GET b", "SET b 1", "SCAN 0", "DBSIZE", "FLUSHALL", "CLUSTER SLOTS"}) {
    EXPECT_THAT(ask(line), StartsWith(kUnserved + "shard left is in doubt")) << line;
  }
  EXPECT_EQ(ask("GET a"), kMovedA);
  EXPECT_THAT(ask("CLUSTER INFO"), HasSubstr("cluster_state:fail"));
}

TEST_F(ShardRouting, ANodeThatIsOnlyBehindRefusesNothing) {
  fake_node().fence_status = [] { return Status::joining("not yet"); };
  EXPECT_THAT(ask("INCR b"), StartsWith("-LOADING"));
  fake_node().fence_status = nullptr;
  clients_[0]->type("INCR b\r\n");
  front_->turn();
  set_state(ShardState::kServing);
  EXPECT_EQ(ask("INCR b"), ":1\r\n:2\r\n");
}

TEST_F(ShardRouting, ACopyIsLoading) {
  set_state(ShardState::kServing, kAllSlots, "parent");
  for (const char* line : {"GET b", "SET b 1", "KEYS *", "EVAL x 0", "PUBLISH x y", "SUBSCRIBE x",
                           "PING", "CLUSTER NODES"}) {
    EXPECT_THAT(ask(line), StartsWith("-LOADING this node is a copy of shard parent")) << line;
  }
  EXPECT_THAT(ask("INFO ram"), HasSubstr("ram_shard_state:copy\r\nram_shard_slots:0\r\n"));
}

TEST_F(ShardRouting, AnUndeclaredKeyOfAnotherShardEndsTheAttempt) {
  finish_split();
  TestClient& client = connect();
  for (const std::string call : {"'GET', 'a'", "'SET', 'a', 1", "'SPUBLISH', 'a', 1"}) {
    const std::string script = "redis.call('INCR', 'b') redis.pcall(" + call + ") return 1";
    EXPECT_EQ(all_replies(client, request({"EVAL", script, "1", "b"})), kNonLocal) << call;
  }
  EXPECT_EQ(all_replies(client, request({"EVAL", "return redis.call('INCR', 'c')", "1", "b"}) +
                                    request({"EVAL", "redis.call('GET', 'a')", "0"}) +
                                    increment_by_script("b")),
            ":1\r\n" + kNonLocal + ":1\r\n");
  ask("RPUSH {b}list c");
  EXPECT_EQ(ask("SORT {b}list BY * GET *"), "*1\r\n$1\r\n1\r\n");
  EXPECT_THAT(ask("SORT {b}list BY {a}* STORE b\r\nTYPE b"),
              testing::AllOf(StartsWith("-ERR a BY or GET pattern"), EndsWith("+string\r\n")));
}

TEST_F(ShardRouting, ScansSkipKeysThatAwaitTheSweep) {
  set_state(ShardState::kServing);
  ask("SET a 1\r\nSET b 1");
  finish_split();
  EXPECT_EQ(ask("KEYS *"), "*1\r\n$1\r\nb\r\n");
  EXPECT_THAT(ask("SCAN 0 COUNT 1000"), EndsWith("*1\r\n$1\r\nb\r\n"));
  EXPECT_EQ(ask("DEL b\r\nRANDOMKEY\r\nDBSIZE"), ":1\r\n$-1\r\n:1\r\n");
}

TEST_F(ShardRouting, SubscribersOfAChannelThatHasLeftAreUnsubscribed) {
  set_state(ShardState::kServing);
  ask("SSUBSCRIBE a\r\nSSUBSCRIBE b\r\nSUBSCRIBE d");
  finish_split();
  settle();
  EXPECT_EQ(clients_[0]->replies(), "*3\r\n$12\r\nsunsubscribe\r\n$1\r\na\r\n:1\r\n");
}

TEST_F(ShardRouting, ClusterRepliesCoverEachSlotOnce) {
  set_state(ShardState::kGranted);
  EXPECT_THAT(ask("CLUSTER NODES"), HasSubstr(" 0-16383\n"));
  finish_split();
  const std::string nodes = ask("CLUSTER NODES");
  EXPECT_THAT(nodes, HasSubstr(" 0-8191\n"));
  EXPECT_THAT(nodes, HasSubstr("10.0.0.2:7000@8000 master - 0 0 0 connected 8192-16383\n"));
  EXPECT_THAT(ask("CLUSTER SLOTS"), HasSubstr(":8192\r\n:16383\r\n*3\r\n$8\r\n10.0.0.2\r\n"));
  EXPECT_THAT(ask("CLUSTER REPLICAS " + std::string(39, '0') + "2"), HasSubstr("10.0.0.1:7000"));
  EXPECT_THAT(ask("CLUSTER INFO"), HasSubstr("cluster_size:2\r\n"));
}

TEST_F(ShardRouting, SentinelAndOrderedTablesAreRefused) {
  set_state(ShardState::kServing);
  EXPECT_THAT(ask("SENTINEL MASTERS"), StartsWith("-ERR SENTINEL is not available"));
  EXPECT_THAT(ask("RAM.CREATE t ORDERED"), StartsWith("-ERR RAM.CREATE is not available"));
}

TEST_F(ShardRouting, AShardWithoutMembersIsDown) {
  ShardSelf self;
  self.name = "left";
  self.range = {0, kHalf};
  fake_node().cluster().set_shard(self, {ShardRow{.name = "right", .first = kHalf}});
  EXPECT_EQ(ask("GET a"), kUnserved + "shard right has not been restored yet\r\n");
  EXPECT_EQ(ask("SET b 1"), "+OK\r\n");
}

TEST_F(ShardRouting, ARestoreWritesInTransactionsUntilTheShardHasSlots) {
  EXPECT_THAT(ask("GET a"), StartsWith(kUnserved));
  EXPECT_EQ(ask("RAM.SHARD RESTORE"), "+OK\r\n");
  EXPECT_THAT(ask("MULTI\r\nMSET a 1 b 2\r\nEXEC\r\nGET b"), EndsWith("*1\r\n+OK\r\n$1\r\n2\r\n"));
  for (const char* line : {"SET b 3", "INCRBYFLOAT b 1", "FLUSHALL", "EVAL x 1 b"}) {
    EXPECT_THAT(ask(line), HasSubstr("only between MULTI and EXEC")) << line;
  }
  finish_split();
  for (const char* line : {"GET b", "ACL SETUSER app on", "FUNCTION FLUSH", "RAM.SHARD RESTORE"}) {
    EXPECT_EQ(ask(line), "-" + std::string(kRestoreIsOver) + "\r\n") << line;
  }
  EXPECT_THAT(ask(connect(), "RAM.SHARD RESTORE\r\n"), StartsWith("-ERR only a node"));
}

TEST_F(ShardRouting, ARestoresWriteThatARepairOvertakesIsNotApplied) {
  TestClient& keys = connect();
  TestClient& users = connect();
  for (TestClient* client : {&keys, &users}) ask(*client, "RAM.SHARD RESTORE\r\n");
  keys.type("MULTI\r\nSET b restored\r\nEXEC\r\n");
  users.type("ACL SETUSER revoked on\r\n");
  front_->turn();
  finish_split();
  EXPECT_THAT(all_replies(keys, ""), EndsWith("*-1\r\n")) << "the key was restored";
  EXPECT_THAT(all_replies(users, ""), HasSubstr(kRestoreIsOver)) << "the user was restored";
  EXPECT_FALSE(node_->moment().peek("0", "b").exists());
}

TEST_F(ShardRouting, TheStoredRulesOfDefaultAreThoseOfAclList) {
  const std::string rules(kRulesOfAnybody);
  EXPECT_THAT(ask("ACL LIST"), EndsWith("user default " + rules + "\r\n"));
  EXPECT_THAT(ask("RAM.SHARD DEFAULTRULES"), EndsWith("\n" + rules + "\r\n"));
  ask("ACL SETUSER default -keys");
  EXPECT_THAT(ask("RAM.SHARD DEFAULTRULES"), EndsWith(rules + " -keys\r\n"));
  ask("ACL SETUSER default -acl|list");
  EXPECT_THAT(ask("RAM.SHARD DEFAULTRULES"), StartsWith("-NOPERM"));
}

TEST(ShardMessages, DecodeOnlyIfTheyAreWhole) {
  ShardReport report;
  report.copies = {{"b", "b1", "", "10.0.0.4:7000"}};
  report.calls = {{{3, 4}, map_row("b", kHalf), ShardState::kServing, "a", true}};
  report.in_doubt = report.has_no_data = true;
  const std::string full = encode_shard_report(report);
  const ShardReport read = decode_shard_report(full).value_or(ShardReport());
  EXPECT_EQ(read.calls, report.calls);
  EXPECT_EQ(encode_shard_report(read), full);
  for (size_t size = 0; size < full.size(); ++size) {
    EXPECT_FALSE(decode_shard_report(full.substr(0, size))) << size;
  }

  DumpPart part{{.name = "a", .range = kAllSlots}, {}};
  part.settings = {{"maxmemory-policy", "noeviction"}};
  part.rivals = {"shard b"};
  const std::string bytes = encode_dump_part(part);
  EXPECT_EQ(encode_dump_part(decode_dump_part(bytes).value_or(DumpPart())), bytes);
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode_dump_part(bytes.substr(0, size))) << size;
  }
}

// The tools of later versions read these.
TEST(ShardMessages, WhatVersion05AppendsHasItsGoldenBytes) {
  using namespace std::string_literals;
  const auto u64 = [](char low) { return low + std::string(7, '\0'); };
  const ShardRow row{.name = "b", .first = 1, .split_id = {5, 6}, .end = 2, .epoch = 7};
  const std::string row_bytes =
      "\1b\1\0"s + u64(5) + u64(6) + std::string(40, '\0') + "\0\2\0"s + u64(7);
  ShardReport report;
  report.copies = {{"b", "b1", "", "h:1"}};
  report.calls = {{{3, 4}, row, ShardState::kDoubt, "a", false}};
  report.has_no_data = true;
  EXPECT_THAT(encode_shard_report(report), testing::EndsWith("\1\1b\2b1\0\3h:1\1\1"s + u64(3) +
                                                             u64(4) + row_bytes + "\5\1a\0"s));

  DumpPart part{{.name = "a", .range = kAllSlots}, {}};
  std::string plain = encode_dump_part(part);
  plain.resize(plain.size() - 2);  // without the two counts
  part.settings = {{"name", "value"}};
  part.rivals = {"x", "yz"};
  EXPECT_EQ(encode_dump_part(part), plain + "\1\4name\5value\2\1x\2yz");
}

}  // namespace shard_routing
}  // namespace
}  // namespace ram::resp
