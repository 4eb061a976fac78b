// MULTI, EXEC and WATCH on the real state machine, with the node's answers in every order.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <string>
#include <vector>

#include "base/limits.h"
#include "ram/attempt.h"
#include "ram/list.h"
#include "resp/exec/on_attempt.h"
#include "resp/registry/command_table.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

class Transactions : public FrontTest {
 protected:
  // Runs `lines`, one command each, in a MULTI. Returns the reply to EXEC.
  std::string run(TestClient& client, const std::string& lines) {
    const std::string replies = ask(client, "MULTI\r\n" + lines + "EXEC\r\n");
    const size_t last = replies.rfind("+QUEUED\r\n");
    return last == std::string::npos ? replies.substr(5) : replies.substr(last + 9);
  }
  // Another client commits `write` before each of the next `times` writes.
  static void inject_conflicts(int times, const Batch& write) {
    fake_node().write_status = [times, write]() mutable {
      if (times-- > 0) (void)fake_node().cluster().commit(Batch(write));
      return Status();
    };
  }
  // Collects replies until they end with `end`. They come from worker threads.
  std::string all_of(TestClient& client, std::string_view end) {
    std::string replies;
    while (!replies.ends_with(end)) {
      settle();
      replies += client.replies();
    }
    return replies;
  }
  std::string run(const std::string& lines) {
    if (clients_.empty()) connect();
    return run(*clients_.front(), lines);
  }
};

TEST_F(Transactions, AreAppliedTogetherAndAnswerEachCommand) {
  EXPECT_EQ(ask(connect(), "MULTI\r\nSET a 1\r\nINCR a\r\nGET a\r\n"),
            "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n");
  TestClient& other = connect();
  EXPECT_EQ(ask(other, "GET a\r\n"), "$-1\r\n");
  EXPECT_EQ(ask("EXEC"), "*3\r\n+OK\r\n:2\r\n$1\r\n2\r\n");
  EXPECT_EQ(ask(other, "GET a\r\n"), "$1\r\n2\r\n");
  EXPECT_EQ(ask("EXEC"), "-ERR EXEC without MULTI\r\n");
}

// A logged transaction cannot conflict, so it takes one commit whatever other clients do.
TEST_F(Transactions, WritesAndReadsOfKeysAreOneCommit) {
  ask("SET n 5");
  const size_t commits = fake_node().commits;
  TestClient& client = *clients_.front();
  client.type("MULTI\r\nINCR n\r\nGET n\r\nTTL n\r\nEXISTS n none n\r\nMGET n none\r\nEXEC\r\n");
  front_->turn();
  ask(connect(), "INCR n\r\n");
  settle();
  EXPECT_THAT(client.replies(),
              HasSubstr("*5\r\n:6\r\n$1\r\n6\r\n:-1\r\n:2\r\n*2\r\n$1\r\n6\r\n$-1"));
  EXPECT_EQ(fake_node().commits, commits + 2);
}

// Otherwise a handler that asks twice for each of many keys would take quadratic time.
TEST_F(Transactions, FindTheLastCapturedKeyAgainWithoutASearch) {
  const std::vector<std::string_view> keys = {"a", "b", "a"};
  const std::vector<Answer> answers(keys.size());
  Captured captured{.what = Capture::kValue, .keys = keys, .answers = answers};
  for (const size_t at : {0U, 0U, 1U, 1U, 2U, 2U})
    EXPECT_EQ(&captured.find(keys[at]), &answers[at]);
}

