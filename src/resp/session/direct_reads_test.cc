#include "resp/session/direct_reads.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "base/random.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

// Inline requests always go through the queue, so they are the model for the others.
class DirectReadsTest : public FrontTest {
 protected:
  DirectReadsTest() { fake_node().lease = true; }

  // The first request of a connection is never direct.
  TestClient& connect_and_say(const std::string& line = "PING") {
    TestClient& client = connect();
    ask(client, line + "\r\n");
    return client;
  }
  static std::string times(size_t count, const std::string& text) {
    std::string all;
    for (size_t i = 0; i < count; ++i) all += text;
    return all;
  }
  static std::string as_line(const std::vector<std::string>& words) {
    std::string line;
    for (const std::string& word : words) line += word + " ";
    return line + "\r\n";
  }

  const std::string get_ = request({"GET", "a"});
  const std::string null_ = "$-1\r\n";
};

TEST_F(DirectReadsTest, OnlyCommandsOnDataMarkTheNodeAsUsed) {
  TestClient& client = connect_and_say();
  const auto marks = [&](const std::string& input) {
    FakeNode::use_marks = 0;
    ask(client, input);
    return FakeNode::use_marks > 0;
  };
  for (const char* line :
       {"PING\r\n", "ECHO a\r\n", "TIME\r\n", "CLIENT ID\r\n", "RAM.STATUS\r\n"}) {
    EXPECT_FALSE(marks(line)) << line;
  }
  EXPECT_TRUE(marks(get_));
  for (const char* line : {"GET a\r\n", "SET a 1\r\n", "RAM.READS stale\r\nGET a\r\n"}) {
    EXPECT_TRUE(marks(line)) << line;
  }
  EXPECT_FALSE(marks("SUBSCRIBE +switch-master\r\n"));
  EXPECT_TRUE(marks("SUBSCRIBE news\r\n"));
}

TEST_F(DirectReadsTest, RepliesAndCountsAreThoseOfTheQueue) {
  const std::vector<std::vector<std::string>> reads = {
      {"GET", "a"},     {"get", "none"},    {"TTL", "a"},     {"TTL", "t"},
      {"PTTL", "none"}, {"TYPE", "l"},      {"LLEN", "l"},    {"MGET", "a"},
      {"EXISTS", "t"},  {"HGET", "h", "f"}, {"HGETALL", "h"}, {"OBJECT", "ENCODING", "h"}};
  const std::vector<std::vector<std::string>> others = {{"GET", "h"},
                                                        {"GET"},
                                                        {"GET", "pending"},
                                                        {"MGET", "a", "t"},
                                                        {"LRANGE", "l", "0", "-1"},
                                                        {"SELECT", "0"},
                                                        {"SELECT", "1"},
                                                        {"MULTI"},
                                                        {"EXEC"},
                                                        {"EXEC"},
                                                        {"NOTHING"},
                                                        {"CLIENT", "REPLY", "SKIP"}};
  ask("SET a 1\r\nSET t 2 EX 100\r\nHSET h f v\r\nRPUSH l" + times(40, " element"));
  fake_node().pending_key = "pending";
  const auto outcome = [&](uint64_t seed, bool is_inline) {
    make_front(seed % 2 == 0 ? FrontOptions()
                             : FrontOptions{.commands_per_turn = 7, .turn_bytes_max = 50});
    for (int i = 0; i < 5; ++i) connect_and_say();
    Random random(seed);
    for (int round = 0; round < 10; ++round) {
      for (const auto& client : clients_) {
        for (uint64_t left = random.below(random.one_in(2) ? 3 : 80); left > 0; --left) {
          const auto& from = random.one_in(30) ? others : reads;
          const auto& words = from[random.below(from.size())];
          const std::string bytes = is_inline ? as_line(words) : request(words);
          const size_t cut = random.below(100) * bytes.size() / 100;
          client->type(bytes.substr(0, cut));
          if (random.one_in(60)) front_->turn();
          client->type(bytes.substr(cut));
        }
      }
      settle();
    }
    std::vector<std::string> seen;
    seen.reserve(clients_.size());
    for (const auto& client : clients_) seen.push_back(client->replies());
    const FrontStats& stats = front_->stats();
    for (const uint64_t count :
         {stats.commands_processed, stats.errors_replied, stats.lookups.misses,
          front_->command_stats().sum().latencies.count()}) {
      seen.push_back(std::to_string(count));
    }
    return seen;
  };
  for (uint64_t seed = 0; seed < 20; ++seed) {
    ASSERT_EQ(outcome(seed, false), outcome(seed, true)) << "seed " << seed;
  }
}

