// Pipelined MULTI blocks, conditional SETs, optimistic commands and blocking pops, which share
// commits.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "base/random.h"
#include "ram/list.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

class SharedCommits : public FrontTest {
 protected:
  SharedCommits() : client_(connect()) { fake_node().lease = true; }

  // Commands are separated by commas.
  static std::vector<std::string> requests_of(const std::string& commands) {
    std::vector<std::string> requests;
    std::istringstream all(commands);
    for (std::string command; std::getline(all, command, ',');) {
      std::istringstream words(command);
      requests.push_back(request({std::istream_iterator<std::string>(words), {}}));
    }
    return requests;
  }
  void send(const std::string& commands) {
    for (const std::string& one : requests_of(commands)) client_.type(one);
  }
  // The replies, with a blank for each line end. It also waits for the workers.
  std::string finish() {
    round_trips_ = 0;
    const Pipeline& pipeline = client_.connection.pipeline();
    do {
      do {
        wakes_ = 0;
        front_->turn();
      } while (wakes_ > 0);
      if (fake_node().run_all() > 0) ++round_trips_;
      std::this_thread::yield();
    } while (!pipeline.empty() || pipeline.is_stalled());
    std::string replies = client_.replies();
    std::erase(replies, '\r');
    std::ranges::replace(replies, '\n', ' ');
    return replies;
  }
  std::string run(const std::string& commands) {
    send(commands);
    return finish();
  }
  // Sends `commands`, and applies `write` ahead of their first commit.
  std::string run_behind(const Batch& write, const std::string& commands) {
    send(commands);
    front_->turn();
    EXPECT_TRUE(fake_node().cluster().commit(write).ok());
    return finish();
  }
  // The next writes end with these statuses.
  static void fail_writes(const std::vector<Status>& statuses) {
    fake_node().write_status = [statuses, next = size_t{0}]() mutable {
      return next < statuses.size() ? statuses[next++] : Status();
    };
  }
  uint64_t revision() const { return node_->moment().revision(); }

  TestClient& client_;
  size_t round_trips_ = 0;  // of the last run
};

TEST_F(SharedCommits, RenamesAreDecidedInTheLog) {
  run("SET a 1,");
  EXPECT_EQ(
      run_behind(Batch().put("0", "a", "2").put("0", "c", "3").put("1", "c", "4"),
                 "RENAME a b,RENAMENX b c,RENAMENX a c,RENAME a a,RENAMENX b b,MOVE c 1,MOVE a 1,"),
      "+OK :0 -ERR no such key -ERR no such key :0 :0 :0 ");
  EXPECT_EQ(round_trips_, 1U);
  EXPECT_THAT(run("RAM.IN 0 MOVE b 1,"), testing::StartsWith("-ERR RAM.IN is for"));
  EXPECT_EQ(run("MGET b c,"), "*2 $1 2 $1 3 ");
}

TEST_F(SharedCommits, ConditionalSetsWithGetSeeTheEarlierOnes) {
  const uint64_t before = revision();
  EXPECT_EQ(run("SET a 1 NX GET,SET a 2 NX GET,SET a 3 IFEQ 2 GET,SET a 4 IFEQ 1 GET,"
                "SET a 5 IFNE 4 GET,SET b 6 IFEQ 4 GET,SET b 7 IFNE 4 GET"),
            "$-1 $1 1 $1 1 $1 1 $1 4 $-1 $-1 ");
  EXPECT_EQ(round_trips_, 1U);
  EXPECT_EQ(revision() - before, 3U);
  EXPECT_EQ(run("GET c,SET c 8 NX GET,MGET a b c"), "$-1 $-1 *3 $1 4 $1 7 $1 8 ");
}

TEST_F(SharedCommits, AConditionalSetWithGetFailsAlone) {
  const std::string wrong_type = "-" + std::string(kWrongType) + " ";
  run("RPUSH list x");
  EXPECT_EQ(run("SET a 1 NX GET,SET list 1 NX GET,SET list 1 IFNE x GET,SET a 2 IFEQ 1 GET"),
            "$-1 " + wrong_type + wrong_type + "$1 1 ");
  EXPECT_EQ(round_trips_, 1U);
  const Status full(Code::kOutOfMemory, "full");
  fail_writes({Status(), full});
  EXPECT_EQ(run("SET b 1 NX GET,SET c 1 NX GET,SET d 1 NX GET"),
            "$-1 -" + error_line(full) + " $-1 ");
  EXPECT_EQ(run("TYPE list,MGET a b c d"), "+list *4 $1 2 $1 1 $-1 $1 1 ");
}

