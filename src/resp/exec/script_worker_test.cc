// Groups of scripts that wait at the same time, against a fake node.
#include "resp/exec/script_worker.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/server_port.h"
#include "base/limits.h"
#include "resp/exec/blocked_keys.h"
#include "resp/exec/script_store.h"
#include "resp/registry/command_table.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/fake_node.h"

namespace ram::resp {
namespace {
namespace script_worker_test {

// A clock that advances each time it is read.
class PassingClock final : public Clock {
 public:
  Instant now() const override { return now_ += std::chrono::microseconds(10); }
  WallMs wall() const override { return FakeNode::kWallAtStart; }

 private:
  mutable Instant now_{std::chrono::hours(1)};
};

// Counts what scripts write.
class CountingLog final : public Log {
 public:
  void write(Severity, std::string_view) override { ++lines; }
  bool enabled(Severity) const override { return true; }

  size_t lines = 0;
};

class ScriptWorking : public testing::Test {
 protected:
  using Jobs = ScriptWorker::Jobs;
  // The jobs that were not answered.
  struct Left {
    Jobs later;
    Jobs writing;
    Jobs reading;
    Jobs slow;
    Jobs contended;
    Jobs rows;
  };

  ScriptWorking() : node_(std::move(*Node::start({.name = "n1"}))) { fake_node().serve(); }

  // Adds a script job, optionally with a watched key, and a slot for its reply.
  void add(std::vector<std::string> words, std::chrono::milliseconds patience = kPatience,
           std::string_view watched = {}) {
    add_exec({std::move(words)}, patience, watched);
  }
  // The same for several commands, whose replies are concatenated.
  void add_exec(const std::vector<std::vector<std::string>>& commands,
                std::chrono::milliseconds patience = kPatience, std::string_view watched = {}) {
    auto transaction = std::make_shared<Transaction>();
    transaction->table = "0";
    if (!watched.empty()) {
      ASSERT_TRUE(transaction->watch(node_->moment(), "0", watched));
    }
    for (const std::vector<std::string>& words : commands) {
      const std::vector<std::string_view> views(words.begin(), words.end());
      ASSERT_TRUE(transaction->add(*find_command(Words(views)), views));
    }
    const size_t number = replies_.size();
    replies_.emplace_back("none");
    const Instant now = clock_.now();
    JobContext context{{.node = node_.get(), .clock = &clock_}};
    context.user = users_.find(access::kDefaultUser);
    context.script_timeout = patience.count() > 0 ? patience : kPatience;
    jobs_.push_back({.transaction = std::move(transaction),
                     .context = std::move(context),
                     .asked = now,
                     .deadline = now + patience,
                     .done =
                         [this, number](const ScriptJob::Replies& said_of_it) {
                           std::string& reply = replies_[number];
                           reply = said_of_it.is_refused ? "-" + said_of_it.refusal : "";
                           for (const std::string& each : said_of_it.each) reply += each;
                           lookups_ += said_of_it.lookups;
                         },
                     .replies = {}});
  }
  void add_script(std::string source) { add({"EVAL", std::move(source), "1", "k"}); }
  Left work(Duration slice = std::chrono::hours(1), ScriptPool pool = ScriptPool::kWriting) {
    left_ = {};
    left_.later = worker_.work(std::exchange(jobs_, {}), slice, pool);
    return std::move(left_);
  }
  void pass_on(ScriptJob job, PoolReason why) {
    Jobs* const pools[] = {&left_.writing, &left_.reading, &left_.slow, &left_.contended,
                           &left_.rows};
    pools[static_cast<size_t>(why)]->push_back(std::move(job));
  }
  std::string value(std::string_view key) {
    const Moment moment = node_->moment();
    const std::optional<Found> found = moment.get("0", key);
    return found ? std::string(found->value) : "none";
  }
  // Another client writes before each of the next `times` commits.
  void inject_conflicts(int times) {
    fake_node().write_status = [times]() mutable {
      if (!fake_node().is_reserved && times-- > 0) {
        (void)fake_node().cluster().commit(Batch().add("0", "k", 100));
      }
      return Status();
    };
  }

