// The script threads, against a fake node.
#include "resp/exec/script_runner.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "resp/registry/command_table.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/fake_node.h"

namespace ram::resp {
namespace {
namespace script_runner_test {

// A clock that advances each time any thread reads it.
class PassingClock final : public Clock {
 public:
  Instant now() const override { return Instant(std::chrono::microseconds(now_ += 10)); }
  WallMs wall() const override { return FakeNode::kWallAtStart; }

 private:
  mutable std::atomic<int64_t> now_ = 3'600'000'000;
};

class ScriptRunning : public testing::Test {
 protected:
  ScriptRunning() : node_(std::move(*Node::start({.name = "n1"}))) { fake_node().serve(); }

  std::future<std::string> run(const std::string& source) { return run_row({source}); }
  // Runs pipelined scripts, and returns their replies concatenated.
  std::future<std::string> run_row(const std::vector<std::string>& sources) {
    std::vector<std::vector<std::string_view>> commands;
    commands.reserve(sources.size());
    for (const std::string& source : sources) commands.push_back({"EVAL", source, "0"});
    return run_all(commands, /*is_row=*/true);
  }
  std::future<std::string> run_all(const std::vector<std::vector<std::string_view>>& commands,
                                   bool is_row = false) {
    auto transaction = std::make_shared<Transaction>();
    transaction->table = "0";
    for (const Words words : commands) EXPECT_TRUE(transaction->add(*find_command(words), words));
    auto promise = std::make_shared<std::promise<std::string>>();
    std::future<std::string> reply = promise->get_future();
    const Instant now = clock_.now();
    JobContext context{{.node = node_.get(), .clock = &clock_}};
    context.user = users_.find(access::kDefaultUser);
    runner_->run({.transaction = std::move(transaction),
                  .is_row = is_row,
                  .context = std::move(context),
                  .asked = now,
                  .deadline = now + std::chrono::hours(1),
                  .done =
                      [this, promise](const ScriptJob::Replies& replies) {
                        answered_by_ = std::this_thread::get_id();
                        std::string all = replies.is_refused ? "-" + replies.refusal : "";
                        for (const std::string& each : replies.each) all += each;
                        promise->set_value(std::move(all));
                      },
                  .replies = {},
                  .done_is_brief = true});
    runner_->go();
    return reply;
  }

  // Calls `before` on the node's thread before each commit, with the number of the commit.
  void before_commits(std::function<Status(int)> before) {
    fake_node().write_status = [this, before = std::move(before), number = 0]() mutable {
      node_thread_ = std::this_thread::get_id();
      return before(++number);
    };
  }
  bool has_node_answered() const { return answered_by_.load() == node_thread_.load(); }