TEST_F(SharedCommits, AConditionalSetWithGetChangesTheTtlOnlyIfItWrites) {
  run("SET a 1 NX GET EX 10,SET a 2 NX GET EX 20,SET a 2 IFEQ 2 GET,"
      "SET b 1 NX GET EX 30,SET b 2 IFEQ 1 GET KEEPTTL,SET c 1 NX GET EX 40,SET c 2 IFEQ 1 GET");
  EXPECT_EQ(round_trips_, 1U);
  EXPECT_EQ(run("TTL a,TTL b,TTL c"), ":10 :30 :-1 ");
  pass(std::chrono::seconds(11));
  EXPECT_EQ(run("SET a 3 NX GET,SET b 3 NX GET,TTL a"), "$-1 $1 2 :-1 ");
}

TEST_F(SharedCommits, AConditionalSetWithGetNotifiesOnlyIfItWrites) {
  TestClient& listener = connect();
  TestClient& cache = connect();
  run("MSET a 1 b 1,CONFIG SET notify-keyspace-events EA");
  ask(listener, "SUBSCRIBE __keyevent@0__:set\r\n");
  ask(cache, "HELLO 3\r\nCLIENT TRACKING ON\r\nMGET a b c\r\n");
  run("SET a 2 NX GET,SET b 2 IFEQ 1 GET,SET c 2 IFEQ 1 GET");
  settle();
  EXPECT_EQ(listener.replies(), request({"message", "__keyevent@0__:set", "b"}));
  EXPECT_EQ(cache.replies(), ">2\r\n$10\r\ninvalidate\r\n" + request({"b"}));
}

TEST_F(SharedCommits, AConditionalSetWithGetInvalidatesItsOwnCacheUnlessNoLoop) {
  run("HELLO 3,CLIENT TRACKING ON,GET a");
  EXPECT_EQ(run("SET a 1 NX GET,SET a 2 NX GET"), "_ >2 $10 invalidate *1 $1 a $1 1 ");
  run("CLIENT TRACKING OFF,CLIENT TRACKING ON BCAST NOLOOP");
  EXPECT_EQ(run("SET b 1 NX GET,SET b 2 NX GET,SET a 2 IFEQ 1 GET"), "_ $1 1 $1 1 ");
  EXPECT_EQ(round_trips_, 1U);
  EXPECT_EQ(finish(), "");
}

TEST_F(SharedCommits, AConditionalSetWithGetNeedsTheRightsToReadAndWrite) {
  run("MSET read 1 write 1,ACL SETUSER u on >p ~a %R~read %W~write +@all,AUTH u p");
  const std::string denied =
      "-NOPERM this user has no permissions to access one of the keys used as arguments ";
  EXPECT_EQ(run("SET a 1 NX GET,SET write 2 NX GET,SET read 2 IFEQ 1 GET,SET a 2 NX GET,GET read"),
            "$-1 " + denied + denied + "$1 1 $1 1 ");
}

TEST_F(SharedCommits, TakeOneRoundTripAndKeepTheirRevisions) {
  struct Case {
    std::string fill;
    std::string commands;
    uint64_t revisions;
  };
  for (const Case& each :
       std::vector<Case>{{"PING,", "HINCRBYFLOAT h f 1,", 1},
                         {"SET a 1,", "RENAME a b,RENAME b a,", 2},
                         {"ZADD z 1 a,", "ZUNIONSTORE d 1 z,INCR n,", 2},
                         {"PING,", "MULTI,ZINCRBY z 1 a,ZCARD z,EXEC,INCR n,", 2},
                         {"PING,", "MULTI,INCRBYFLOAT f 1,EXPIRE f 100,GET f,EXEC,", 1},
                         {"RPUSH p a,RPUSH q b,", "BLPOP p q 0,BLPOP p q 0,", 2},
                         {"RPUSH q a,", "BLMOVE q r LEFT RIGHT 0,", 1}}) {
    std::string fill = "FLUSHALL,";
    std::string commands;
    for (int i = 0; i < 30; ++i) {
      fill += each.fill;
      commands += each.commands;
    }
    run(fill);
    const uint64_t before = revision();
    EXPECT_THAT(run(commands), testing::Not(testing::HasSubstr("-")));
    EXPECT_EQ(round_trips_, 1U) << each.commands;
    EXPECT_EQ(revision() - before, 30 * each.revisions) << each.commands;
  }
}