TEST_F(Transactions, LeaveTheLoopForLongWorkOnACollection) {
  const std::string long_element(10'000, 'x');
  const std::vector<std::vector<std::string_view>> requests = {
      {"LREM", "l", "0", long_element},
      {"RAM.IN", "0", "LINSERT", "l", "BEFORE", long_element, "new"},
      {"RAM.ONCE", "token", "LREM", "l", "0", long_element},
      {"RAM.ONCE", "token", "COPY", "l", "copy"}};
  for (const std::vector<std::string_view>& words : requests) {
    for (const bool is_on_loop : {true, false}) {
      Attempt attempt = front_->node().attempt();
      const std::vector<std::string_view> elements(3'000, "1");
      ASSERT_TRUE(attempt.apply(Batch().list("0", "l").push(ListEnd::kBack, elements)).ok());
      const RequestContext context{.clock = &front_->clock()};
      UpdateCall call{.context = context,
                      .attempt = attempt,
                      .table = "0",
                      .words = words,

                      .is_on_loop = is_on_loop};
      const std::string reply = reply_on_attempt(*find_command(words), call, Version::k2);
      EXPECT_EQ(call.needs_worker, is_on_loop) << words[0];
      EXPECT_EQ(reply.substr(0, 1), is_on_loop ? "" : ":") << words[0];
    }
  }
}

// Also finds a row whose Capture does not fit its handler.
TEST_F(Transactions, EveryCapturedReadAnswersAsItDoesAlone) {
  ask("SET 1 hello PX 5000");
  size_t compared = 0;
  for (const Command& command : command_table()) {
    if (!command.is<ReadHandler>() || !command.keys.any()) continue;
    if (command.capture == Capture::kNothing) continue;
    // The words are numbers, so they serve as keys and as offsets. Key 0 is absent.
    for (const char* word : {" 1", " 0"}) {
      std::string line(command.name);
      std::ranges::replace(line, '|', ' ');
      for (int i = command.is_subcommand() ? 2 : 1; i < std::abs(command.arity); ++i) line += word;
      const std::string alone = ask(line);
      // An optimistic transaction would conflict with this write, and commit twice.
      inject_conflicts(
          1, Batch().put_keeping_end("0", "1", "hello").put("0", "0", "").erase("0", "0"));
      const size_t commits = fake_node().commits;
      EXPECT_EQ(run("SET other x\r\n" + line + "\r\n"), "*2\r\n+OK\r\n" + alone) << line;
      EXPECT_EQ(fake_node().commits, commits + 1) << line;
      ++compared;
    }
  }
  EXPECT_GT(compared, 40U);
}

TEST_F(Transactions, CapturedReadsSeeTheWritesBeforeThem) {
  EXPECT_EQ(run("GETRANGE a 0 1\r\nSET a hello\r\nGETRANGE a 0 1\r\nGETRANGE a x 1\r\n"
                "SET b help\r\nLCS b a\r\nMGET b none b\r\n"),
            "*7\r\n$0\r\n\r\n+OK\r\n$2\r\nhe\r\n-ERR value is not an integer or out of range\r\n"
            "+OK\r\n$3\r\nhel\r\n*3\r\n$4\r\nhelp\r\n$-1\r\n$4\r\nhelp\r\n");
}

TEST_F(Transactions, OneBitOfALargeValueIsNotCaptured) {
  ask("SETBIT a 100000 1");
  inject_conflicts(1, Batch().append("0", "a", "x"));
  const size_t commits = fake_node().commits;
  clients_.front()->type("MULTI\r\nSET b 1\r\nGETBIT a 100000\r\nEXEC\r\n");
  all_of(*clients_.front(), "*2\r\n+OK\r\n:1\r\n");
  EXPECT_EQ(fake_node().commits, commits + 2) << "it was optimistic, and conflicted once";
}

TEST_F(Transactions, PartsOfAPagedStringAreCapturedWithoutAConflict) {
  ask("SETBIT a 1000000 1");
  inject_conflicts(1, Batch().append("0", "a", "x"));
  const size_t commits = fake_node().commits;
  clients_.front()->type(
      "MULTI\r\nGETBIT a 7\r\nSETBIT a 7 1\r\nGETBIT a 7\r\nSTRLEN a\r\nEXEC\r\n");
  all_of(*clients_.front(), "*4\r\n:0\r\n:0\r\n:1\r\n:125002\r\n");
  EXPECT_EQ(fake_node().commits, commits + 1);
}

TEST_F(Transactions, ScriptsCallControlCommandsThatTheirRowAllows) {
  TestClient& client = connect();
  client.type("EVAL \"return redis.call('INFO', 'cluster')\" 0\r\nPING\r\n");
  EXPECT_THAT(all_of(client, "+PONG\r\n"), HasSubstr("# Cluster\r\ncluster_enabled:0"));
  client.type("EVAL \"return redis.call('ROLE')\" 0\r\nPING\r\n");
  EXPECT_THAT(all_of(client, "+PONG\r\n"), HasSubstr("not allowed from script"));
}

TEST_F(Transactions, ACommandThatFailsLeavesTheOthersStanding) {
  ask("SET text x");
  EXPECT_EQ(
      run("SET a 1\r\nINCR text\r\nSET a 1 q\r\nSETNX a 2\r\nINCR a\r\n"),
      "*5\r\n+OK\r\n-ERR value is not an integer or out of range\r\n-ERR syntax error\r\n:0\r\n"
      ":2\r\n");
  EXPECT_EQ(ask("MGET a text"), "*2\r\n$1\r\n2\r\n$1\r\nx\r\n");
}

TEST_F(Transactions, AWrongCommandRefusesAll) {
  const std::string aborted = "-EXECABORT Transaction discarded because of previous errors.\r\n";
  EXPECT_EQ(run("NOSUCH\r\nSET a 1\r\n"), aborted);
  EXPECT_EQ(ask("MULTI\r\nSET a 1\r\nSET a\r\nEXEC"),
            "+OK\r\n+QUEUED\r\n-ERR wrong number of arguments for 'set' command\r\n" + aborted);
  EXPECT_EQ(ask("EXISTS a"), ":0\r\n");
  EXPECT_EQ(
      ask("MULTI\r\nSET a 1\r\nEXEC now\r\nEXISTS a"),
      "+OK\r\n+QUEUED\r\n-EXECABORT Transaction discarded because of: wrong number of arguments "
      "for 'exec' command\r\n:0\r\n");
  EXPECT_EQ(ask("MULTI\r\nSET a 1\r\nDISCARD\r\nEXISTS a"), "+OK\r\n+QUEUED\r\n+OK\r\n:0\r\n");
  EXPECT_EQ(ask("MULTI\r\nSET a 1\r\nRESET\r\nEXISTS a"), "+OK\r\n+QUEUED\r\n+RESET\r\n:0\r\n");
}

TEST_F(Transactions, WhatMayStandOutsideMayStandInside) {
  EXPECT_EQ(run("SET a 1\r\nKEYS *\r\nDBSIZE\r\nDEL a\r\nSCAN 0\r\nSET b 2\r\n"),
            "*6\r\n+OK\r\n*1\r\n$1\r\na\r\n:1\r\n:1\r\n*2\r\n$1\r\n0\r\n*0\r\n+OK\r\n");
  EXPECT_EQ(run("PING\r\nECHO x\r\nSET a 1 NX GET\r\nSET a 2 NX GET\r\nWAIT 1 0\r\n"),
            "*5\r\n+PONG\r\n$1\r\nx\r\n$-1\r\n$1\r\n1\r\n:2\r\n");
  EXPECT_THAT(run("INFO server\r\nGET a\r\n"), HasSubstr("redis_version"));
  EXPECT_EQ(run("SELECT u\r\nSET a 3\r\nSELECT 0\r\nGET a\r\nSELECT u\r\n"),
            "*5\r\n+OK\r\n+OK\r\n+OK\r\n$1\r\n1\r\n+OK\r\n");
  EXPECT_EQ(ask("GET a"), "$1\r\n3\r\n");
  EXPECT_EQ(
      run("EXPIRE a 100\r\nTTL a\r\nPERSIST a\r\nPTTL a\r\nGETEX a\r\nTYPE a\r\nSTRLEN a\r\n"),
      "*7\r\n:1\r\n:100\r\n:1\r\n:-1\r\n$1\r\n3\r\n+string\r\n:1\r\n");
  EXPECT_THAT(run("RAM.GETREV a\r\nRAM.CAS a 0 1\r\nFLUSHALL\r\nFLUSHALL x\r\n"),
              testing::EndsWith("$-1\r\n+OK\r\n-ERR syntax error\r\n"));
  EXPECT_EQ(run(""), "*0\r\n");
}

TEST_F(Transactions, WhatOnlyReadsIsOfOneMomentAndSendsNoWrite) {
  ask("MSET a 1 b 1");
  const size_t commits = fake_node().commits;
  TestClient& client = *clients_.front();
  client.type("MULTI\r\nGET a\r\nGET b\r\nEXEC\r\n");
  settle();
  EXPECT_THAT(client.replies(), testing::EndsWith("*2\r\n$1\r\n1\r\n$1\r\n1\r\n"));
  EXPECT_EQ(fake_node().commits, commits);
  EXPECT_GT(fake_node().fences, 0u);
}

TEST_F(Transactions, AMultiOfReadsWaitsOnlyForWritesOfItsKeys) {
  ask("MSET a 1 b 2");
  fake_node().lease = true;
  const auto barriers = [this](const std::string& pending, const std::string& commands) {
    fake_node().unapplied_keys = {pending};
    const size_t before = fake_node().fences;
    run(commands);
    fake_node().unapplied_keys.clear();
    return fake_node().fences - before;
  };
  EXPECT_EQ(barriers("other", "GET a\r\nPING\r\nMGET a b\r\n"), 0U);
  EXPECT_EQ(barriers("b", "GET a\r\nMGET a b\r\n"), 1U) << "it missed a write of its key";
  for (const char* const unnamed : {"DBSIZE", "SCAN 0", "SORT_RO l BY w*", "SELECT 0"}) {
    EXPECT_EQ(barriers("other", std::string("GET a\r\n") + unnamed + "\r\n"), 1U)
        << unnamed << " missed a write of a key that it does not name";
  }
  EXPECT_EQ(barriers("other", "MGET a b c d e f g h i j k l m n o p\r\n"), 0U);
  EXPECT_EQ(barriers("other", "MGET a b c d e f g h i j k l m n o p\r\nGET q\r\n"), 1U);
  ask("WATCH b");
  EXPECT_EQ(barriers("other", "GET a\r\n"), 0U);
  ask("WATCH b");
  EXPECT_EQ(barriers("b", "GET a\r\n"), 1U) << "it missed a write of a watched key";
  fake_node().lease = false;
  EXPECT_EQ(barriers("other", "GET a\r\n"), 1U) << "it read without a lease";
}

// The scan reads a snapshot. If another client writes before the commit, it runs again on a new
// one.
TEST_F(Transactions, WhatLooksAtAWholeTableRunsAgainWhenThatChanges) {
  TestClient& client = connect();
  inject_conflicts(1, Batch().put("0", "theirs", "1"));
  client.type("MULTI\r\nDBSIZE\r\nSET mine 1\r\nDBSIZE\r\nEXEC\r\n");
  EXPECT_THAT(all_of(client, ":2\r\n"), testing::EndsWith("*3\r\n:1\r\n+OK\r\n:2\r\n"));
}

TEST_F(Transactions, FailAsAWholeWhenTheNodeDoes) {
  connect();
  fake_node().write_status = [] { return Status::unavailable("no majority"); };
  EXPECT_EQ(run("SET a 1\r\nPING\r\n"), "-CLUSTERDOWN no majority\r\n");
  fake_node().write_status = [] { return Status::unknown_outcome("perhaps"); };
  EXPECT_EQ(run("SET a 1\r\nDBSIZE\r\n"), "-INDOUBT perhaps\r\n");
  fake_node().write_status = nullptr;
  fake_node().fence_status = [] { return Status::joining("not yet"); };
  EXPECT_EQ(run("GET a\r\n"), "-LOADING not yet\r\n");
  fake_node().fence_status = nullptr;
  EXPECT_EQ(ask("GET a"), "$-1\r\n");
}

TEST_F(Transactions, RunAsAnAttemptIfTheirStepsAreInvalid) {
  connect();
  int refused = 0;
  fake_node().write_status = [&refused] {
    return ++refused == 1 ? Status::invalid("too large") : Status();
  };
  EXPECT_EQ(run("SET a 1\r\nINCR a\r\nGET a\r\n"), "*3\r\n+OK\r\n:2\r\n$1\r\n2\r\n");
  refused = 0;
  fake_node().write_status = [] { return Status::invalid("too large"); };
  EXPECT_EQ(run("SET a 1 EX 5\r\n"), "-ERR too large\r\n");
}

// ---- commands that run as optimistic transactions ----

TEST_F(Transactions, AnAttemptAloneIsAnsweredWhenItHasTakenEffect) {
  ask("SET a 1");
  TestClient& client = *clients_.front();
  client.type("INCRBYFLOAT a 0.5\r\nGET a\r\n");
  front_->turn();
  fake_node().run_fences();
  front_->turn();
  EXPECT_EQ(client.replies(), "");
  settle();
  EXPECT_EQ(client.replies(), "$3\r\n1.5\r\n$3\r\n1.5\r\n");
  EXPECT_EQ(ask("INCRBYFLOAT a x"), "-ERR value is not a valid float\r\n");
  fake_node().write_status = [] { return Status::unknown_outcome("perhaps"); };
  EXPECT_EQ(ask("INCRBYFLOAT a 1"), "-INDOUBT perhaps\r\n");
}

// A node gets no update of the cluster time while no key expires and no client writes.
TEST_F(Transactions, AnEndThatWasJustSetIsPassedOnAsItWasAskedFor) {
  fake_node().write_status = [] {
    fake_node().pass(std::chrono::seconds(3));
    return Status();
  };
  run("SET t v PX 2000\r\nRENAME t a\r\nCOPY a b\r\nSET c v\r\nPEXPIRE c 2000\r\nMOVE c u\r\n");
  EXPECT_EQ(ask("PTTL a\r\nPTTL b"), ":2000\r\n:2000\r\n");
  EXPECT_EQ(ask(connect(), "SELECT u\r\nPTTL c\r\n"), "+OK\r\n:2000\r\n");
  // An existing deadline is kept exactly, even if it looks like a new one.
  fake_node().write_status = [] {
    fake_node().pass(std::chrono::milliseconds(500));
    return Status();
  };
  run("SET t v PX 2000\r\nRENAME a d\r\n");
  EXPECT_EQ(ask("PTTL t\r\nPTTL d"), ":2000\r\n:1500\r\n");
}

TEST_F(Transactions, AnAttemptThatDoesTooMuchIsRefused) {
  for (const char* key : {"a", "b", "c"}) {
    ask("SETRANGE " + std::string(key) + " 12582912 x");
    ask("COPY " + std::string(key) + " whole-" + key);
  }
  ask("SET t 1 EX 1000");
  EXPECT_THAT(
      run("APPEND whole-a x\r\nAPPEND whole-b x\r\nAPPEND whole-c x\r\nINCRBYFLOAT t 1\r\n"),
      StartsWith("-ERR"));
  EXPECT_EQ(ask("GET t"), "$1\r\n1\r\n");
}

TEST_F(Transactions, AnAttemptRunsAgainWhenOthersCameBetween) {
  ask("SET a 1");
  const size_t commits = fake_node().commits;
  TestClient& client = *clients_.front();
  inject_conflicts(1, Batch().append("0", "a", "0"));
  client.type("INCRBYFLOAT a 1\r\n");
  EXPECT_EQ(all_of(client, "11\r\n"), "$2\r\n11\r\n");
  EXPECT_EQ(ask("GET a"), "$2\r\n11\r\n");
  EXPECT_GT(fake_node().commits, commits + 1);
}

// It moves to the script threads, where conflicting transactions take turns.
TEST_F(Transactions, AnAttemptThatKeepsConflictingCommitsEventually) {
  ask("SET a ....");
  TestClient& client = *clients_.front();
  inject_conflicts(10, Batch().append("0", "a", "!"));
  client.type("MULTI\r\nINCRBYFLOAT f 1\r\nSETRANGE a 0 x\r\nPING\r\nGET a\r\nEXEC\r\n");
  EXPECT_THAT(all_of(client, "!\r\n"),
              testing::EndsWith("*4\r\n$1\r\n1\r\n:14\r\n+PONG\r\n$14\r\nx...!!!!!!!!!!\r\n"));
}

TEST_F(Transactions, MeanTheSameAfterAConflictOrWithAScript) {
  TestClient& client = connect();
  inject_conflicts(1, Batch().append("0", "a", "!"));
  for (const std::string first : {"COPY a copy REPLACE", "EVAL \"return 1\" 0"}) {
    client.type("MULTI\r\n" + first +
                "\r\nDEL c\r\nRAM.CAS c 0 v\r\nRAM.OWN o v\r\nECHO end\r\nEXEC\r\n");
    const std::string replies = all_of(client, "end\r\n");
    const std::string revision =
        ":" + std::to_string(node_->moment().last_change("0", "c")) + "\r\n";
    EXPECT_THAT(replies, testing::EndsWith(revision + revision + "$3\r\nend\r\n")) << first;
  }
}

TEST_F(Transactions, AnAttemptThatTakesLongHoldsUpNobody) {
  TestClient& client = connect();
  TestClient& other = connect();
  fake_node().lease = true;
  client.type(
      "MULTI\r\nINCRBYFLOAT f 1\r\nSETRANGE a 0 xxx\r\nSETRANGE a 1 y\r\nGET a\r\nEXEC\r\n");
  other.type("PING\r\n");
  clock_.run(std::chrono::milliseconds(1));
  front_->turn();
  clock_.run({});
  front_->turn();
  EXPECT_EQ(other.replies(), "+PONG\r\n");
  std::string replies = client.replies();
  EXPECT_EQ(replies, "");
  while (!replies.ends_with("xyx\r\n")) {
    settle();
    replies += client.replies();
  }
  EXPECT_EQ(replies,
            "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n"
            "*4\r\n$1\r\n1\r\n:3\r\n:3\r\n$3\r\nxyx\r\n");
}

TEST_F(Transactions, WhatRunsOnceIsAnsweredAgain) {
  EXPECT_EQ(ask("RAM.ONCE t1 INCR a"), ":1\r\n");
  EXPECT_EQ(ask("RAM.ONCE t1 INCR a"), ":1\r\n");
  EXPECT_EQ(ask(connect(), "RAM.ONCE t1 INCR a\r\n"), ":1\r\n");
  EXPECT_EQ(ask("RAM.ONCE t2 INCR a"), ":2\r\n");
  EXPECT_THAT(ask("RAM.ONCE t2 INCR b"),
              StartsWith("-ERR this token was used with another command"));
  ask("SET word x");
  EXPECT_THAT(ask("RAM.ONCE t3 INCR word"), StartsWith("-ERR value is not an integer"));
  ask("SET word 7");
  EXPECT_EQ(ask("RAM.ONCE t3 INCR word"), ":8\r\n");
  EXPECT_EQ(run("INCR a\r\nRAM.ONCE t4 INCR a\r\nRAM.ONCE t4 INCR a\r\n"),
            "*3\r\n:3\r\n:4\r\n:4\r\n");
  EXPECT_EQ(ask("DBSIZE"), ":2\r\n");
}

TEST_F(Transactions, WhatRunsOnceIsACommandOfKeys) {
  EXPECT_THAT(ask("RAM.ONCE t SCRIPT FLUSH"), StartsWith("-ERR RAM.ONCE runs only one write"));
  EXPECT_THAT(ask("RAM.ONCE t PING"), StartsWith("-ERR RAM.ONCE runs only one write"));
  EXPECT_THAT(ask("RAM.ONCE t RAM.ONCE u INCR a"), StartsWith("-ERR RAM.ONCE runs"));
  EXPECT_THAT(ask("RAM.ONCE t GET"), HasSubstr("wrong number of arguments for 'get'"));
  EXPECT_THAT(ask("RAM.ONCE t KEYS *"), StartsWith("-ERR a read needs no RAM.ONCE"));
  EXPECT_THAT(ask("RAM.ONCE t NONSENSE a"), StartsWith("-ERR unknown command"));
  ask("SETRANGE long 69999 x");
  EXPECT_THAT(ask("RAM.ONCE t GETDEL long"), StartsWith("$70000\r\n"));
  EXPECT_THAT(ask("RAM.ONCE t GETDEL long"), HasSubstr("took effect"));
}

TEST_F(Transactions, AnAttemptLeavesWhatIsWatched) {
  ask("WATCH a");
  ask("INCRBYFLOAT b 1");
  ask(connect(), "SET a 1\r\n");
  EXPECT_EQ(run("GET b\r\n"), "*-1\r\n");
}

TEST_F(Transactions, AnAttemptIsAPartLikeAnyOther) {
  EXPECT_EQ(run("SET a hello\r\nSETRANGE a 1 ipp\r\nGET a\r\nSETRANGE a x x\r\nSET a 1 NX GET\r\n"
                "SELECT u\r\nSETRANGE a 2 x\r\nSELECT 0\r\nSTRLEN a\r\nINCRBYFLOAT f 1\r\n"),
            "*10\r\n+OK\r\n:5\r\n$5\r\nhippo\r\n-ERR value is not an integer or out of range\r\n"
            "$5\r\nhippo\r\n+OK\r\n:3\r\n+OK\r\n:5\r\n$1\r\n1\r\n");
}

TEST_F(Transactions, ReplyInResp3AsWell) {
  ask("HELLO 3");
  EXPECT_EQ(run("GET none\r\nCONFIG GET save\r\n"), "*2\r\n_\r\n%1\r\n$4\r\nsave\r\n$0\r\n\r\n");
  ask("WATCH a");
  ask(connect(), "SET a 1\r\n");
  EXPECT_EQ(run("GET a\r\n"), "_\r\n");
}

TEST_F(Transactions, AClientThatWantsNoReplyGetsNone) {
  EXPECT_EQ(ask("MULTI\r\nSET a 1"), "+OK\r\n+QUEUED\r\n");
  EXPECT_EQ(ask("EXEC\r\nCLIENT REPLY SKIP\r\nMULTI\r\nGET a\r\nEXEC"),
            "*1\r\n+OK\r\n+QUEUED\r\n*1\r\n$1\r\n1\r\n");
}

TEST_F(Transactions, AConnectionMayGoWhileItsTransactionIsUnderWay) {
  for (const char* lines : {"SET a 1\r\n", "GET a\r\n", "SET a 1\r\nKEYS *\r\n", "INFO\r\n"}) {
    TestClient& client = connect();
    client.type("MULTI\r\n" + std::string(lines) + "EXEC\r\n");
    front_->turn();
    clients_.pop_back();
    settle();
  }
  EXPECT_EQ(front_->report().waiting_commands, 0u);
}

TEST_F(Transactions, ABlockThatArrivesWithItsExecIsAnsweredInOneWrite) {
  TestClient& client = connect();
  const std::string expected = "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n";
  for (const char* before : {"PING\r\n", "WATCH k\r\n"}) {
    ask(client, before);
    client.wire.largest = 0;
    client.type("MULTI\r\nSET a 1\r\nSET b 1\r\nEXEC\r\n");
    front_->turn();
    EXPECT_EQ(client.replies(), "") << before;
    settle();
    EXPECT_EQ(client.replies(), expected) << before;
    EXPECT_EQ(client.wire.largest, expected.size()) << before;
  }
}

TEST_F(Transactions, OtherRepliesDoNotWaitForExec) {
  fake_node().lease = true;  // without it, PING waits for the node
  TestClient& client = connect();
  client.type("PING\r\nMULTI\r\nSET a 1\r\nEXEC\r\n");
  front_->turn();
  EXPECT_EQ(client.replies(), "+PONG\r\n+OK\r\n+QUEUED\r\n");
  settle();
  EXPECT_EQ(client.replies(), "*1\r\n+OK\r\n");
}

TEST_F(Transactions, AnotherCommandsOkIsNotTakenForThatOfMulti) {
  const auto replies_before_exec = [this](const std::string& first) {
    TestClient& client = connect();
    client.type(first + "CLIENT REPLY SKIP\r\nMULTI\r\nSET a 1\r\nEXEC\r\n");
    front_->turn();
    const std::string early = client.replies();
    settle();
    return early;
  };
  EXPECT_EQ(replies_before_exec(""), "");
  EXPECT_EQ(replies_before_exec("SELECT 0\r\n"), "+OK\r\n+QUEUED\r\n");
}

// ---- WATCH ----

TEST_F(Transactions, AConflictThatTheNodeHasAppliedCostsNoCommit) {
  fake_node().lease = true;
  TestClient& client = connect();
  TestClient& other = connect();
  // The key is absent at the first WATCH.
  for (const char* change : {"SET k 1\r\n", "INCR k\r\n", "DEL k\r\n"}) {
    ask(client, "WATCH k\r\n");
    ask(other, change);
    const size_t commits = fake_node().commits;
    EXPECT_EQ(run(client, "SET done 1\r\n"), "*-1\r\n") << change;
    EXPECT_EQ(fake_node().commits, commits) << change;
  }
  ask(client, "WATCH k\r\n");
  EXPECT_EQ(run(client, "SETNX done 1\r\n"), "*1\r\n:1\r\n");
}

TEST_F(Transactions, AConflictDoesNotHideTheLossOfTheQuorum) {
  TestClient& client = connect();
  ask(client, "SET k 1\r\nWATCH k\r\n");
  ask(connect(), "SET k 2\r\n");
  fake_node().lease = false;
  fake_node().write_status = [] { return Status::unavailable("no majority"); };
  EXPECT_EQ(run(client, "SET done 1\r\n"), "-CLUSTERDOWN no majority\r\n")
      << "it answered without a quorum";
}

TEST_F(Transactions, AConflictDoesNotHideThatWritesAreRefused) {
  fake_node().lease = true;
  TestClient& client = connect();
  ask(client, "SET k 1\r\nWATCH k\r\n");
  ask(connect(), "SET k 2\r\n");
  fake_node().write_room = 0;
  fake_node().write_status = [] { return Status::out_of_memory("full"); };
  EXPECT_THAT(run(client, "SET done 1\r\n"), testing::StartsWith("-OOM"));
}

TEST_F(Transactions, WatchSeesEveryChange) {
  const auto is_seen = [this](const std::string& before, const std::string& change) {
    TestClient& client = connect();
    TestClient& other = connect();
    ask(other, "FLUSHALL\r\nSET bystander 1 EX 1000\r\n" + before);
    ask(client, "WATCH k\r\n");
    ask(other, change);
    const std::string exec = run(client, "SET done 1\r\n");
    EXPECT_EQ(ask(other, "EXISTS done\r\n"), exec == "*1\r\n+OK\r\n" ? ":1\r\n" : ":0\r\n");
    return exec == "*-1\r\n";
  };
  EXPECT_TRUE(is_seen("SET k 1\r\n", "SET k 2\r\n"));
  EXPECT_TRUE(is_seen("SET k 1\r\n", "SET k 1\r\n"));
  EXPECT_TRUE(is_seen("SET k 1\r\n", "DEL k\r\n"));
  EXPECT_TRUE(is_seen("SET k 1\r\n", "DEL k\r\nSET k 1\r\n"));
  EXPECT_TRUE(is_seen("SET k 1\r\n", "FLUSHALL\r\n"));
  EXPECT_TRUE(is_seen("SET k 1\r\n", "EXPIRE k 100\r\n"));
  EXPECT_TRUE(is_seen("SET k 1 EX 100\r\n", "EXPIRE k 200\r\n"));
  EXPECT_TRUE(is_seen("SET k 1 EX 100\r\n", "PERSIST k\r\n"));
  EXPECT_TRUE(is_seen("", "SET k 1\r\n"));
  EXPECT_TRUE(is_seen("", "SET k 1\r\nDEL k\r\n"));
  EXPECT_TRUE(is_seen("SET k 1\r\nDEL k\r\n", "SET k 1\r\nDEL k\r\n"));

  EXPECT_FALSE(is_seen("SET k 1\r\n", "GET k\r\nSETNX k 2\r\nSET other 1\r\nDEL bystander\r\n"));
  EXPECT_FALSE(is_seen("", "DEL k\r\nSET other 1\r\nPERSIST k\r\n"));
  EXPECT_FALSE(is_seen("SET k 1\r\n", "SELECT u\r\nSET k 2\r\nSELECT 0\r\n"));
}

TEST_F(Transactions, WatchSeesAKeyEnd) {
  ask("SET k 1 PX 50");
  ask("WATCH k");
  pass(std::chrono::milliseconds(60));
  EXPECT_EQ(run("SET done 1\r\n"), "*-1\r\n");
  ask("WATCH k");
  EXPECT_EQ(run("SET done 1\r\n"), "*1\r\n+OK\r\n");
}

// The change and EXEC are under way at once: the log decides.
TEST_F(Transactions, AChangeThatIsUnderWayIsSeen) {
  TestClient& client = connect();
  TestClient& other = connect();
  for (const std::string change : {"SET k 1\r\n", "SET k 2\r\nDEL k\r\n"}) {
    ask(client, "WATCH k\r\n");
    other.type(change);
    front_->turn();
    client.type("MULTI\r\nSET done 1\r\nEXEC\r\n");
    front_->turn();
    settle();
    EXPECT_THAT(client.replies(), testing::EndsWith("*-1\r\n"));
    other.replies();
  }
}

// A client that ignores the reply to WATCH must not overwrite a change that it has not seen.
TEST_F(Transactions, AfterAWatchThatWasRefusedNothingIsApplied) {
  TestClient& client = connect();
  const auto refuse = [&](const std::string& key, const char* why) {
    EXPECT_THAT(ask(client, request({"WATCH", key})), HasSubstr(why));
    fake_node().fence_status = nullptr;
    EXPECT_EQ(run(client, "SET k 1\r\n"), "*-1\r\n") << why;
    EXPECT_EQ(run(client, "SET k 1\r\n"), "*1\r\n+OK\r\n") << why;
  };
  const auto no_majority = [] { return Status::unavailable("no majority"); };
  fake_node().fence_status = no_majority;
  refuse("k", "no majority");
  refuse(std::string(kKeyBytesMax + 1, 'k'), "a key is at most");
  // If there are users, their rights are checked first.
  ask(connect(), "ACL SETUSER app on >pw ~k +@all\r\n");
  EXPECT_EQ(ask(client, "AUTH app pw\r\n"), "+OK\r\n");
  refuse("other", "NOPERM");
  fake_node().fence_status = no_majority;
  refuse("k", "no majority");
}

TEST_F(Transactions, WatchingEndsWithTheNextTransaction) {
  TestClient& client = connect();
  TestClient& other = connect();
  const auto exec_after = [&](const std::string& said) {
    ask(client, "WATCH k\r\n" + said);
    ask(other, "INCR k\r\n");
    return run(client, "GET none\r\n");
  };
  const std::string applied = "*1\r\n$-1\r\n";
  EXPECT_EQ(exec_after(""), "*-1\r\n");
  EXPECT_EQ(run(client, "GET none\r\n"), applied);
  EXPECT_EQ(exec_after("UNWATCH\r\n"), applied);
  EXPECT_EQ(exec_after("MULTI\r\nDISCARD\r\n"), applied);
  EXPECT_EQ(exec_after("MULTI\r\nSET\r\nEXEC\r\n"), applied);
  EXPECT_EQ(exec_after("WATCH other\r\n"), "*-1\r\n");
  EXPECT_EQ(ask(client, "WATCH k\r\nINCR k\r\nMULTI\r\nEXEC\r\n"), "+OK\r\n:6\r\n+OK\r\n*-1\r\n");
  EXPECT_EQ(ask(client, "MULTI\r\nWATCH k\r\nEXEC\r\n"),
            "+OK\r\n-ERR WATCH inside MULTI is not allowed\r\n*0\r\n");
  EXPECT_EQ(ask("MULTI\r\nWATCH a\r\nGET none\r\nEXEC"),
            "+OK\r\n-ERR WATCH inside MULTI is not allowed\r\n+QUEUED\r\n*1\r\n$-1\r\n");
}

// ---- bounds ----

class SmallTransactions : public Transactions {
 protected:
  SmallTransactions() {
    FrontOptions options;
    options.reply_bytes_max = 2'000;
    options.keys_per_turn = 16;
    options.turn_bytes_max = 500;
    make_front(std::move(options));
  }
};

TEST_F(SmallTransactions, TakeAsManyTurnsAsTheyNeed) {
  std::string sets;
  for (int i = 0; i < 100; ++i) sets += "SET key:" + std::to_string(i) + " 1\r\n";
  EXPECT_THAT(run(sets), StartsWith("*100\r\n+OK\r\n"));
  EXPECT_EQ(run("DBSIZE\r\nSET a 1\r\nDBSIZE\r\nDEL key:0 key:1\r\nDBSIZE\r\n"),
            "*5\r\n:100\r\n+OK\r\n:101\r\n:2\r\n:99\r\n");
  const std::string keys = run("KEYS key:*\r\nGET a\r\n");
  EXPECT_THAT(keys, StartsWith("*2\r\n*98\r\n$"));
  EXPECT_THAT(keys, testing::EndsWith("\r\n$1\r\n1\r\n"));
}

TEST_F(SmallTransactions, CountATableWithoutWalkingThroughIt) {
  for (int i = 0; i < 200; ++i) ask("SET key:" + std::to_string(i) + " 1");
  fake_node().lease = true;
  TestClient& client = *clients_.front();
  ask("MULTI\r\nDBSIZE");
  client.type("EXEC\r\n");
  front_->turn();
  EXPECT_EQ(client.replies(), "*1\r\n:200\r\n");
}

TEST_F(SmallTransactions, RepliesThatAreTooLargeRefuseAll) {
  ask("SET large " + std::string(900, 'x'));
  EXPECT_THAT(run("SET a 1\r\nGET large\r\nDBSIZE\r\nGET large\r\nGET large\r\n"),
              StartsWith("-ERR the replies would be larger than 2000 bytes"));
  EXPECT_EQ(ask("EXISTS a"), ":0\r\n");
}

// The node lacks a write, which a read barrier brings.
TEST_F(SmallTransactions, ALimitCountsOnlyOnACurrentSnapshot) {
  fake_node().fence_status = [] {
    return fake_node().cluster().commit(Batch().put("0", "k", "new")).status();
  };
  const auto expect_current = [this](const std::string& lines) {
    ask("SET k " + std::string(900, 'x'));
    TestClient& client = connect();
    client.type("MULTI\r\n" + lines + "GET k\r\nEXEC\r\nPING\r\n");
    EXPECT_THAT(all_of(client, "+PONG\r\n"), testing::EndsWith("$3\r\nnew\r\n+PONG\r\n")) << lines;
  };
  const std::string on_loop = "INCRBYFLOAT n 1\r\n";
  const std::string on_worker = "EVAL \"redis.call('SET', 'a', 1)\" 0\r\n";
  for (const std::string& write : {on_loop, on_worker}) {
    expect_current(write + "GET k\r\nGET k\r\n");
  }
  for (const std::string& write : {on_loop, on_worker}) {
    // The first write is the SET, and the second is the transaction's.
    fake_node().write_status = [writes = 0]() mutable {
      return ++writes == 2 ? Status::invalid("too large") : Status();
    };
    expect_current(write);
  }
}

}  // namespace
}  // namespace ram::resp