  std::atomic<std::thread::id> answered_by_;
  std::atomic<std::thread::id> node_thread_;
  const std::unique_ptr<Node> node_;
  PassingClock clock_;
  NoLog log_;
  access::Users users_{*node_, catalogue()};
  std::unique_ptr<ScriptRunner> runner_ = std::make_unique<ScriptRunner>(*node_, clock_, log_);
};

constexpr const char* kForEver = "redis.call('SET', 'a', 1) while true do end";

TEST(ScriptPools, TheJobAndTheReasonChooseThePool) {
  const struct {
    JobTraits job;
    PoolReason reason;
    const char* thread;
  } rows[] = {
      {{}, PoolReason::kIsNew, "ram-txn-write"},
      {{.has_scripts = true}, PoolReason::kIsNew, "ram-lua-write"},
      {{.names_contended_key = true}, PoolReason::kIsNew, "ram-txn-retry"},
      {{.only_reads = true, .names_contended_key = true}, PoolReason::kIsNew, "ram-txn-read"},
      {{.has_scripts = true, .only_reads = true}, PoolReason::kWrites, "ram-lua-write"},
      {{.has_scripts = true}, PoolReason::kOnlyReads, "ram-lua-read"},
      {{.has_scripts = true}, PoolReason::kIsSlow, "ram-lua-slow"},
      {{.has_scripts = true}, PoolReason::kConflicts, "ram-lua-retry"},
      {{}, PoolReason::kIsSlow, "ram-txn-slow"},
      {{.has_scripts = true}, PoolReason::kMustSplit, ""},
  };
  for (const auto& row : rows) {
    const std::optional<PoolId> pool = choose_pool(row.job, row.reason);
    EXPECT_EQ(pool ? thread_name_of(*pool) : "", row.thread);
  }
}

TEST(ScriptQueue, KeepsTheOrderAndTheSizeHoweverJobsAreTaken) {
  constexpr size_t kJobs = 10;
  for (size_t most = 1; most <= kJobs + 1; ++most) {
    ScriptQueue queue;
    for (size_t i = 0; i < kJobs; ++i) {
      auto transaction = std::make_shared<Transaction>();
      transaction->bytes = 1;
      ScriptJob job{};
      job.transaction = std::move(transaction);
      job.context.client = i;
      queue.push(std::move(job));
    }
    for (size_t next = 0; next < kJobs;) {
      queue.put_back(queue.take(2));
      for (const ScriptJob& job : queue.take(most)) ASSERT_EQ(job.context.client, next++);
      ASSERT_EQ(queue.size(), kJobs - next);
      ASSERT_EQ(queue.bytes(), kJobs - next);
    }
  }
}

TEST_F(ScriptRunning, ManyThreadsAddToOneKey) {
  constexpr int kThreads = 4;
  constexpr int kEach = 50;
  std::vector<std::thread> threads;
  threads.reserve(kThreads);
  for (int i = 0; i < kThreads; ++i) {
    threads.emplace_back([this] {
      for (int j = 0; j < kEach; ++j) run("return redis.call('INCR', 'n')").wait();
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(run("return redis.call('GET', 'n')").get(), "$3\r\n200\r\n");
}

TEST(ScriptQueue, CountsTheJobsThatArrivedSinceATime) {
  const auto at = [](int time) { return Instant(Duration(time)); };
  ScriptQueue queue;
  for (const int time : {1, 2, 3, 4})
    queue.push({.transaction = std::make_shared<Transaction>(), .asked = at(time)});
  EXPECT_EQ(queue.count_asked_since(at(3)), 2U);
  queue.take(1);
  EXPECT_EQ(queue.count_asked_since(at(0)), 3U);
}

// Each second script arrives during the commit of the first, whose client then sends nothing.
TEST_F(ScriptRunning, ADelayEndsThoughNoClientReturns) {
  static constexpr const char* kAdd = "return redis.call('INCR', 'n')";
  std::future<std::string> second;
  fake_node().write_status = [&, is_first = false]() mutable {
    is_first = !is_first;
    if (is_first) second = run(kAdd);
    return Status();
  };
  for (size_t i = 1; i <= 3 * CommitDelay::kTrial; ++i) {
    run(kAdd).wait();
    ASSERT_EQ(second.get(), ":" + std::to_string(2 * i) + "\r\n");
  }
}

constexpr const char* kIncrement = "return redis.call('INCR', 'n')";

// A worker that no job wakes continues after kStall, so the test compares the time with that.
TEST_F(ScriptRunning, TheNodeAnswersALoneScriptAndTheNextWakesTheWorker) {
  constexpr int kScripts = 200;
  before_commits([](int) { return Status(); });
  std::future<int> by_node = std::async(std::launch::async, [this] {
    int count = 0;
    for (int i = 1; i <= kScripts; ++i) {
      EXPECT_EQ(run(kIncrement).get(), ":" + std::to_string(i) + "\r\n");
      count += has_node_answered() ? 1 : 0;
    }
    return count;
  });
  EXPECT_EQ(by_node.wait_for(kScripts * kStall * 3 / 4), std::future_status::ready);
  // The worker answers a script that it has taken before the call of need() for it.
  EXPECT_GT(by_node.get(), kScripts / 10);
}

TEST_F(ScriptRunning, ALoneScriptThatConflictsRunsAgain) {
  before_commits([](int number) {
    if (number == 1) (void)fake_node().cluster().commit(Batch().add("0", "n", 100));
    return Status();
  });
  EXPECT_EQ(run(kIncrement).get(), ":101\r\n");
  EXPECT_FALSE(has_node_answered());
}

TEST_F(ScriptRunning, TheWorkerAnswersALoneScriptWhoseCommitFails) {
  before_commits([](int) { return Status::unknown_outcome("perhaps"); });
  EXPECT_TRUE(run(kIncrement).get().starts_with("-INDOUBT"));
  EXPECT_FALSE(has_node_answered());
}

// Each part's completion queues the next part, which takes the runner's mutex.
TEST_F(ScriptRunning, TheNodeAnswersNoPartOfASplitRow) {
  before_commits([](int number) { return number == 1 ? Status::out_of_memory("full") : Status(); });
  EXPECT_EQ(run_row({kIncrement, kIncrement}).get(), ":1\r\n:2\r\n");
  EXPECT_FALSE(has_node_answered());
}

// If the node answered one of them, the worker would sleep for kStall before the next.
TEST_F(ScriptRunning, TheWorkerAnswersAGroupThatIsRetriedOneByOne) {
  // Without a script, because a stalled commit would pass queued scripts on to the readers.
  const auto increment = [this] { return run_all({{"INCR", "n"}}); };
  std::vector<std::future<std::string>> group(2);
  before_commits([&](int number) {
    if (number == 1) {
      for (std::future<std::string>& reply : group) reply = increment();
    }
    return number == 2 ? Status::out_of_memory("full") : Status();
  });
  EXPECT_EQ(increment().get(), ":1\r\n");
  EXPECT_EQ(group[0].get(), ":2\r\n");
  EXPECT_EQ(group[1].get(), ":3\r\n");
  EXPECT_FALSE(has_node_answered());
}

TEST_F(ScriptRunning, AReaderPassesALoneCommitThatStalls) {
  fake_node().lease = true;
  before_commits([this](int number) {
    if (number == 1) {
      EXPECT_EQ(run("return redis.call('EXISTS', 'n')").get(), ":0\r\n");
    }
    return Status();
  });
  EXPECT_EQ(run(kIncrement).get(), ":1\r\n");
}

TEST_F(ScriptRunning, ItEndsOnlyAfterALoneCommit) {
  std::promise<void> is_sent;
  std::promise<void> may_apply;
  const std::future<void> sent = is_sent.get_future();
  before_commits([&is_sent, allowed = may_apply.get_future().share()](int) {
    is_sent.set_value();
    allowed.wait();
    return Status();
  });
  std::future<std::string> reply = run(kIncrement);
  sent.wait();
  const std::future<void> ended = std::async(std::launch::async, [this] { runner_.reset(); });
  EXPECT_EQ(ended.wait_for(2 * kStall), std::future_status::timeout);
  may_apply.set_value();
  EXPECT_EQ(reply.get(), ":1\r\n");
}

TEST(ScriptCommitWait, ReturnsOnlyAfterTheCommitEvenIfNoJobFollows) {
  for (const bool is_needed : {false, true}) {
    ScriptCommitWait wait;
    wait.spare_worker();
    if (is_needed) wait.need_worker();
    int stalls = 0;
    wait.wait([&] {
      ++stalls;
      wait.end_commit(/*needs_worker=*/false);
    });
    EXPECT_EQ(stalls, 1);
  }
}

TEST_F(ScriptRunning, NobodyWaitsForOneThatTakesLong) {
  std::future<std::string> slow = run(kForEver);
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(run("return redis.call('EXISTS', 'a')").get(), ":0\r\n");
  }
  while (!runner_->kill()) std::this_thread::yield();
  EXPECT_TRUE(slow.get().starts_with("-ERR Script killed by user with SCRIPT KILL"));
  EXPECT_EQ(run("return redis.call('EXISTS', 'a')").get(), ":0\r\n");
}

TEST_F(ScriptRunning, PlainCommandsSkipSlowScripts) {
  std::vector<std::future<std::string>> slow(8);
  for (std::future<std::string>& reply : slow) reply = run(kForEver);
  EXPECT_EQ(run_all({{"SET", "b", "1"}, {"DBSIZE"}}).get(), "+OK\r\n:1\r\n");
  for (const std::future<std::string>& reply : slow) {
    EXPECT_EQ(reply.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
  }
}

TEST_F(ScriptRunning, WhatWaitsForItsCommitIsNotKilled) {
  bool killed = true;
  fake_node().write_status = [&] {
    killed = runner_->kill();
    return Status();
  };
  const char* const slow =
      "for i = 1, 5000 do string.rep('x', 65536) end return redis.call('INCR', 'n')";
  EXPECT_EQ(run(slow).get(), ":1\r\n");
  EXPECT_FALSE(killed);
}

TEST_F(ScriptRunning, ThoseThatCameTogetherDoNotFailTogether) {
  constexpr const char* kAdd = "return redis.call('INCR', 'n')";
  std::future<std::string> replies = run_row({kAdd, kForEver, kAdd});
  while (!runner_->kill()) std::this_thread::yield();
  const std::string all = replies.get();
  EXPECT_TRUE(all.starts_with(":1\r\n-ERR Script killed by user")) << all;
  EXPECT_TRUE(all.ends_with("\r\n:2\r\n")) << all;
}

TEST_F(ScriptRunning, NoMoreWaitsThanThereIsRoomFor) {
  runner_ = std::make_unique<ScriptRunner>(*node_, clock_, log_, /*waiting_bytes_max=*/10'000);
  const std::string slow = kForEver + std::string(1'000, ' ');
  std::vector<std::future<std::string>> replies;
  do {
    replies.push_back(run(slow));
  } while (replies.back().wait_for(std::chrono::seconds(0)) != std::future_status::ready);
  EXPECT_EQ(replies.back().get(),
            "-TRYAGAIN too many scripts are waiting at this node (at most 10000 bytes, with their "
            "arguments); nothing was applied");
  runner_.reset();
}

TEST_F(ScriptRunning, AllAreAnsweredWhenItEnds) {
  std::vector<std::future<std::string>> replies(20);
  for (std::future<std::string>& reply : replies) reply = run_row({kForEver, kForEver});
  runner_.reset();
  for (std::future<std::string>& reply : replies) EXPECT_TRUE(reply.get().starts_with("-"));
}

}  // namespace script_runner_test
}  // namespace
}  // namespace ram::resp