TEST_F(SharedCommits, HaveTheRepliesAndEventsOfRequestsThatAreSentOneByOne) {
  const std::vector<std::string> common = {"INCRBYFLOAT ? 1.5,",
                                           "HINCRBYFLOAT ? f 1,",
                                           "RENAME ? ?,",
                                           "COPY ? ? REPLACE,",
                                           "ZUNIONSTORE ? 2 ? ?,",
                                           "SET ? 1 EX 100,",
                                           "SET ? 2 NX GET,",
                                           "SET ? 3 IFEQ 1 GET EX 70,",
                                           "SET ? 1 IFNE 2 GET KEEPTTL,",
                                           "INCR ?,",
                                           "DEL ? ?,",
                                           "RPUSH ? x y z,",
                                           "ZADD ? 1 x 2 y 3 z,",
                                           "EXPIRE ? 50,",
                                           "LPOP ?,",
                                           "TTL ?,",
                                           "LRANGE ? 0 -1,",
                                           "GET ?,",
                                           "BLPOP ? ? 1,BLPOP ? ? 1,",
                                           "BLMPOP 1 1 a RIGHT,BLMPOP 1 2 ? a LEFT COUNT 2,",
                                           "BZMPOP 1 2 ? ? MAX,BZMPOP 1 1 ? MIN COUNT 2,",
                                           "BRPOPLPUSH ? ? 1,BRPOPLPUSH ? ? 1,"};
  const std::vector<std::string> rare = {
      "WATCH ?,",          "MULTI,",     "EXEC,", "DISCARD,",  "NOSUCH,",   "RENAME ?,",
      "SET ? 1 EX x,",     "BLPOP ? x,", "PING,", "SELECT 1,", "MOVE ? 1,", "DBSIZE,",
      "CLIENT REPLY SKIP,"};
  TestClient& listener = connect();
  ask(listener, "PSUBSCRIBE __keyspace*\r\n");
  for (uint64_t seed = 1; seed <= 150; ++seed) {
    Random random(seed);
    std::string commands;
    for (int i = 0; i < 30; ++i) {
      const bool is_block = random.below(3) == 0;
      if (is_block) commands += "MULTI,";
      for (uint64_t left = 1 + random.below(3); left > 0; --left) {
        const std::vector<std::string>& from = random.below(15) == 0 ? rare : common;
        commands += from[random.below(from.size())];
      }
      if (is_block) commands += "EXEC,";
    }
    for (char& c : commands) {
      if (c == '?') c = static_cast<char>('a' + random.below(4));
    }
    const auto transcript = [&](bool is_pipelined) {
      run(std::string("RESET,FLUSHALL,CONFIG SET notify-keyspace-events ") +
          (seed % 2 == 0 ? "KA" : "K"));
      std::string replies;
      for (const std::string& one : requests_of(commands)) {
        client_.type(one);
        if (!is_pipelined) replies += finish();
      }
      replies += finish();
      return replies + listener.replies();
    };
    const std::string expected = transcript(false);
    ASSERT_EQ(transcript(true), expected) << commands;
  }
}

TEST_F(SharedCommits, KeepTheirOrderAfterAConflict) {
  EXPECT_EQ(run_behind(Batch().put("0", "a", "5"), "INCRBYFLOAT a 1,INCR a,MULTI,INCR a,EXEC"),
            "$1 6 :7 +OK +QUEUED *1 :8 ");
  pass(std::chrono::seconds(2));
  EXPECT_EQ(run_behind(Batch().put("0", "a", "1"), "INCRBYFLOAT a 1,RENAME x y,INCRBYFLOAT a 1"),
            "$1 2 -ERR no such key $1 3 ");
  EXPECT_EQ(run("INCRBYFLOAT a 1,INCRBYFLOAT a 1,INCR a"), "$1 4 $1 5 :6 ");
}

TEST_F(SharedCommits, RunAloneAfterARefusal) {
  const Status full(Code::kOutOfMemory, "full");
  fail_writes({full, Status(), full});
  EXPECT_EQ(run("INCRBYFLOAT a 1,COPY a b,RENAME a c,EXISTS a b c"),
            "$1 1 -" + error_line(full) + " +OK :1 ");
}