TEST_F(DirectReadsTest, OnlyAReadThatPassesTheLeaseCheckIsAnswered) {
  const std::string refused = "-CLUSTERDOWN no leader\r\n";
  TestClient& first = connect_and_say();
  TestClient& second = connect_and_say();
  TestClient& stale = connect_and_say("RAM.READS stale");
  TestClient& strict = connect_and_say("RAM.READS quorum");
  fake_node().pending_key = "pending";
  fake_node().fence_status = [] { return Status::unavailable("no leader"); };
  const std::string pending = request({"GET", "pending"});
  for (const size_t before : {0U, 1U, 30U, 31U, 32U, 70U}) {
    stale.type(pending);
    first.type(times(before, get_).append(pending).append(get_));
    second.type(get_);
    strict.type(get_);
    settle();
    EXPECT_EQ(stale.replies(), null_);
    EXPECT_EQ(first.replies(), times(before, null_).append(refused).append(null_));
    EXPECT_EQ(second.replies(), null_);
    EXPECT_EQ(strict.replies(), refused);
  }
  fake_node().lease = false;
  EXPECT_EQ(ask(first, get_), refused);
}

TEST_F(DirectReadsTest, AReadStaysBehindAnEarlierWrite) {
  TestClient& client = connect_and_say();
  client.type(get_ + request({"SET", "a", "1"}));
  front_->turn();
  EXPECT_EQ(ask(client, get_), null_ + "+OK\r\n$1\r\n1\r\n");
}

TEST_F(DirectReadsTest, EachReadNeedsItsRights) {
  ASSERT_EQ(ask("ACL SETUSER ann on >secret ~a +get +ping"), "+OK\r\n");
  TestClient& client = connect_and_say("AUTH ann secret\r\nPING");
  EXPECT_TRUE(ask(client, get_ + request({"GET", "b"})).starts_with(null_ + "-NOPERM"));
  EXPECT_TRUE(ask(client, get_ + request({"TTL", "a"})).starts_with(null_ + "-NOPERM"));
  ask("ACL SETUSER ann -get");
  EXPECT_TRUE(ask(client, get_).starts_with("-NOPERM"));
}

TEST_F(DirectReadsTest, AReadIsTracked) {
  TestClient& writer = connect_and_say();
  TestClient& client = connect_and_say("HELLO 3\r\nCLIENT TRACKING ON");
  EXPECT_EQ(ask(client, get_), "_\r\n");
  ask(writer, "SET a 1\r\n");
  EXPECT_EQ(client.replies(), ">2\r\n$10\r\ninvalidate\r\n" + request({"a"}));
}

TEST_F(DirectReadsTest, AMonitorSeesARead) {
  TestClient& client = connect_and_say();
  TestClient& monitor = connect_and_say("MONITOR");
  EXPECT_EQ(ask(client, get_), null_);
  EXPECT_TRUE(monitor.replies().ends_with(" \"a\"\r\n"));
}

TEST_F(DirectReadsTest, AMissIsPublished) {
  ASSERT_EQ(ask("CONFIG SET notify-keyspace-events Em"), "+OK\r\n");
  TestClient& subscriber = connect_and_say("SUBSCRIBE __keyevent@0__:keymiss");
  EXPECT_EQ(ask(connect_and_say(), get_), null_);
  EXPECT_EQ(subscriber.replies(), request({"message", "__keyevent@0__:keymiss", "a"}));
}

TEST_F(DirectReadsTest, AReadHasNoReplyWhileRepliesAreOff) {
  TestClient& client = connect_and_say("CLIENT REPLY OFF");
  EXPECT_EQ(ask(client, get_), "");
  EXPECT_EQ(ask(client, "CLIENT REPLY ON\r\n" + get_), "+OK\r\n" + null_);
}