  static constexpr std::chrono::milliseconds kPatience{1'000};
  static constexpr const char* kAdd = "return redis.call('INCR', KEYS[1])";

  std::unique_ptr<Node> node_;
  PassingClock clock_;
  CountingLog log_;
  access::Users users_{*node_, catalogue()};
  ScriptSources sources_;
  Left left_;
  ScriptWorker worker_{*node_, clock_, log_, sources_,
                       [this](ScriptJob job, PoolReason why) { pass_on(std::move(job), why); }};
  std::vector<ScriptJob> jobs_;
  std::vector<std::string> replies_;
  Lookups lookups_;
};

TEST_F(ScriptWorking, ThoseThatWaitAreOneTransaction) {
  for (int i = 0; i < 3; ++i) add_script(kAdd);
  work();
  EXPECT_EQ(replies_, (std::vector<std::string>{":1\r\n", ":2\r\n", ":3\r\n"}));
  EXPECT_EQ(fake_node().commits, 1U);
}

TEST_F(ScriptWorking, AllRunAgainWhenSomebodyCameBetween) {
  inject_conflicts(2);
  for (int i = 0; i < 2; ++i) add_script(kAdd);
  work();
  EXPECT_EQ(replies_, (std::vector<std::string>{":201\r\n", ":202\r\n"}));
  EXPECT_EQ(value("k"), "202");
}

class ScriptWorkingOnManyKeys : public ScriptWorking {
 protected:
  // Runs a group that increments "k" and nine other keys. Returns the number of its commits.
  size_t run_group() {
    const size_t before = fake_node().commits;
    add_script(kAdd);
    for (int i = 0; i < 9; ++i) add({"EVAL", kAdd, "1", std::to_string(i)});
    work();
    return fake_node().commits - before;
  }
  // Another client writes to the table before each commit, but to no key of the group.
  void write_unrelated_key() {
    fake_node().write_status = [] {
      (void)fake_node().cluster().commit(Batch().add("0", "unrelated", 1));
      return Status();
    };
  }
};

TEST_F(ScriptWorkingOnManyKeys, ATableGuardSeesAWriteToOneOfTheKeys) {
  EXPECT_EQ(run_group(), 1U);
  inject_conflicts(1);
  EXPECT_EQ(run_group(), 2U);
  EXPECT_EQ(replies_[10], ":102\r\n");
  EXPECT_EQ(value("k"), "102");
  EXPECT_EQ(value("0"), "2");
}

TEST_F(ScriptWorkingOnManyKeys, AFailedTableGuardIsNotTriedAgainForLong) {
  write_unrelated_key();
  EXPECT_EQ(run_group(), 2U);
  for (uint32_t i = 1; i < TableGuards::kCommitsAfterFailure; ++i) ASSERT_EQ(run_group(), 1U);
  EXPECT_EQ(run_group(), 2U);
  EXPECT_EQ(value("k"), std::to_string(TableGuards::kCommitsAfterFailure + 1));
}

TEST_F(ScriptWorkingOnManyKeys, ATableThatOthersHaveWrittenGetsKeyGuards) {
  EXPECT_EQ(run_group(), 1U);
  (void)fake_node().cluster().commit(Batch().add("0", "unrelated", 1));
  write_unrelated_key();
  EXPECT_EQ(run_group(), 1U);
}

TEST_F(ScriptWorkingOnManyKeys, AGroupWithoutTimeForTwoCommitsGetsKeyGuards) {
  write_unrelated_key();
  add({"EVAL", kAdd, "1", "late"}, std::chrono::seconds(10));
  for (const Instant until = jobs_[0].deadline - std::chrono::milliseconds(50);
       clock_.now() < until;) {
  }
  EXPECT_EQ(run_group(), 1U);
  EXPECT_EQ(value("late"), "1");
}

// A read of a whole table conflicts with every write. That must not make the other jobs run again.
TEST_F(ScriptWorking, AWholeTableScriptIsNotBatched) {
  add_script(kAdd);
  add_script("return redis.call('DBSIZE')");
  Left left = work(std::chrono::milliseconds(500));
  EXPECT_EQ(replies_, (std::vector<std::string>{":1\r\n", "none"}));
  ASSERT_EQ(left.slow.size(), 1U);
  jobs_ = std::move(left.slow);
  work();
  EXPECT_EQ(replies_[1], ":1\r\n");
}

// Otherwise a later job's write would have the revision that an earlier job has returned.
TEST_F(ScriptWorking, AJobThatReadsARevisionRunsAlone) {
  add({"RAM.CAS", "c", "0", "v"});
  add_script(kAdd);
  add_script("return redis.call('RAM.GETREV', KEYS[1])[4]");
  Left left = work();
  ASSERT_EQ(left.slow.size(), 2U);
  for (ScriptJob& job : left.slow) {
    jobs_.push_back(std::move(job));
    work(std::chrono::hours(1), ScriptPool::kSlow);
  }
  EXPECT_EQ(replies_, (std::vector<std::string>{":2\r\n", ":1\r\n", ":1\r\n"}));
}

TEST_F(ScriptWorking, NoScriptIsToldARevisionThatIsNotKnown) {
  add_script("return redis.call('RAM.CAS', KEYS[1], 0, 'v')");
  add_script("return redis.call('RAM.IN', '0', 'RAM.CAS', KEYS[1], 0, 'v')");
  work();
  for (const std::string& reply : replies_) {
    EXPECT_TRUE(reply.starts_with("-ERR RAM.CAS cannot run in a script")) << reply;
  }
  EXPECT_EQ(value("k"), "none");
}

TEST_F(ScriptWorking, EndlessConflictsGetTryagain) {
  inject_conflicts(1'000'000);
  add({"EVAL", kAdd, "1", "k"}, std::chrono::milliseconds(2));
  jobs_ = work().contended;
  work(std::chrono::hours(1), ScriptPool::kContended);
  EXPECT_EQ(replies_[0],
            "-TRYAGAIN the transaction kept conflicting with other writes; nothing was applied");
}

TEST_F(ScriptWorking, AContendedScriptCommitsInAReservation) {
  fake_node().reservation_status = [] { return Status(); };
  inject_conflicts(1'000'000);
  add_script(kAdd);
  jobs_ = work().contended;
  work(std::chrono::hours(1), ScriptPool::kContended);
  EXPECT_EQ(replies_[0], ":301\r\n");
  add_script(kAdd);
  work(std::chrono::hours(1), ScriptPool::kSlow);
  EXPECT_EQ(replies_[1], ":502\r\n") << "after two conflicts";
  EXPECT_FALSE(fake_node().is_reserved);
}

TEST_F(ScriptWorking, ReservationsAreTakenInAdvanceOnlyWhileOthersWriteTheKeys) {
  size_t reservations = 0;
  fake_node().reservation_status = [&] {
    ++reservations;
    return Status();
  };
  const auto run_after_write_of = [&](std::string_view key) {
    (void)fake_node().cluster().commit(Batch().add("0", key, 1));
    add_script(kAdd);
    work(std::chrono::hours(1), ScriptPool::kContended);
  };
  inject_conflicts(1);
  for (int i = 0; i < 30; ++i) run_after_write_of("k");
  EXPECT_EQ(reservations, 30U);
  for (int i = 0; i < 30; ++i) run_after_write_of("unrelated");
  EXPECT_LT(reservations, 40U);
  EXPECT_FALSE(worker_.is_contended());
}

// As the pops of a job queue's workers do, which come between two groups.
TEST_F(ScriptWorking, WritesThatDoNotConflictKeepNoKeyContended) {
  fake_node().reservation_status = [] { return Status(); };
  const auto is_contended_after = [&](int conflicts) {
    inject_conflicts(conflicts);
    (void)fake_node().cluster().commit(Batch().add("0", "k", 1));
    add_script(kAdd);
    work(std::chrono::hours(1), ScriptPool::kContended);
    return worker_.is_contended();
  };
  ASSERT_TRUE(is_contended_after(1));
  for (int groups = 0; is_contended_after(0); ++groups) ASSERT_LT(groups, 100);
  EXPECT_FALSE(is_contended_after(0));
  EXPECT_FALSE(is_contended_after(1));
  EXPECT_TRUE(is_contended_after(1));
}

TEST_F(ScriptWorking, AScriptThatGetsNoReservationIsToldWhy) {
  fake_node().reservation_status = [] { return Status::invalid("it ran too long"); };
  inject_conflicts(1'000'000);
  add({"EVAL", kAdd, "1", "k"}, std::chrono::milliseconds(2));
  work(std::chrono::hours(1), ScriptPool::kSlow);
  EXPECT_THAT(replies_[0],
              testing::StartsWith("-TRYAGAIN the transaction kept conflicting with other writes; "
                                  "nothing was applied; it ran too long"));
}

TEST_F(ScriptWorking, NoLastAttemptIsSentTooLateForItsAnswer) {
  constexpr auto kRoundTrip = std::chrono::milliseconds(30);
  fake_node().write_status = [&] {
    if (*fake_node().commit_timeout < kRoundTrip) return Status::unknown_outcome("perhaps");
    (void)fake_node().cluster().commit(Batch().add("0", "k", 100));
    for (const Instant back = clock_.now() + kRoundTrip; clock_.now() < back;) {
    }
    return Status();
  };
  add({"EVAL", kAdd, "1", "k"}, std::chrono::milliseconds(110));
  work(std::chrono::hours(1), ScriptPool::kContended);
  EXPECT_EQ(replies_[0],
            "-TRYAGAIN the transaction kept conflicting with other writes; nothing was applied");
}

TEST_F(ScriptWorking, AConflictingScriptDelaysNoOther) {
  inject_conflicts(1'000'000);
  add_script(kAdd);
  add({"EVAL", kAdd, "1", "mine"});
  add({"EVAL", "return redis.call('EXISTS', KEYS[1])", "1", "none"});
  jobs_ = work().contended;
  EXPECT_EQ(replies_, (std::vector<std::string>{"none", ":1\r\n", ":0\r\n"}));
  EXPECT_EQ(value("mine"), "1");
  inject_conflicts(5);
  work(std::chrono::hours(1), ScriptPool::kContended);
  EXPECT_EQ(replies_[0], ":" + value("k") + "\r\n");
}

TEST_F(ScriptWorking, WhatOnlyReadsSendsNothing) {
  (void)fake_node().cluster().commit(Batch().put("0", "k", "v"));
  add_script("return redis.call('GET', KEYS[1])");
  work();
  EXPECT_EQ(replies_[0], "$1\r\nv\r\n");
  EXPECT_EQ(fake_node().commits, 0U);
  // Without a read lease, it needs a read barrier to know that its snapshot is current.
  EXPECT_EQ(fake_node().fences, 1U);
  fake_node().lease = true;
  add_script("return redis.call('GET', KEYS[1])");
  work();
  EXPECT_EQ(fake_node().fences, 1U);
}

TEST_F(ScriptWorking, WhatTheyLookUpIsCountedOnce) {
  (void)fake_node().cluster().commit(Batch().put("0", "k", "1"));
  inject_conflicts(2);
  add_exec({{"EVAL", "redis.call('GET', 'none') return redis.call('INCR', KEYS[1])", "1", "k"},
            {"GET", "k"}});
  work();
  EXPECT_EQ(lookups_.hits, 1U);
  EXPECT_EQ(lookups_.misses, 1U);
}

TEST_F(ScriptWorking, OneThatEndsAtALimitLeavesNothing) {
  add_script(kAdd);
  add_script("redis.call('SET', KEYS[1], 50) return string.rep('x', 1e9)");
  add_script(kAdd);
  work();
  EXPECT_EQ(replies_[0], ":1\r\n");
  EXPECT_TRUE(replies_[1].starts_with("-ERR the script needed more than 128 MiB of memory"));
  EXPECT_EQ(replies_[2], ":2\r\n");
  EXPECT_EQ(value("k"), "2");
}

TEST_F(ScriptWorking, OneThatTakesLongIsPutAside) {
  add_script("redis.call('SET', KEYS[1], 50) for i = 1, 1e6 do end return redis.call('GET', 'k')");
  add_script(kAdd);
  jobs_.back().context.client = 1;
  Left left = work(std::chrono::milliseconds(1));
  EXPECT_EQ(replies_, (std::vector<std::string>{"none", ":1\r\n"}));
  ASSERT_EQ(left.slow.size(), 1U);
  jobs_ = std::move(left.slow);
  work();
  EXPECT_EQ(replies_[0], "$2\r\n50\r\n");
  // By now it is known to be slow.
  add_script("redis.call('SET', KEYS[1], 50) for i = 1, 1e6 do end return redis.call('GET', 'k')");
  EXPECT_EQ(work(std::chrono::milliseconds(1)).slow.size(), 1U);
}

TEST_F(ScriptWorking, PreemptionDoesNotCountAgainstASliceUpToALimit) {
  static const Clock* always_preempted = nullptr;
  always_preempted = &clock_;
  ScriptWorker worker(
      *node_, clock_, log_, sources_,
      [this](ScriptJob job, PoolReason why) { pass_on(std::move(job), why); }, nullptr,
      [] { return always_preempted->now().time_since_epoch(); });
  const auto is_put_aside = [&] {
    worker.work(std::exchange(jobs_, {}), std::chrono::milliseconds(1));
    return !std::exchange(left_, {}).slow.empty();
  };
  add_script("for i = 1, 1e6 do end return 1");
  EXPECT_FALSE(is_put_aside());
  EXPECT_EQ(replies_.back(), ":1\r\n");
  add_exec(std::vector<std::vector<std::string>>(300, {"INCR", "k"}));
  EXPECT_FALSE(is_put_aside());
  EXPECT_EQ(value("k"), "300");
  add_script("while true do end");
  EXPECT_TRUE(is_put_aside());
}

TEST_F(ScriptWorking, AScriptThatYieldsLeavesNoEditAndMakesNoOtherRunAgain) {
  BlockedKeys blocked;
  const BlockedKeys::Waiter waiter = blocked.add("0", std::vector<std::string>{"q"}, Kind::kList);
  add_script(
      "redis.log(redis.LOG_WARNING, 'here') redis.call('SET', 'k', 1, 'EX', 100) "
      "return redis.call('RPUSH', 'q', 'a')");
  add_script(
      "redis.call('INCR', 'k') redis.call('PEXPIRE', 'old', redis.call('PTTL', 'old')) "
      "return redis.call('LPOP', 'q')");
  for (ScriptJob& job : jobs_) {
    job.blocked_keys = &blocked;
    job.last_waiter = waiter.number;
  }
  Jobs group = std::exchange(jobs_, {});
  add({"SET", "old", "v", "EX", "100"});
  work();
  jobs_ = std::move(group);
  jobs_ = work().later;
  EXPECT_EQ(replies_[0], ":1\r\n");
  EXPECT_EQ(replies_[1], "none");
  EXPECT_EQ(log_.lines, 1U);
  EXPECT_EQ(value("k"), "1");
  work();
  EXPECT_EQ(replies_[1], "$1\r\na\r\n");
  EXPECT_EQ(value("k"), "2");
}

// A second try on top of the first would be quick each time, and change nothing.
TEST_F(ScriptWorking, OneThatTakesLongOnlyTheFirstTimeIsPutAsideToo) {
  const char* const source =
      "if redis.call('SETNX', KEYS[1], 1) == 1 then for i = 1, 1e6 do end end return 1";
  add_script(source);
  EXPECT_EQ(work(std::chrono::milliseconds(1)).slow.size(), 1U);
  add({"RAM.ONCE", "token", "EVAL", "for i = 1, 1e6 do end return 2", "1", "k"});
  jobs_.back().context.client = 1;
  EXPECT_EQ(work(std::chrono::milliseconds(1)).slow.size(), 1U);
  EXPECT_EQ(value("k"), "none");
}

TEST_F(ScriptWorking, AnErrorOfItsOwnLeavesWhatItDid) {
  add_script("redis.call('SET', KEYS[1], 7) error('and then')");
  work();
  EXPECT_TRUE(replies_[0].starts_with("-ERR user_script:1: and then"));
  EXPECT_EQ(value("k"), "7");
}

TEST_F(ScriptWorking, WhatSomebodyAskedForByNameIsLoaded) {
  const std::string sha = script::sha1_of(kAdd);
  const auto is_loaded = [&] {
    const Moment moment = node_->moment();
    return stored_script(moment, sha).has_value();
  };
  add_script(kAdd);
  work();
  EXPECT_FALSE(is_loaded());
  add({"SCRIPT", "FLUSH"});
  work();
  add({"EVALSHA", sha, "1", "k"});
  work();
  EXPECT_EQ(replies_.back(), "-NOSCRIPT No matching script. Please use EVAL.\r\n");
  add_script(kAdd);
  work();
  EXPECT_TRUE(is_loaded());
  add({"SCRIPT", "FLUSH"});
  work();
  add({"SCRIPT", "EXISTS", sha, "flushed"});
  work();
  EXPECT_EQ(replies_.back(), "*2\r\n:0\r\n:0\r\n");
}

TEST_F(ScriptWorking, AScriptIsNotCachedIfThatWouldOverfillItsTransaction) {
  // It writes 31 MiB, and its source has another two.
  const std::string source =
      "local v = string.rep('v', 2^20) for i = 1, 31 do redis.call('SET', i, v) end return 1 --" +
      std::string(size_t{2} << 20, '-');
  add({"EVALSHA", script::sha1_of(source), "0"});
  work();
  add({"EVAL", source, "0"}, std::chrono::minutes(1));
  work(std::chrono::hours(1), ScriptPool::kSlow);
  EXPECT_EQ(replies_.back(), ":1\r\n");
  EXPECT_EQ(value("31").size(), size_t{1} << 20);
}

TEST_F(ScriptWorking, EachJobOfAGroupRunsItsOwnScript) {
  const std::string one = script::sha1_of("return 1");
  add({"EVAL", "return 1", "0"});
  add({"EVAL", "return 2", "0"});
  add({"EVALSHA", one, "0"});
  add({"EVALSHA", one, "0"});
  add({"EVALSHA", script::sha1_of("return 3"), "0"});
  add({"EVAL", "return 1", "0"});
  add({"SCRIPT", "FLUSH"});
  add({"EVALSHA", one, "0"});
  work();
  const std::string unknown = "-NOSCRIPT No matching script. Please use EVAL.\r\n";
  EXPECT_EQ(replies_, (std::vector<std::string>{":1\r\n", ":2\r\n", ":1\r\n", ":1\r\n", unknown,
                                                ":1\r\n", "+OK\r\n", unknown}));
}

TEST_F(ScriptWorking, WhatIsWatchedIsNotChangedByThoseBefore) {
  for (const std::string_view before : {"none", "1"}) {
    ASSERT_EQ(value("k"), before);
    for (int i = 0; i < 3; ++i) {
      add({"EVAL", "return redis.call('SET', KEYS[1], 1)", "1", "k"}, kPatience, "k");
    }
    Left left = work();
    EXPECT_EQ(left.later.size(), 2U);
    jobs_ = std::move(left.later);
    EXPECT_TRUE(work().later.empty());
    EXPECT_EQ(replies_, (std::vector<std::string>{"+OK\r\n", "-", "-"}));
    replies_.clear();
  }
}

TEST_F(ScriptWorking, WhatOneMakesAndAnotherErasesHasComeAndGone) {
  for (const char* const erases : {"redis.call('DEL', KEYS[1])", "redis.call('FLUSHDB')"}) {
    const uint64_t before = node_->moment().last_change("0", "k");
    add_script(kAdd);
    add_script(erases);
    add({"EVAL", kAdd, "1", "done"}, kPatience, "k");
    while (!jobs_.empty()) jobs_ = work().later;
    EXPECT_EQ(replies_.back(), "-") << erases;
    EXPECT_EQ(value("k"), "none");
    EXPECT_NE(node_->moment().last_change("0", "k"), before) << erases;
  }
}

TEST_F(ScriptWorking, ThoseThatGoTogetherHaveARevisionEach) {
  const uint64_t before = node_->moment().revision();
  for (int i = 0; i < 3; ++i) add_script(kAdd);
  add_exec({{"EVAL", kAdd, "1", "k"}, {"EVAL", kAdd, "1", "k"}});  // one transaction
  add_exec({{"EVAL", kAdd, "1", "k"}, {"EVAL", kAdd, "1", "k"}});
  jobs_.back().is_row = true;  // two
  EXPECT_TRUE(work().later.empty());
  EXPECT_EQ(fake_node().commits, 1U);
  EXPECT_EQ(node_->moment().revision(), before + 6);
}

TEST_F(ScriptWorking, ThoseThatEraseWhatTheyMadeThemselvesGoTogether) {
  for (int i = 0; i < 3; ++i) add_script("redis.call('INCR', 'k') return redis.call('DEL', 'k')");
  EXPECT_TRUE(work().later.empty());
  EXPECT_EQ(fake_node().commits, 1U);
}

TEST_F(ScriptWorking, WhatCameAfterAFlushIsKnownByName) {
  const std::string sha = script::sha1_of(kAdd);
  add({"SCRIPT", "LOAD", kAdd});
  add({"EVALSHA", sha, "1", "k"});
  work();
  EXPECT_EQ(replies_.back(), ":1\r\n");
  // In one transaction,
  add({"SCRIPT", "FLUSH"});
  add({"SCRIPT", "EXISTS", sha});
  add({"EVALSHA", sha, "1", "k"});
  work();
  EXPECT_EQ(replies_[3], "*1\r\n:0\r\n");
  EXPECT_TRUE(replies_[4].starts_with("-NOSCRIPT"));
  // and in one after the other.
  add({"SCRIPT", "FLUSH"});
  work();
  add({"EVAL", "return 7", "0"});
  work();
  add({"EVALSHA", script::sha1_of("return 7"), "0"});
  work();
  EXPECT_EQ(replies_.back(), ":7\r\n");
}

TEST_F(ScriptWorking, WhatCameAfterAFlushInTheSameTransactionIsKnown) {
  const std::string sha = script::sha1_of(kAdd);
  add_exec({{"SCRIPT", "FLUSH"}, {"EVAL", kAdd, "1", "k"}, {"EVALSHA", sha, "1", "k"}});
  work();
  EXPECT_EQ(replies_[0], "+OK\r\n:1\r\n:2\r\n");
  add({"EVALSHA", sha, "1", "k"});
  work();
  EXPECT_EQ(replies_[1], ":3\r\n");
}

TEST_F(ScriptWorking, AQueueTimeoutIsNotReportedAsASlowScript) {
  add({"EVAL", "while true do end", "0"}, std::chrono::milliseconds(50));
  jobs_[0].deadline = clock_.now();
  work(std::chrono::hours(1), ScriptPool::kSlow);
  EXPECT_TRUE(replies_[0].starts_with("-TRYAGAIN timed out while waiting")) << replies_[0];
  add({"EVAL", "while true do end", "0"}, std::chrono::milliseconds(50));
  work();
  EXPECT_TRUE(replies_[1].starts_with("-ERR the script took longer than 50 ms")) << replies_[1];
}

TEST_F(ScriptWorking, RunsThatOverrunTheSliceDoNotCountAsWaiting) {
  constexpr std::chrono::milliseconds kSlice{2};
  add_script(std::string("for i = 1, 1e7 do end ") + kAdd);
  jobs_[0].context.script_timeout = std::chrono::minutes(1);
  jobs_[0].deadline = jobs_[0].asked + kSlice / 2;
  jobs_ = work(kSlice).slow;
  ASSERT_EQ(jobs_.size(), 1U);
  work(std::chrono::hours(1), ScriptPool::kSlow);
  EXPECT_EQ(replies_[0], ":1\r\n");
}

TEST_F(ScriptWorking, AMoveToTheSlowPoolGivesBackTheRunTimeButNotTheWait) {
  add_script("for i = 1, 1e7 do end return redis.call('DBSIZE')");
  jobs_[0].asked -= kPatience / 2;
  jobs_[0].deadline -= kPatience / 2;
  const Left left = work(kPatience / 2);
  ASSERT_EQ(left.slow.size(), 1U);
  const Duration time_left = left.slow[0].deadline - clock_.now();
  EXPECT_LT(time_left, kPatience / 2);
  EXPECT_GT(time_left, kPatience / 2 - std::chrono::milliseconds(1));
}

TEST_F(ScriptWorking, ASlowScriptLeavesTheRestOfItsGroupTimeToCommit) {
  constexpr std::chrono::milliseconds kSlice{20};
  add_script(kAdd);
  jobs_[0].deadline = jobs_[0].asked + kSlice;
  add_script("while true do end");
  ASSERT_EQ(work(kSlice).slow.size(), 1U);
  EXPECT_EQ(replies_[0], ":1\r\n");
  EXPECT_GT(fake_node().commit_timeout, kSlice / 2);
}

TEST_F(ScriptWorking, ATransactionOfManyShortScriptsTakesLong) {
  add_exec(std::vector<std::vector<std::string>>(1'000, {"EVAL", kAdd, "1", "k"}));
  Left left = work(std::chrono::milliseconds(1));
  ASSERT_EQ(left.slow.size(), 1U);
  // That says nothing about the script.
  add_script(kAdd);
  EXPECT_TRUE(work(std::chrono::milliseconds(1)).slow.empty());
  EXPECT_EQ(replies_.back(), ":1\r\n");
}

TEST_F(ScriptWorking, RepliesOfATransactionAreBoundedTogether) {
  (void)fake_node().cluster().commit(Batch().put("0", "k", std::string(kValueBytesMax, 'x')));
  std::vector<std::vector<std::string>> commands(5, {"GET", "k"});
  commands.push_back({"EVAL", kAdd, "1", "n"});
  add_exec(commands);
  work();
  EXPECT_TRUE(replies_[0].starts_with("-ERR the replies would be larger than"));
  EXPECT_EQ(value("n"), "none");
}

TEST_F(ScriptWorking, CommandsThatOnlyCameTogetherDoNotFailTogether) {
  const std::vector<std::vector<std::string>> commands = {
      {"EVAL", kAdd, "1", "k"}, {"EVAL", "return string.rep('x', 1e9)", "0"}};
  add_exec(commands);
  work();
  EXPECT_TRUE(replies_[0].starts_with("-ERR the script needed more than 128 MiB of memory"));
  add_exec(commands);
  jobs_.back().is_row = true;
  EXPECT_EQ(work().rows.size(), 1U);
  EXPECT_EQ(replies_[1], "none");
}

TEST_F(ScriptWorking, AScriptInsideAnotherCommandCanBeRefused) {
  add_exec({{"RAM.ONCE", "token", "EVAL", "return string.rep('x', 1e9)", "0"}});
  work();
  EXPECT_TRUE(replies_[0].starts_with("-ERR the script needed more than 128 MiB of memory"));
}

TEST_F(ScriptWorking, NobodyLacksWhatOthersSpent) {
  const std::string large(12 << 20, 'x');
  for (const char* const key : {"a", "b", "c"}) {
    (void)fake_node().cluster().commit(Batch().put("0", key, large));
    add({"EVAL", "return redis.call('APPEND', KEYS[1], 'y')", "1", key});
  }
  jobs_ = work().later;
  EXPECT_EQ(jobs_.size(), 1U);
  work();
  EXPECT_EQ(replies_, std::vector<std::string>(3, ":12582913\r\n"));
}

TEST_F(ScriptWorking, LongSourcesAreNotRememberedForLong) {
  const std::string comment = "return 1 --" + std::string(12 << 20, 'x');
  const std::weak_ptr<KnownScript> first = *sources_.remember(comment);
  EXPECT_FALSE(first.expired());
  for (const char* const other : {"1", "2"}) ASSERT_TRUE(sources_.remember(comment + other).ok());
  EXPECT_TRUE(first.expired());
}

TEST_F(ScriptWorking, LoadedScriptsAreBoundedTogether) {
  for (const char* const number : {"1", "2", "3"}) {
    add({"SCRIPT", "LOAD", std::string("return ") + number + " --" + std::string(12 << 20, 'x')});
    work();
  }
  EXPECT_TRUE(replies_[1].starts_with("$40")) << replies_[1];
  EXPECT_TRUE(replies_[2].starts_with("-ERR 10000 scripts, or 32 MiB of them")) << replies_[2];
}

TEST_F(ScriptWorking, AWriterThatIsRefusedHarmsNoOther) {
  fake_node().write_status = [] {
    return fake_node().commits == 1 ? Status::out_of_memory("full") : Status();
  };
  for (int i = 0; i < 2; ++i) add_script(kAdd);
  work();
  EXPECT_EQ(replies_, (std::vector<std::string>{":1\r\n", ":2\r\n"}));
}

// A read-only script has no write whose outcome could be unknown.
TEST_F(ScriptWorking, AReaderDoesNotGetAWritersIndoubt) {
  fake_node().write_status = [] { return Status::unknown_outcome("perhaps"); };
  add_script(kAdd);
  add_script("return redis.call('GET', KEYS[1])");
  Left left = work();
  EXPECT_TRUE(replies_[0].starts_with("-INDOUBT")) << replies_[0];
  ASSERT_EQ(left.reading.size(), 1U);
  jobs_ = std::move(left.reading);
  work(std::chrono::hours(1), ScriptPool::kReading);
  EXPECT_EQ(replies_[1], "$-1\r\n");
  EXPECT_EQ(fake_node().commits, 1U);
}

// Other clients write all the time, but not to the declared key.
TEST_F(ScriptWorking, ReadingDeclaredKeysNeedsNoBarrier) {
  fake_node().key_lease = true;
  add_script("return redis.call('GET', KEYS[1])");
  work(std::chrono::hours(1), ScriptPool::kReading);
  EXPECT_EQ(replies_[0], "$-1\r\n");
  EXPECT_EQ(fake_node().fences, 0U);
  for (const char* const strays : {"return redis.call('GET', 'other')",
                                   "redis.call('SELECT', 1) return redis.call('GET', KEYS[1])"}) {
    const size_t fences = fake_node().fences;
    add_script(strays);
    work(std::chrono::hours(1), ScriptPool::kReading);
    EXPECT_EQ(replies_.back(), "$-1\r\n");
    EXPECT_EQ(fake_node().fences, fences + 1);
  }
}

TEST_F(ScriptWorking, AnOverdueScriptMayStillRead) {
  for (const char* const source : {"return redis.call('GET', KEYS[1])", kAdd}) {
    add({"EVAL", source, "1", "k"}, std::chrono::milliseconds(0));
  }
  jobs_ = work().reading;
  ASSERT_EQ(jobs_.size(), 2U);
  jobs_ = work(std::chrono::hours(1), ScriptPool::kReading).writing;
  ASSERT_EQ(jobs_.size(), 1U);
  EXPECT_EQ(replies_[0], "$-1\r\n");
  jobs_[0].asked = jobs_[0].deadline = clock_.now();
  work();
  EXPECT_TRUE(replies_[1].starts_with("-TRYAGAIN timed out while waiting")) << replies_[1];
  EXPECT_EQ(fake_node().commits, 0U);
}

TEST_F(ScriptWorking, SlowOnesHaveNobodyRunAgainForEach) {
  constexpr int kQuick = 20;
  constexpr int kSlow = 5;
  for (int i = 0; i < kQuick; ++i) {
    add_script("redis.log(redis.LOG_WARNING, 'here') return redis.call('INCR', KEYS[1])");
    if (i % (kQuick / kSlow) != 0) continue;
    add_script("for i = 1, 1e7 do end return " + std::to_string(i));
    jobs_.back().context.client = static_cast<uint64_t>(i) + 1;
  }
  size_t slow = 0;
  while (!jobs_.empty()) {
    Left left = work(std::chrono::milliseconds(1));
    slow += left.slow.size();
    jobs_ = std::move(left.later);
  }
  EXPECT_EQ(slow, size_t{kSlow});
  EXPECT_EQ(value("k"), std::to_string(kQuick));
  EXPECT_LE(log_.lines, size_t{2} * kQuick);
}

TEST_F(ScriptWorking, AClientWithSlowScriptsMovesToTheSlowPool) {
  const auto is_put_aside = [this](const std::string& source, uint64_t client) {
    add_script(source);
    jobs_.back().context.client = client;
    return work(std::chrono::milliseconds(1)).slow.size() == 1;
  };
  EXPECT_FALSE(is_put_aside("return 1", 7));
  EXPECT_TRUE(is_put_aside("for i = 1, 1e7 do end return 1", 7));
  EXPECT_TRUE(is_put_aside("return 2", 7));
  // This affects neither scripts that are known to be quick, nor the scripts of other clients.
  EXPECT_FALSE(is_put_aside("return 1", 7));
  EXPECT_FALSE(is_put_aside("return 3", 8));
}

TEST_F(ScriptWorking, AQuickScriptCountsAsSlowOnlyAfterItsSecondOverrun) {
  const auto is_put_aside = [this](const std::string& rounds) {
    add({"EVAL", "for i = 1, ARGV[1] do end", "0", rounds});
    return work(std::chrono::milliseconds(1)).slow.size() == 1;
  };
  EXPECT_FALSE(is_put_aside("1"));
  EXPECT_TRUE(is_put_aside("1e7"));
  EXPECT_FALSE(is_put_aside("1"));
  EXPECT_TRUE(is_put_aside("1e7"));
  EXPECT_TRUE(is_put_aside("1"));
}

TEST_F(ScriptWorking, CompilingALibraryDoesNotMakeItsFunctionsSlow) {
  // Its top-level code takes about two slices.
  add({"FUNCTION", "LOAD",
       "#!lua name=a\nfor i = 1, 2e5 do end redis.register_function('f', function() end) "
       "redis.register_function('spin', function() while true do end end)"});
  work();
  const auto lose_compiled_code = [this] {
    add({"FCALL", "spin", "0"}, std::chrono::milliseconds(2));
    work();
  };
  lose_compiled_code();
  add({"FCALL", "f", "0"});
  jobs_ = work(std::chrono::milliseconds(1)).slow;
  ASSERT_EQ(jobs_.size(), 1U);
  work();
  lose_compiled_code();
  add({"FCALL", "f", "0"});
  work(std::chrono::milliseconds(1));
  EXPECT_EQ(replies_.back(), "$-1\r\n");
}

TEST_F(ScriptWorking, LongSourcesAreReadElsewhere) {
  const std::string source = "return 1 --" + std::string(300'000, 'x');
  add({"EVAL", source, "0"});
  add({"SCRIPT", "LOAD", source});
  EXPECT_EQ(work(std::chrono::milliseconds(1)).slow.size(), 2U);
}

TEST_F(ScriptWorking, EachRunHasTheWholeScriptTimeout) {
  fake_node().reservation_status = [] { return Status(); };
  inject_conflicts(1'000'000);
  const std::string source = std::string("for i = 1, 1e6 do end ") + kAdd;
  add({"EVAL", source, "1", "quiet"});
  const Instant began = clock_.now();
  work(std::chrono::hours(1), ScriptPool::kSlow);
  const Duration run_time = clock_.now() - began;
  add({"EVAL", source, "1", "k"});
  jobs_[0].context.script_timeout = run_time * 5 / 4;
  jobs_[0].deadline = jobs_[0].asked + run_time / 2;
  work(std::chrono::hours(1), ScriptPool::kSlow);
  EXPECT_EQ(replies_[1], ":201\r\n");
}

TEST_F(ScriptWorking, ALongScriptWithoutAReservationGetsOneMoreChance) {
  fake_node().reservation_status = [] { return Status::invalid("refused"); };
  const std::string source =
      std::string("redis.log(redis.LOG_WARNING, 'run') for i = 1, 1e6 do end ") + kAdd;
  add_script(source);
  const Instant began = clock_.now();
  work(std::chrono::hours(1), ScriptPool::kSlow);
  const Duration run_time = clock_.now() - began;
  for (const int conflicts : {1, 2}) {
    inject_conflicts(conflicts);
    log_.lines = 0;
    add_script(source);
    jobs_[0].deadline = jobs_[0].asked + run_time / 2;
    work(std::chrono::hours(1), ScriptPool::kSlow);
    EXPECT_EQ(log_.lines, 2U) << "runs";
    EXPECT_THAT(replies_.back(), testing::StartsWith(conflicts == 1 ? ":102" : "-TRYAGAIN"));
  }
}

TEST_F(ScriptWorking, ACommitThatWasHeldBackFailsNeitherItsJobNorTheNext) {
  fake_node().write_status = [this] {
    if (fake_node().commits > 1) return Status();
    for (const Instant until = clock_.now() + 2 * kPatience; clock_.now() < until;) {
    }
    (void)fake_node().cluster().commit(Batch().add("0", "k", 100));
    return Status();
  };
  add_script(kAdd);
  Jobs queued = std::exchange(jobs_, {});
  add_script(kAdd);
  work();
  jobs_ = std::move(queued);
  work();
  EXPECT_EQ(replies_, (std::vector<std::string>{":102\r\n", ":101\r\n"}));
}

TEST_F(ScriptWorking, ACommitAfterARefusedReservationRestartsTheTimeoutsOfQueuedJobs) {
  fake_node().reservation_status = [] { return Status::invalid("refused"); };
  fake_node().write_status = [this] {
    for (const Instant until = clock_.now() + 2 * kPatience; clock_.now() < until;) {
    }
    return Status();
  };
  add_script(kAdd);
  Jobs queued = std::exchange(jobs_, {});
  add_script(kAdd);
  jobs_[0].had_conflict = true;
  work(std::chrono::hours(1), ScriptPool::kContended);
  jobs_ = std::move(queued);
  work(std::chrono::hours(1), ScriptPool::kContended);
  EXPECT_EQ(replies_, (std::vector<std::string>{":2\r\n", ":1\r\n"}));
}

TEST_F(ScriptWorking, AStagedPartRenewsTheTtlsOfEarlierValues) {
  std::vector<Batch> parts;
  {
    Attempt attempt = node_->attempt();
    for (const std::string_view key : {"k", "second", "second"}) {
      Batch part;
      part.put("0", key, "v").expire("0", key, std::chrono::seconds(10));
      ASSERT_TRUE(StagedParts::add(attempt, std::move(part), /*is_visible=*/false).ok());
    }
    Batch cleanup;
    parts = StagedParts::batches(attempt, cleanup);
  }
  for (Batch& part : parts) {
    fake_node().pass(std::chrono::seconds(4));
    ASSERT_TRUE(fake_node().cluster().commit(std::move(part)).ok());
  }
  add_script("return redis.call('TTL', KEYS[1])");
  work();
  EXPECT_EQ(replies_[0], ":10\r\n");
}

}  // namespace script_worker_test
}  // namespace
}  // namespace ram::resp