TEST_F(SharedCommits, DoNotRunAgainAfterAnUnknownOutcome) {
  const Status lost = Status::unknown_outcome("lost");
  const std::string error = "-" + error_line(lost) + " ";
  fail_writes({lost});
  EXPECT_EQ(run("INCRBYFLOAT a 1,MULTI,INCR a,EXEC,INCR a,GET a"),
            error + "+OK +QUEUED " + error + error + "$-1 ");
}

TEST_F(SharedCommits, ARefusedBlockIsNotAppliedAfterALaterOne) {
  fail_writes({Status::invalid("refused")});
  EXPECT_EQ(run("MULTI,SET a 1,EXEC,MULTI,SET a 2,EXEC,GET a"),
            "+OK +QUEUED -ERR refused +OK +QUEUED *1 +OK $1 2 ");
}

TEST_F(SharedCommits, ABlockThatReadsMuchKeepsItsFallback) {
  run("SET large " + std::string(100'000, 'x'));
  fail_writes({Status::invalid("too large")});
  EXPECT_THAT(run("MULTI,GET large,INCR a,EXEC,INCR a"), testing::EndsWith("x :1 :2 "));
  run("SET large " + std::string(2'000'000, 'x'));
  fail_writes({Status::invalid("too large")});
  EXPECT_TRUE(run("MULTI,GETDEL large,GETDEL a,EXEC,INCR a").ends_with("x $1 2 :1 "));
}

TEST_F(SharedCommits, AWatchSeesTheWritesOfItsOwnPipeline) {
  EXPECT_EQ(run("SET a 1,WATCH a,INCRBYFLOAT a 1,MULTI,INCR a,EXEC,MULTI,INCR a,EXEC"),
            "+OK +OK $1 2 +OK +QUEUED *-1 +OK +QUEUED *1 :3 ");
}

TEST_F(SharedCommits, AnUnfinishedBlockIsAcknowledged) {
  EXPECT_EQ(run("INCR a,MULTI,INCR a"), ":1 +OK +QUEUED ");
  EXPECT_EQ(run("EXEC,INCRBYFLOAT a 1,INCR a,MULTI,INCR a"), "*1 :2 $1 3 :4 +OK +QUEUED ");
  EXPECT_EQ(run("DISCARD,GET a"), "+OK $1 4 ");
}

TEST_F(SharedCommits, EachRequestNeedsItsRights) {
  run("RPUSH q 1 2,RPUSH secret 1,ACL SETUSER u on >p ~a ~q +@all,AUTH u p");
  const std::string denied =
      "-NOPERM this user has no permissions to access one of the keys used as arguments ";
  EXPECT_EQ(run("INCRBYFLOAT a 1,INCRBYFLOAT b 1,INCRBYFLOAT a 1"), "$1 1 " + denied + "$1 2 ");
  EXPECT_EQ(run("BLPOP q 0,BLPOP secret 0"), "*2 $1 q $1 1 " + denied);
  EXPECT_THAT(run("INCR a,MULTI,INCR a,INCR b,EXEC"),
              testing::StartsWith(":3 +OK +QUEUED " + denied + "-EXECABORT"));
}

TEST_F(SharedCommits, ReadsInBlocksAreTracked) {
  run("HELLO 3,CLIENT TRACKING ON");
  run("INCRBYFLOAT n 1,MULTI,INCR n,GET a,EXEC");
  run("INCR n,MULTI,INCR n,GET b,EXEC");
  ask(connect(), "SET a 1\r\nSET b 1\r\n");
  EXPECT_EQ(finish(), ">2 $10 invalidate *1 $1 a >2 $10 invalidate *1 $1 b ");
}

TEST_F(SharedCommits, NoLoopKnowsEachOwnWrite) {
  run("HELLO 3,CLIENT TRACKING ON BCAST NOLOOP");
  EXPECT_EQ(run("INCRBYFLOAT a 1,INCRBYFLOAT b 1,MULTI,INCR c,EXEC,INCR d"),
            "$1 1 $1 1 +OK +QUEUED *1 :1 :1 ");
  EXPECT_EQ(finish(), "");
}

TEST_F(SharedCommits, ASlowGroupIsCutShort) {
  std::string commands;
  std::string replies;
  for (int i = 1; i <= 9; ++i) {
    commands += "INCRBYFLOAT a 1,";
    replies += "$1 " + std::to_string(i) + " ";
  }
  clock_.run(std::chrono::microseconds(200));
  EXPECT_EQ(run(commands), replies);
  EXPECT_GT(round_trips_, 1U);
  EXPECT_LT(round_trips_, 9U);
}

TEST_F(SharedCommits, PopsRunAloneIfAKeyHasChanged) {
  run("RPUSH p 1,RPUSH q 2 3 4 5");
  EXPECT_EQ(run_behind(Batch().erase("0", "p"), "BLPOP q 1,BLPOP p q 1"),
            "*2 $1 q $1 2 *2 $1 q $1 3 ");
  EXPECT_THAT(run_behind(Batch().put("0", "p", "text"), "BLPOP q 1,BLPOP p q 1"),
              testing::StartsWith("*2 $1 q $1 4 -WRONGTYPE"));
}

TEST_F(SharedCommits, EachKindOfPopHasItsOwnReply) {
  run("RPUSH q a b c d,ZADD z 1 a 2 b 3 c 4 d 5 e");
  EXPECT_EQ(run("BLMPOP 1 1 q LEFT,BLMPOP 1 2 p q RIGHT COUNT 2"),
            "*2 $1 q *1 $1 a *2 $1 q *2 $1 d $1 c ");
  EXPECT_EQ(round_trips_, 1U);
  EXPECT_EQ(run("BZPOPMAX z 1,BZPOPMAX z 1"), "*3 $1 z $1 e $1 5 *3 $1 z $1 d $1 4 ");
  EXPECT_EQ(run("BZMPOP 1 1 z MIN,BZMPOP 1 1 z MIN COUNT 9"),
            "*2 $1 z *1 *2 $1 a $1 1 *2 $1 z *2 *2 $1 b $1 2 *2 $1 c $1 3 ");
  EXPECT_EQ(round_trips_, 1U);
}

TEST_F(SharedCommits, PopsRunAloneIfTheirKeyHasShrunk) {
  run("RPUSH q 1 2 3");
  Batch pop;
  pop.list("0", "q").pop(ListEnd::kFront);
  EXPECT_EQ(run_behind(pop, "BLPOP q 1,BLPOP q 1,BLPOP q 1"), "*2 $1 q $1 2 *2 $1 q $1 3 *-1 ");
}

TEST_F(SharedCommits, MovesRunAloneIfOneFindsNothingBeforeItsKeyIsRefilled) {
  run("RPUSH p 1 2,RPUSH q 3");
  EXPECT_EQ(
      run_behind(Batch().erase("0", "p"), "BRPOPLPUSH p d 1,BRPOPLPUSH q p 1,BRPOPLPUSH p d 1"),
      "*-1 $1 3 $1 3 ");
}

TEST_F(SharedCommits, AreAppliedAfterADisconnect) {
  send("MULTI,RPUSH q a,LLEN q,EXEC,MULTI,RPUSH q b,LLEN q,EXEC");
  connect().type(request({"INCRBYFLOAT", "a", "1"}) + request({"INCR", "a"}));
  front_->turn();
  clients_.clear();
  settle();
  EXPECT_EQ(ask("LLEN q\r\nGET a"), ":2\r\n$1\r\n2\r\n");
  EXPECT_EQ(front_->calls().waiting_commands(), 0U);
}

TEST_F(SharedCommits, ABlockWhoseValuesGrowInFlightRunsAgainUnlessAWriteFollowsIt) {
  constexpr size_t kOverAThirdOfATransaction = 12'000'000;
  Batch grow;
  grow.put("0", "k", std::string(kOverAThirdOfATransaction, 'x'));
  const std::string block = "MULTI,GETRANGE k 0 0,GETRANGE k 1 1,GETRANGE k 2 2,SADD s a,EXEC,";
  EXPECT_THAT(
      run_behind(grow, block + "SADD s b,SCARD s"),
      testing::AllOf(testing::HasSubstr("+QUEUED -TRYAGAIN "), testing::EndsWith(":1 :1 ")));
  run("DEL k s");
  EXPECT_THAT(run_behind(grow, block + "SCARD s,SREM s a"),
              testing::EndsWith("*4 $1 x $1 x $1 x :1 :1 :1 "));
}

}  // namespace
}  // namespace ram::resp