TEST_F(DirectReadsTest, AReadIsRefusedInSubscribeMode) {
  TestClient& client = connect_and_say("SUBSCRIBE news");
  EXPECT_TRUE(ask(client, get_).starts_with("-ERR Can't execute 'get'"));
}

TEST_F(DirectReadsTest, ALongPipelineTakesSeveralTurnsEvenAfterItsInputEnds) {
  make_front({.commands_per_turn = 40});
  TestClient& client = connect_and_say();
  client.type(times(100, get_));
  client.connection.end();
  front_->turn();
  EXPECT_EQ(client.replies(), times(40, null_));
  settle();
  EXPECT_EQ(client.replies(), times(60, null_));
  EXPECT_TRUE(client.wire.finished);
}

TEST_F(DirectReadsTest, SlowReadsEndTheTurnAndAreLogged) {
  ask("SADD s a");
  TestClient& client = connect_and_say();
  clock_.run(std::chrono::milliseconds(20));
  const std::string replies = ask(client, times(100, request({"SMEMBERS", "s"})));
  EXPECT_EQ(replies, times(100, "*1\r\n$1\r\na\r\n"));
  EXPECT_LT(client.wire.largest, replies.size() / 2);
  EXPECT_EQ(server_->slow_log().latest(1).at(0).words, (std::vector<std::string>{"smembers", "s"}));
}

TEST_F(DirectReadsTest, AClientThatDoesNotReadIsPaused) {
  make_front({.output_bytes_max = 1000, .unparsed_bytes_max = 100});
  TestClient& client = connect_and_say("SET a " + std::string(300, 'x'));
  client.wire.reads = false;
  ask(client, times(50, get_));
  EXPECT_EQ(client.wire.unsent, 4 * 308U);
  EXPECT_TRUE(client.wire.paused);
  EXPECT_EQ(client.connection.queued(), 0U);
  client.wire.reads = true;
  client.wire.unsent = 0;
  EXPECT_EQ(ask(client, get_).size(), 47 * 308U);
  EXPECT_FALSE(client.wire.paused);
}

TEST_F(DirectReadsTest, ElementsOfEverySizeHaveTheirLength) {
  std::vector<std::string> elements;
  for (size_t size = 1; size <= 300; ++size) {
    ask("RPUSH l " + elements.emplace_back(size, 'x'));
  }
  // An array of strings is encoded like a request.
  EXPECT_EQ(ask(connect_and_say(), request({"LRANGE", "l", "0", "-1"})), request(elements));
}

TEST(ParserPeek, FindsOnlyWhatTheParserFinds) {
  const std::string valid = request({"HGET", "a-longer-key", "f"});
  const Parser::Limits limits;
  std::vector<std::string_view> words(3);
  EXPECT_EQ(Parser::peek(valid + valid, limits, words).bytes, valid.size());
  EXPECT_EQ(Parser::peek(valid, limits, std::span(words).first(2)).words, 0U);
  EXPECT_EQ(Parser::peek(valid, {.arguments_max = 2}, words).words, 0U);
  EXPECT_EQ(Parser::peek(valid, {.bulk_bytes_max = 11}, words).words, 0U);
  EXPECT_EQ(Parser::peek(valid, {.request_bytes_max = valid.size() - 1}, words).words, 0U);
  for (size_t at = 0; at < valid.size(); ++at) {
    EXPECT_EQ(Parser::peek(std::string_view(valid).substr(0, at), limits, words).words, 0U);
    for (const char byte : std::string_view("0129*$-\r\nx")) {
      std::string input = valid;
      input[at] = byte;
      const Parser::Peeked peeked = Parser::peek(input, limits, words);
      if (peeked.words == 0) continue;
      Parser parser;
      ASSERT_EQ(parser.next(input), Parser::Progress::kRequest) << input;
      EXPECT_EQ(parser.size(), peeked.bytes);
      ASSERT_EQ(parser.words().size(), peeked.words);
      for (size_t i = 0; i < peeked.words; ++i) {
        EXPECT_EQ(words[i], input.substr(parser.words()[i].offset, parser.words()[i].size));
      }
    }
  }
}

}  // namespace
}  // namespace ram::resp
