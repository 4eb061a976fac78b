// Clients that compete for memory (client_memory.h).
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/random.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {
namespace crowd_test {

constexpr size_t kKiB = 1'024;
constexpr size_t kShare = 3'072 * kKiB;  // a pool of 2 MiB, and a window of up to 256 KiB
constexpr size_t kLarge = 600 * kKiB;

std::string bulk(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

std::string times(size_t count, const std::string& text) {
  std::string all;
  for (size_t i = 0; i < count; ++i) all += text;
  return all;
}

class Crowd : public FrontTest {
 protected:
  Crowd() : FrontTest({.all_unread_bytes_max = kShare}) {
    fake_node().lease = true;
    ask(connect(), request({"SET", "large", large_}) + request({"SET", "small", small_}));
  }

  TestClient& deaf(std::string_view bytes) {
    TestClient& client = connect();
    client.wire.reads = false;
    client.type(bytes);
    settle();
    return client;
  }
  void read(TestClient& client) {
    client.wire.sent_total += std::exchange(client.wire.unsent, 0);
    front_->mark(client.connection);
    settle();
  }
  void read_from_now_on(TestClient& client) {
    client.wire.reads = true;
    read(client);
  }
  // Three fill the pool, and the fourth is the first.
  std::vector<TestClient*> exhaust(const std::string& prefix = "") {
    std::vector<TestClient*> holders;
    holders.reserve(4);
    for (int i = 0; i < 4; ++i) holders.push_back(&deaf(prefix + "GET large\r\n"));
    return holders;
  }
  void release(const std::vector<TestClient*>& holders) {
    for (TestClient* const holder : holders) read_from_now_on(*holder);
  }
  void wait(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      clock_.pass(std::chrono::seconds(1));
      front_->sweep();
      settle();
    }
  }
  // The node answers nothing, so a blocking command stays blocked.
  void turn_without_node() {
    for (int i = 0; i < 4; ++i) front_->turn();
  }
  // For what scripts do on their threads.
  template <class Holds>
  bool eventually(Holds holds) {
    using Time = std::chrono::steady_clock;  // tidy: clock: only ends a test that has failed
    const Time::time_point deadline = Time::now() + std::chrono::seconds(60);
    for (settle(); !holds() && Time::now() < deadline; settle()) std::this_thread::yield();
    return holds();
  }
  uint64_t waiting() { return front_->report().clients_waiting_for_memory; }
  uint64_t evicted() { return front_->stats().connections_evicted; }
  std::string logged() {
    front_->sweep();
    std::string all;
    for (const std::string& line : log_.lines) all += line + "\n";
    return all;
  }

  const std::string large_ = std::string(kLarge, 'l');
  const std::string small_ = std::string(1'000, 's');
};

TEST_F(Crowd, LargeRepliesWaitForEachOtherAndSmallOnesForNothing) {
  std::vector<TestClient*> readers;
  readers.reserve(20);
  for (int i = 0; i < 20; ++i) readers.push_back(&deaf("GET large\r\nPING\r\n"));
  EXPECT_EQ(waiting(), 16U);
  EXPECT_LT(front_->report().unread_bytes, kShare);
  EXPECT_TRUE(ask(connect(), times(100, "GET small\r\n")) == times(100, bulk(small_)));
  EXPECT_NE(ask("INFO clients").find("\r\nclients_waiting_for_memory:16\r\n"), std::string::npos);
  release(readers);
  for (TestClient* const reader : readers) {
    EXPECT_TRUE(reader->replies() == bulk(large_) + "+PONG\r\n");
  }
  EXPECT_EQ(evicted(), 0U);
  EXPECT_EQ(server_->client_memory().granted(), 0U);
}

TEST_F(Crowd, AReadThatWaitsCountsOnceAndMissesTheClientsLaterWrite) {
  const std::vector<TestClient*> holders = exhaust("SET other 1\r\n");
  const uint64_t hits = front_->stats().lookups.hits;
  TestClient& client = connect();
  EXPECT_EQ(ask(client, "MGET large large large\r\nSET large new\r\n"), "");
  release(holders);
  EXPECT_TRUE(client.replies() == "*3\r\n" + times(3, bulk(large_)) + "+OK\r\n");
  EXPECT_EQ(front_->stats().lookups.hits, hits + 3);
}

TEST_F(Crowd, StalledClientsAreClosedOnlyForOthersAndAreNamed) {
  const TestClient& little = deaf(times(50, "GET small\r\n"));
  const std::vector<TestClient*> holders = exhaust();
  wait(10);
  EXPECT_EQ(evicted(), 0U);
  TestClient& reader = connect();
  EXPECT_EQ(ask(reader, "GET large\r\n"), "");
  wait(1);
  EXPECT_TRUE(reader.replies() == bulk(large_));
  EXPECT_EQ(evicted(), 1U);
  EXPECT_FALSE(little.wire.closed);
  for (const TestClient* const holder : holders) {
    const std::string line = "read none of their replies for 2 s while their memory was needed: " +
                             ("client=" + holder->connection.client().address);
    EXPECT_EQ(logged().find(line) != std::string::npos, holder->wire.closed) << logged();
  }
}

// Each of them just needs a grant. One is the first, and the others fill the pool.
TEST_F(Crowd, StalledClientsWithSmallGrantsMakeWay) {
  const std::string unfinished = "MULTI\r\n" + request({"SET", "queued", std::string(35'000, 'q')});
  for (int i = 0; i < 200 && waiting() == 0; ++i) ask(connect(), unfinished);
  ASSERT_EQ(waiting(), 1U);
  TestClient& writer = connect();
  ask(writer, request({"SET", "other", large_}));
  wait(10);
  EXPECT_EQ(writer.replies(), "+OK\r\n") << "small grants hold up the line";
  EXPECT_EQ(evicted(), 0U);
}

TEST_F(Crowd, AStalledInlineCommandCannotBeSkippedSoItsClientIsClosed) {
  const std::string unfinished = "SET inline " + std::string(50'000, 'i');
  for (int i = 0; i < 200 && waiting() < 40; ++i) ask(connect(), unfinished);
  ASSERT_EQ(waiting(), 40U);
  TestClient& writer = connect();
  ask(writer, request({"SET", "other", large_}));
  wait(60);
  EXPECT_EQ(writer.replies(), "+OK\r\n");
  EXPECT_NE(logged().find("in the middle of an inline command"), std::string::npos);
}

TEST_F(Crowd, AClientThatIsBeingFinishedCountsAndIsClosed) {
  const std::vector<TestClient*> holders = exhaust();
  for (TestClient* const holder : holders) holder->connection.stop();
  settle();
  ASSERT_TRUE(holders[0]->wire.finished);
  wait(3);
  TestClient& reader = connect();
  ask(reader, "GET large\r\n");
  wait(3);
  EXPECT_EQ(evicted(), 1U);
  EXPECT_TRUE(reader.replies() == bulk(large_));
}

TEST_F(Crowd, AClientThatReadsSlowlyIsNeverClosed) {
  const std::vector<TestClient*> holders = exhaust();
  TestClient& reader = connect();
  ask(reader, "GET large\r\n");
  for (int second = 0; second < 20; ++second) {
    for (TestClient* const holder : holders) {
      holder->wire.unsent -= 20 * kKiB;
      holder->wire.sent_total += 20 * kKiB;
    }
    wait(1);
  }
  EXPECT_EQ(evicted(), 0U);
  EXPECT_TRUE(reader.replies() == bulk(large_));
}

TEST_F(Crowd, OwnersStayWithinTheShareAndThoseThatWaitAreToldToTryAgain) {
  const std::vector<TestClient*> holders = exhaust("RAM.OWN lock me\r\n");
  wait(3);
  TestClient& reader = connect();
  TestClient& writer = connect();
  ask(reader, "GET large\r\nPING\r\n");
  ask(writer, request({"SET", "new", large_}));
  wait(8);
  const std::string refusal = "-" + std::string(kNoClientMemory) + "\r\n";
  EXPECT_EQ(reader.replies(), refusal + "+PONG\r\n");
  EXPECT_EQ(writer.replies(), refusal);
  EXPECT_EQ(ask(writer, "EXISTS new\r\n"), ":0\r\n");
  EXPECT_EQ(evicted(), 0U);
}

TEST_F(Crowd, OwnersThatStallInAnInlineCommandStayToo) {
  const std::string unfinished = "SET inline " + std::string(50'000, 'i');
  for (int i = 0; i < 200 && waiting() < 10; ++i) {
    TestClient& owner = connect();
    ask(owner, "RAM.OWN lock me\r\n");
    ask(owner, unfinished);
  }
  ASSERT_EQ(waiting(), 10U);
  TestClient& writer = connect();
  ask(writer, request({"SET", "new", large_}));
  wait(12);
  EXPECT_EQ(writer.replies(), "-" + std::string(kNoClientMemory) + "\r\n");
  EXPECT_EQ(evicted(), 0U);
}

TEST_F(Crowd, AStalledUploadIsDiscardedAndItsConnectionStays) {
  const std::string upload = request({"SET", "upload", std::string(2 * kLarge, 'u')});
  TestClient& sender = connect();
  ask(sender, upload.substr(0, 3 * kLarge / 2));
  TestClient& writer = connect();
  EXPECT_EQ(ask(writer, request({"SET", "other", std::string(2 * kLarge, 'o')})), "");
  wait(3);
  EXPECT_EQ(writer.replies(), "+OK\r\n");
  EXPECT_EQ(ask(sender, upload.substr(3 * kLarge / 2) + "PING\r\n"),
            "-" + std::string(kRequestDiscarded) + "\r\n+PONG\r\n");
  EXPECT_EQ(ask(sender, "EXISTS upload\r\n"), ":0\r\n");
  EXPECT_NE(logged().find("discarded the unfinished request or transaction of clients=1"),
            std::string::npos);
}

TEST_F(Crowd, AnAnnouncementAloneTakesNothing) {
  ask(connect(), "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$16000000\r\nabc");
  EXPECT_EQ(server_->client_memory().granted(), 0U);
}

TEST_F(Crowd, AStalledTransactionIsDiscardedWhole) {
  TestClient& sender = connect();
  ask(sender, "MULTI\r\n" + times(50, request({"SET", "queued", std::string(20 * kKiB, 'q')})));
  TestClient& writer = connect();
  EXPECT_EQ(ask(writer, request({"SET", "other", std::string(2 * kLarge, 'o')})), "");
  wait(3);
  EXPECT_EQ(writer.replies(), "+OK\r\n");
  EXPECT_TRUE(ask(sender, "SET queued 1\r\nEXEC\r\n").starts_with("+QUEUED\r\n-EXECABORT "));
  EXPECT_EQ(ask(sender, "EXISTS queued\r\n"), ":0\r\n");
}

TEST_F(Crowd, ATransactionThatWritesWaitsBeforeItIsSent) {
  const std::vector<TestClient*> holders = exhaust("SET other 1\r\n");
  TestClient& client = connect();
  ask(client, "MULTI\r\nINCR n\r\nGET large\r\nEXEC\r\n");
  EXPECT_EQ(ask("EXISTS n"), ":0\r\n");
  release(holders);
  EXPECT_TRUE(client.replies() == "*2\r\n:1\r\n" + bulk(large_));
}

TEST_F(Crowd, ATransactionThatOnlyReadsRunsAgain) {
  const std::vector<TestClient*> holders = exhaust();
  TestClient& client = connect();
  ask(client, "MULTI\r\nGET small\r\nGET large\r\nEXEC\r\n");
  EXPECT_EQ(waiting(), 1U);
  ask("SET small new");
  release(holders);
  EXPECT_TRUE(client.replies().ends_with("*2\r\n" + bulk("new") + bulk(large_)));
}

TEST_F(Crowd, PipelinedScriptsThatLackMemoryRunOnceAndInOrder) {
  const std::string script = "return {redis.call('INCR', 'n'), redis.call('GET', KEYS[1])}";
  const std::vector<TestClient*> holders = exhaust();
  TestClient& client = connect();
  std::string expected;
  int count = 0;
  for (const std::string key : {"small", "small", "large", "small", "large", "large", "large"}) {
    client.type(request({"EVAL", script, "1", key}));
    expected +=
        "*2\r\n:" + std::to_string(++count) + "\r\n" + bulk(key == "small" ? small_ : large_);
  }
  client.type("GET n\r\n");
  expected += bulk("7");
  ASSERT_TRUE(eventually([&] { return waiting() == 1; }));
  EXPECT_EQ(ask("GET n"), bulk("2")) << "a script ran twice";
  release(holders);
  ASSERT_TRUE(eventually([&] { return client.wire.received.size() >= expected.size(); }));
  EXPECT_TRUE(client.replies() == expected) << "a script ran twice";
}

TEST_F(Crowd, AScriptWaitsForItsHeapAndLosesItsRightsMeanwhile) {
  const std::string heavy =
      request({"EVAL", "redis.call('INCR', 'n') return #string.rep('x', 5000000)", "0"});
  ask("ACL SETUSER app on nopass ~* +@all");
  const std::vector<TestClient*> holders = exhaust();
  TestClient& client = connect();
  TestClient& revoked = connect();
  client.type(heavy);
  revoked.type("AUTH app any\r\n" + heavy);
  ASSERT_TRUE(eventually([&] { return waiting() == 2; }));
  TestClient& quick = connect();
  quick.type(request({"EVAL", "return redis.call('EXISTS', 'n')", "0"}));
  ASSERT_TRUE(eventually([&] { return !quick.wire.received.empty(); }));
  EXPECT_EQ(quick.replies(), ":0\r\n");
  ask("ACL SETUSER app -eval");
  release(holders);
  ASSERT_TRUE(eventually([&] { return !client.wire.received.empty() && waiting() == 0; }));
  EXPECT_EQ(client.replies(), ":5000000\r\n");
  EXPECT_TRUE(revoked.replies().starts_with("+OK\r\n-NOPERM"));
  EXPECT_EQ(ask("GET n"), bulk("1"));
}

TEST_F(Crowd, TheOldValuesOfPipelinedWritesArePaidBeforeTheyAreSent) {
  TestClient& client = connect();
  client.wire.reads = false;
  client.type(times(200, request({"GETEX", "small", "PERSIST"})));
  ask("SET small " + std::string(10'000, 's'));
  client.type(times(2'000, request({"GETEX", "small", "PERSIST"})));
  settle();
  EXPECT_LT(front_->report().unread_bytes, kShare / 3);
}

TEST_F(Crowd, ReadersThatOneEntryWakesTakeTurns) {
  std::vector<TestClient*> readers;
  readers.reserve(20);
  for (int i = 0; i < 20; ++i) readers.push_back(&deaf(""));
  // The fake node has no queue of blocked calls, so it gets the entry just before them.
  connect().type(request({"XADD", "events", "1-1", "field", large_}));
  turn_without_node();
  for (TestClient* const reader : readers) reader->type("XREAD BLOCK 0 STREAMS events 0\r\n");
  turn_without_node();
  settle();
  EXPECT_GT(waiting(), 0U);
  EXPECT_LT(front_->report().unread_bytes, kShare);
  release(readers);
  for (TestClient* const reader : readers) EXPECT_TRUE(reader->replies().ends_with(bulk(large_)));
}

// ---- subscribers on a node with 244 MiB of room ----

class CrowdOfSubscribers : public Crowd {
 protected:
  static constexpr size_t kMiB = 1'024 * kKiB;
  static inline size_t resident = 0;

  CrowdOfSubscribers() {
    resident = 0;
    FrontOptions options{.memory_room = 244 * kMiB,
                         .resident_bytes = []() -> uint64_t { return resident; }};
    options.share_memory(128 * kMiB);
    make_front(std::move(options));
  }

  std::vector<TestClient*> subscribe(size_t count, const std::string& channel) {
    std::vector<TestClient*> group(count);
    for (TestClient*& client : group) client = &deaf(request({"SUBSCRIBE", channel}));
    return group;
  }
  // A real stream copies short messages, as `copiers` do here. Stops when a client is closed.
  void publish(const std::string& channel, size_t count, size_t bytes,
               const std::vector<TestClient*>& copiers = {}) {
    for (size_t i = 0; i < count && evicted() == 0; ++i) {
      front_->channels().tell_here(channel, std::string(bytes, 'm'));
      for (TestClient* const copier : copiers) copier->wire.shared.clear();
      resident = 200 * kMiB + front_->report().unread_bytes;
      settle();
    }
  }
  static ptrdiff_t closed(const std::vector<TestClient*>& group) {
    return std::ranges::count_if(group, [](const TestClient* each) { return each->wire.closed; });
  }
};

// The clock stands still, as on an infinitely fast machine.
TEST_F(CrowdOfSubscribers, MessagesCannotOutrunTheReviews) {
  constexpr size_t kChannels = 4;
  for (size_t i = 0; i < kChannels; ++i) subscribe(4, std::to_string(i));
  const std::string text(64 * kKiB, 'm');
  size_t peak = 0;
  for (size_t i = 0; i < 80 * kMiB / text.size(); ++i) {
    front_->channels().tell_here(std::to_string(i % kChannels), text);
    resident = 190 * kMiB + front_->channels().unread_bytes();
    peak = std::max(peak, resident);
    settle();
  }
  EXPECT_GT(peak, 210 * kMiB);
  EXPECT_LT(peak, 244 * kMiB / 16 * 15);
  EXPECT_GT(evicted(), 0U);
}

// Each sharer is further behind than the others, but closing all of them would free little.
TEST_F(CrowdOfSubscribers, ThoseThatShareAFewMessagesOutlastThoseWithManyCopies) {
  const std::vector<TestClient*> sharers = subscribe(13, "long");
  const std::vector<TestClient*> copiers = subscribe(12, "short");
  publish("long", 32, 100'000);
  publish("short", 5'000, 500, copiers);
  EXPECT_GT(closed(copiers), 0);
  EXPECT_EQ(closed(sharers), 0) << "the sharers are closed";
}

TEST_F(CrowdOfSubscribers, OneThatIsFarBehindAloneGoesBeforeThoseWithCopies) {
  const std::vector<TestClient*> alone = subscribe(1, "own");
  const std::vector<TestClient*> sharers = subscribe(100, "long");
  const std::vector<TestClient*> copiers = subscribe(30, "short");
  publish("own", 60, 100'000);
  publish("long", 20, 100'000);
  publish("short", 5'000, 500, copiers);
  EXPECT_EQ(closed(alone), 1);
  EXPECT_EQ(closed(sharers) + closed(copiers), 0);
}

TEST_F(CrowdOfSubscribers, TheFloodedGoFirstAlsoWithSeveralFronts) {
  const Front second(*server_, [] {});
  const Front third(*server_, [] {});
  const Front fourth(*server_, [] {});
  const std::vector<TestClient*> flooded = subscribe(80, "long");
  const std::vector<TestClient*> copiers = subscribe(20, "short");
  publish("short", 700, 500, copiers);
  publish("long", 400, 100'000);
  EXPECT_GT(closed(flooded), 0);
  EXPECT_EQ(closed(copiers), 0);
}

// ---- pipelines that are written whole ----

class BlockedWriter : public Crowd {
 protected:
  // Sends as a blocking write does. Returns how much the connection has taken.
  size_t write(TestClient& client, std::string_view bytes) {
    size_t sent = 0;
    for (int step = 0; step < 2'000 && sent < bytes.size() && !client.wire.closed; ++step) {
      client.wire.waiting_input = bytes.size() - sent;
      if (!client.wire.paused) {
        const std::string_view piece = bytes.substr(sent, 16 * kKiB);
        client.type(piece);
        sent += piece.size();
      }
      clock_.pass(std::chrono::milliseconds(client.wire.paused ? 60 : 1));
      front_->mark(client.connection);
      is_popping_ ? turn_without_node() : settle();
    }
    client.wire.waiting_input = 0;
    return sent;
  }
  // Its pop is served by the next settle().
  TestClient& popper() {
    ask("RPUSH jobs one");
    TestClient& client = connect();
    client.type("BLPOP jobs 0\r\n");
    turn_without_node();
    is_popping_ = true;
    return client;
  }

  bool is_popping_ = false;
  const std::string get_ = request({"GET", "small"});
};

TEST_F(BlockedWriter, FinishesWhileItsRequestsFit) {
  constexpr size_t kCount = 30'000;
  TestClient& client = deaf("");
  ASSERT_EQ(write(client, times(kCount, get_)), kCount * get_.size());
  EXPECT_LT(client.wire.unsent, kShare / 4);
  read_from_now_on(client);
  EXPECT_EQ(client.replies().size(), kCount * bulk(small_).size());
}

TEST_F(BlockedWriter, IsClosedWithTheCauseIfTheyDoNot) {
  TestClient& client = deaf("");
  EXPECT_LT(write(client, times(200'000, get_)), kShare);
  EXPECT_TRUE(client.wire.closed);
  EXPECT_NE(logged().find("longer pipeline than fits into memory before they read any reply: " +
                          ("client=" + client.connection.client().address)),
            std::string::npos)
      << logged();
}

TEST_F(BlockedWriter, GetsNothingBeforeItHasLoggedIn) {
  ask("ACL SETUSER default resetpass >secret");
  TestClient& client = deaf("");
  EXPECT_LT(write(client, times(200'000, get_)), 64 * kKiB);
}

TEST_F(BlockedWriter, BehindAPopItMayHaveGoneSoThePopIsPushedBack) {
  TestClient& client = popper();
  EXPECT_GT(write(client, times(200'000, get_)), kShare / 4) << "more than the window";
  ASSERT_TRUE(client.wire.paused);
  settle();
  EXPECT_TRUE(client.replies() == "*") << "the element is lost";
  clients_.pop_back();
  EXPECT_NE(logged().find("whose elements were pushed back"), std::string::npos);
}

TEST_F(BlockedWriter, GoesOnWritingWhileItsPopAwaitsTheAcknowledgement) {
  TestClient& client = popper();
  client.type(times(20'000, get_));
  ASSERT_TRUE(client.wire.paused);
  fake_node().run_writes();
  settle();
  ASSERT_TRUE(client.replies() == "*");
  EXPECT_EQ(write(client, times(10'000, get_)), 10'000 * get_.size());
  client.wire.on_acknowledged();
  settle();
  EXPECT_EQ(client.replies().size(), 22 + 30'000 * bulk(small_).size());
}

// ---- generated crowds ----

class SeededCrowd : public Crowd, public testing::WithParamInterface<uint64_t> {
 protected:
  struct Member {
    TestClient* client;
    std::string requests;
    std::string replies;
    size_t sent = 0;
  };

  // The counter shows that each write runs once, and in order.
  Member make_member(const std::string& key) {
    Member member{.client = &deaf("")};
    const std::string exec = request({"EXEC"});
    int counter = 0;
    for (int i = 0; i < 6; ++i) {
      const std::string text(random_.below(2) == 0 ? kLarge : 20 * kKiB,
                             static_cast<char>('a' + i));
      const std::string count = ":" + std::to_string(++counter) + "\r\n";
      const std::string incr = request({"INCR", key + ":n"});
      const std::string get = request({"GET", key});
      member.requests += request({"SET", key, text});
      member.replies += "+OK\r\n";
      switch (random_.below(4)) {
        case 0:
          member.requests += times(2, get) + incr;
          member.replies += times(2, bulk(text)) + count;
          break;
        case 1:
          member.requests += request({"GETDEL", key}) + incr;
          member.replies += bulk(text) + count;
          break;
        case 2:
          member.requests += request({"MULTI"}).append(incr).append(get).append(exec);
          member.replies += "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n" + count + bulk(text);
          break;
        default:
          member.requests += request({"MULTI"}).append(get).append(exec).append(incr);
          member.replies += "+OK\r\n+QUEUED\r\n*1\r\n" + bulk(text) + count;
      }
    }
    return member;
  }

  void act(Member& member) {
    TestClient& client = *member.client;
    if (random_.below(3) == 0) return read(client);
    for (int i = 0; i < 8 && !client.wire.paused; ++i) {
      const std::string_view piece =
          std::string_view(member.requests).substr(member.sent, 32 * kKiB);
      client.type(piece);
      member.sent += piece.size();
    }
    settle();
  }

  Random random_{GetParam()};
};

TEST_P(SeededCrowd, StaysWithinTheBudgetAndGetsEveryReply) {
  constexpr size_t kMembers = 24;
  std::vector<Member> members;
  members.reserve(kMembers);
  for (size_t i = 0; i < kMembers; ++i) members.push_back(make_member("key" + std::to_string(i)));
  const auto is_done = [](const Member& member) {
    return member.client->wire.received.size() >= member.replies.size();
  };
  // The share, the first in line, and each connection's small buffers.
  constexpr size_t kBound = kShare + 4 * kLarge + kMembers * (200 * kKiB);
  for (int step = 0; step < 20'000 && !std::ranges::all_of(members, is_done); ++step) {
    act(members[random_.below(members.size())]);
    size_t held = 0;
    for (const Member& member : members) held += member.client->connection.held_bytes();
    ASSERT_LT(held, kBound) << "the clients hold too much, in step " << step;
  }
  for (Member& member : members) {
    read_from_now_on(*member.client);
    EXPECT_TRUE(member.client->replies() == member.replies);
  }
  wait(1);
  EXPECT_EQ(evicted(), 0U);
  EXPECT_EQ(server_->client_memory().granted(), 0U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, SeededCrowd, testing::Values(1, 2, 3));

}  // namespace crowd_test
}  // namespace
}  // namespace ram::resp
