// Node::transact, and the related batches with steps and histories.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "ram/reservation.h"
#include "tests/api/test_cluster.h"

namespace ram {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using namespace ram::testing;

int number(const Moment& moment, std::string_view table, std::string_view key) {
  const std::optional<Found> found = moment.get(table, key);
  return found ? std::stoi(std::string(found->value)) : 0;
}

class TransactTest : public ::testing::Test {
 protected:
  std::string value(std::string_view table, std::string_view key) {
    return node_.table(table).get(key)->value_or("none");
  }

  TestCluster cluster_{1};
  Node& node_ = cluster_[0];
};

TEST_F(TransactTest, ReadsAndEditsAnyTablesAtOnePoint) {
  ASSERT_TRUE(node_.table("seats").put("1a", "bob").ok());
  const Result<uint64_t> moved = node_.transact([](Attempt& attempt) {
    const std::string who(attempt.get("seats", "1a")->value);
    attempt.put("seats", "2b", who);
    EXPECT_TRUE(attempt.erase("seats", "1a"));
    EXPECT_FALSE(attempt.erase("seats", "9z"));
    EXPECT_FALSE(attempt.get("seats", "1a"));
    EXPECT_EQ(attempt.get("seats", "2b")->value, "bob");
    EXPECT_EQ(attempt.size("seats"), 1u);
    attempt.put("log", "last", who + " moved", 1h);
    EXPECT_TRUE(attempt.ending("log", "last"));
    const Result<BatchResult> added = attempt.apply(Batch().add("log", "moves", 1));
    EXPECT_EQ(added->answers.at(0).number, 1);
  });
  ASSERT_TRUE(moved.ok()) << moved.status().message();
  EXPECT_EQ(value("seats", "1a"), "none");
  EXPECT_EQ(node_.table("seats").fetch("2b").value()->revision, *moved);
  EXPECT_EQ(node_.table("log").fetch("moves").value()->revision, *moved);
}

TEST_F(TransactTest, AnEndThatItSetsCountsFromWhenItTakesEffect) {
  const auto wall = [] {
    return std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  };
  ASSERT_TRUE(node_.table("t").put("a", "1").ok());
  // The node's estimate of the time dates from that write.
  const auto begun = wall() + 100ms;
  while (wall() < begun) std::this_thread::yield();
  const Result<uint64_t> done = node_.transact([&](Attempt& attempt) {
    attempt.put("t", "after", "1", 1h);
    attempt.put("t", "at", "1", begun + 1h);
    const Ending after = attempt.ending("t", "after").value();
    const Ending at = attempt.ending("t", "at").value();
    EXPECT_EQ(after.left, 1h);
    EXPECT_GE(after.at, begun + 1h);
    EXPECT_EQ(at.at, begun + 1h);
    EXPECT_LE(at.left, 1h);
    attempt.put("u", "after", "1", after);
    attempt.put("u", "at", "1", at);
  });
  ASSERT_TRUE(done.ok()) << done.status().message();
  const Moment moment = node_.moment();
  for (const char* const key : {"after", "at"}) {
    EXPECT_EQ(moment.ending("u", key)->cluster_time, moment.ending("t", key)->cluster_time) << key;
  }
}

// All of its values together are more than a transaction may have.
TEST_F(TransactTest, OfALargeValueTheLastOneIsSent) {
  std::string map(1'000'000, '0');
  const Result<uint64_t> done = node_.transact([&map](Attempt& attempt) {
    for (size_t at = 0; at < 50; ++at) {
      map[at] = '1';
      attempt.put("t", "map", map);
    }
  });
  ASSERT_TRUE(done.ok()) << done.status().message();
  EXPECT_EQ(value("t", "map"), map);
}

TEST_F(TransactTest, OfALargeValueTheLastOneIsSentWhateverStandsBetween) {
  std::string map(1'000'000, '0');
  const Result<uint64_t> done = node_.transact([&map](Attempt& attempt) {
    attempt.put("t", "map", map, 1h);
    for (size_t at = 0; at < 50; ++at) {
      map[at] = '1';
      Batch step;
      step.put_keeping_end("t", "map", map).add("t", "count", 1);
      EXPECT_TRUE(attempt.apply(std::move(step)).ok());
    }
    attempt.put("t", "text", map);
    EXPECT_TRUE(attempt.apply(Batch().append("t", "text", "!")).ok());
  });
  ASSERT_TRUE(done.ok()) << done.status().message();
  EXPECT_TRUE(value("t", "map") == map);
  EXPECT_TRUE(node_.moment().ending("t", "map"));
  EXPECT_EQ(value("t", "count"), "50");
  EXPECT_TRUE(value("t", "text") == map + "!");
}

TEST_F(TransactTest, WhatOnlyReadsSendsNothing) {
  ASSERT_TRUE(node_.table("t").put("a", "1").ok());
  const uint64_t applied = node_.digest()->applied;
  int seen = 0;
  EXPECT_EQ(node_.transact([&](Attempt& attempt) { seen = number(attempt, "t", "a"); }).value(), 0);
  EXPECT_EQ(node_
                .transact([&](Attempt& attempt) {
                  attempt.put("t", "a", "2");
                  attempt.undo();
                  attempt.erase("t", "none");
                })
                .value(),
            0);
  EXPECT_EQ(seen, 1);
  EXPECT_EQ(value("t", "a"), "1");
  EXPECT_EQ(node_.digest()->applied, applied);
}

TEST_F(TransactTest, RunsAgainWhenWhatItSawHasChanged) {
  int runs = 0;
  const Result<uint64_t> done = node_.transact([&](Attempt& attempt) {
    const int before = number(attempt, "t", "a");
    if (++runs < 4) {
      EXPECT_TRUE(node_.table("t").put("a", std::to_string(10 * runs)).ok());
    }
    // Concurrent writes are not visible here.
    EXPECT_EQ(number(attempt, "t", "a"), before);
    attempt.put("t", "b", std::to_string(before + 1));
  });
  ASSERT_TRUE(done.ok()) << done.status().message();
  EXPECT_EQ(runs, 4);
  EXPECT_EQ(value("t", "b"), "31");
}

TEST_F(TransactTest, EndsAtItsDeadlineAndHasNoEffect) {
  const Result<uint64_t> done = node_.transact(
      [&](Attempt& attempt) {
        attempt.size("t");
        (void)node_.table("t").put("a", "1");
        attempt.put("u", "b", "1");
      },
      {.timeout = 50ms});
  EXPECT_EQ(done.status().code(), Code::kUnavailable);
  EXPECT_THAT(done.status().message(), HasSubstr("not applied"));
  EXPECT_EQ(value("u", "b"), "none");
}

// The outcome of that commit might not be known by the deadline.
TEST_F(TransactTest, SendsNoLastAttemptAtTheLastMoment) {
  std::optional<std::chrono::steady_clock::time_point> late;
  const Result<uint64_t> done = node_.transact(
      [&](Attempt& attempt) {
        attempt.put("t", "b", std::to_string(number(attempt, "t", "a")));
        if (!late) {
          late = std::chrono::steady_clock::now() + 950ms;
          EXPECT_TRUE(node_.table("t").put("a", "1").ok());
          return;
        }
        while (std::chrono::steady_clock::now() < *late) std::this_thread::yield();
      },
      {.timeout = 1s});
  EXPECT_EQ(done.status().code(), Code::kUnavailable);
  EXPECT_EQ(value("t", "b"), "none");
}

TEST_F(TransactTest, AnExceptionLeavesNothingBehind) {
  const auto breaks = [](Attempt& attempt) {
    attempt.put("t", "a", "1");
    throw std::runtime_error("no");  // tidy: exception: a program's own
  };
  EXPECT_THROW((void)node_.transact(breaks), std::runtime_error);
  EXPECT_EQ(value("t", "a"), "none");
  EXPECT_TRUE(node_.table("t").put("a", "2").ok());
}

TEST_F(TransactTest, AProgramMayCallTheNodeAndEvenTransactItself) {
  const Result<uint64_t> done = node_.transact([&](Attempt& attempt) {
    attempt.put("t", "outer", "1");
    EXPECT_EQ(value("t", "outer"), "none");
    EXPECT_TRUE(node_.transact([](Attempt& inner) { inner.put("t", "inner", "1"); }).ok());
    EXPECT_EQ(value("t", "inner"), "1");
  });
  ASSERT_TRUE(done.ok());
  EXPECT_EQ(value("t", "outer"), "1");
}

TEST_F(TransactTest, SaysWhatIsWrong) {
  const auto nothing = [](Attempt&) {};
  EXPECT_EQ(node_.transact({}).status().code(), Code::kInvalid);
  EXPECT_EQ(node_.transact(nothing, {.time_to_live = 1s}).status().code(), Code::kInvalid);
  const Owner owner = *node_.owner();
  EXPECT_EQ(node_.transact(nothing, {.owner = &owner}).status().code(), Code::kInvalid);
  const std::string long_key(65'536, 'k');
  const Status beyond = node_
                            .transact([&](Attempt& attempt) {
                              attempt.put("t", "a", "1");
                              attempt.put("t", long_key, "1");
                            })
                            .status();
  EXPECT_EQ(beyond.code(), Code::kInvalid);
  EXPECT_THAT(beyond.message(), HasSubstr("65535"));
  EXPECT_EQ(value("t", "a"), "none");
  // From a callback it would wait for its own thread.
  std::promise<Status> told;
  node_.table("t").put("a", "1", {}, [&](const Result<uint64_t>&) {
    told.set_value(node_.transact(nothing).status());
  });
  EXPECT_EQ(told.get_future().get().code(), Code::kInvalid);
}

TEST_F(TransactTest, TheCallbackFormDoesTheSame) {
  const auto ended = [this](std::function<void(Attempt&)> program) {
    std::promise<Result<uint64_t>> promise;
    node_.transact(std::move(program), {},
                   [&promise](Result<uint64_t> done) { promise.set_value(std::move(done)); });
    return promise.get_future().get();
  };
  int runs = 0;
  const Result<uint64_t> done = ended([&](Attempt& attempt) {
    const int before = number(attempt, "t", "a");
    if (++runs == 1) node_.table("t").put("a", "7", {}, nullptr);
    attempt.put("t", "a", std::to_string(before + 1));
  });
  ASSERT_TRUE(done.ok()) << done.status().message();
  EXPECT_EQ(runs, 2);
  EXPECT_EQ(value("t", "a"), "8");
  int seen = 0;
  EXPECT_EQ(ended([&](Attempt& attempt) { seen = number(attempt, "t", "a"); }).value(), 0);
  EXPECT_EQ(seen, 8);
  EXPECT_EQ(ended({}).status().code(), Code::kInvalid);
}

// The transaction runs on the node's thread, so it backs off after a conflict to let others run.
TEST_F(TransactTest, TheCallbackFormPausesToo) {
  std::promise<Result<uint64_t>> promise;
  int runs = 0;
  node_.transact(
      [&](Attempt& attempt) {
        attempt.put("t", "a", std::to_string(number(attempt, "t", "a")));
        node_.table("t").put("a", std::to_string(++runs), {}, nullptr);
      },
      {.timeout = 500ms},
      [&promise](Result<uint64_t> done) { promise.set_value(std::move(done)); });
  EXPECT_EQ(promise.get_future().get().status().code(), Code::kUnavailable);
  EXPECT_GT(runs, 2);
  EXPECT_LT(runs, 250);  // some 40, and thousands without a pause
}

// Each run starts a write on every node, from another thread, and gives it time to come first.
class ContendedTransact : public ::testing::Test {
 protected:
  void let_others_write(std::chrono::milliseconds patience) {
    std::vector<std::future<void>> writes;
    for (size_t i = 0; i < cluster_.size(); ++i) {
      const auto written = std::make_shared<std::promise<void>>();
      writes.push_back(written->get_future());
      std::thread([&] {
        cluster_[i].commit(Batch().add("t", "hot", 1), {},
                           [written](const Result<BatchResult>&) { written->set_value(); });
      }).join();
    }
    const auto until = std::chrono::steady_clock::now() + patience;
    for (const std::future<void>& write : writes) write.wait_until(until);
  }

  TestCluster cluster_{3};
};

TEST_F(ContendedTransact, CommitsDespiteOtherWriters) {
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const Result<std::string> updated =
        cluster_[i].table("t").update("hot", "0", [&](std::string_view) {
          let_others_write(50ms);
          return std::string("0");
        });
    EXPECT_TRUE(updated.ok()) << updated.status().message();
  }
}

TEST_F(ContendedTransact, ALongProgramCommitsToo) {
  const Result<uint64_t> done =
      cluster_[(cluster_.leader() + 1) % 3].transact([&](Attempt& attempt) {
        attempt.put("t", "seen", std::to_string(number(attempt, "t", "hot")));
        let_others_write(50ms);
        // tidy: sleep: stands for work that outlasts an ordinary reservation
        std::this_thread::sleep_for(cluster_.options(0).failover_after);
      });
  EXPECT_TRUE(done.ok()) << done.status().message();
}

TEST_F(ContendedTransact, AProgramMayWriteInItsReservation) {
  Node& node = cluster_[(cluster_.leader() + 1) % 3];
  int runs = 0;
  const Result<uint64_t> done = node.transact([&](Attempt& attempt) {
    attempt.put("t", "seen", std::to_string(number(attempt, "t", "hot")));
    let_others_write(50ms);
    EXPECT_TRUE(node.table("log").put("runs", std::to_string(++runs)).ok());
  });
  ASSERT_TRUE(done.ok()) << done.status().message();
  EXPECT_EQ(node.table("log").get("runs")->value_or(""), std::to_string(runs));
}

TEST(Transact, ALongProgramThatConflictsWithItselfIsToldWhy) {
  TestCluster cluster(1);
  const Result<uint64_t> done = cluster[0].transact(
      [&](Attempt& attempt) {
        attempt.put("t", "seen", std::to_string(number(attempt, "t", "hot")));
        (void)cluster[0].table("t").add("hot", 1);
        // tidy: sleep: stands for work that takes more than a third of failover_after
        std::this_thread::sleep_for(200ms);
      },
      {.timeout = 2500ms});
  EXPECT_EQ(done.status().code(), Code::kUnavailable);
  EXPECT_THAT(done.status().message(), HasSubstr("it ran for"));
}

TEST(Transact, AReservationMayOutliveItsNode) {
  TestCluster cluster(1);
  const Result<Reservation> reserved = Reservation::request(cluster[0], {});
  EXPECT_TRUE(reserved.ok()) << reserved.status().message();
  cluster.destroy(0);
}

// Money is moved between tables by three nodes at once, and counted by all of them.
TEST(Transact, IsSerializableOnEveryNode) {
  TestCluster cluster(3);
  ASSERT_TRUE(cluster[0].commit(Batch().put("a", "x", "500").put("b", "x", "500")).ok());
  std::vector<std::thread> threads;
  threads.reserve(3);
  for (size_t n = 0; n < 3; ++n) {
    threads.emplace_back([&cluster, n] {
      Node& node = cluster[n];
      // An attempt may read an older snapshot that has no money yet. It is then retried.
      EXPECT_TRUE(node.table("a").get("x").ok());
      for (int i = 0; i < 60; ++i) {
        const Result<uint64_t> moved = node.transact([](Attempt& attempt) {
          const int a = number(attempt, "a", "x");
          const int b = number(attempt, "b", "x");
          EXPECT_EQ(a + b, 1000);
          attempt.put("a", "x", std::to_string(a - 1));
          attempt.put("b", "x", std::to_string(b + 1));
        });
        EXPECT_TRUE(moved.ok()) << moved.status().message();
        int sum = 0;
        const Result<uint64_t> counted = node.transact([&sum](Attempt& attempt) {
          sum = number(attempt, "a", "x") + number(attempt, "b", "x");
        });
        EXPECT_TRUE(counted.ok()) << counted.status().message();
        EXPECT_EQ(sum, 1000);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(cluster[1].table("a").get("x").value(), "320");
  cluster.expect_equal_digests();
}

// ---- batches ----

TEST_F(TransactTest, AStepFailsAlone) {
  ASSERT_TRUE(node_.table("t").put("text", "x").ok());
  Batch batch;
  batch.put("t", "a", "1");
  batch.step().if_absent("t", "a").put("t", "b", "1");
  batch.step().add("t", "text", 1).put("t", "c", "1");
  batch.step().if_present("t", "a").add("t", "a", 1).time_left("t", "a");
  const Result<BatchResult> done = node_.commit(std::move(batch));
  ASSERT_TRUE(done.ok()) << done.status().message();
  EXPECT_EQ(done->answers.size(), 1u);
  ASSERT_EQ(done->steps.size(), 3u);
  EXPECT_EQ(done->steps[0].outcome, Outcome::kConditionFailed);
  EXPECT_EQ(done->steps[1].outcome, Outcome::kNotANumber);
  EXPECT_TRUE(done->steps[1].answers.empty());
  EXPECT_EQ(done->steps[1].revision, 0u);
  EXPECT_EQ(done->steps[2].outcome, Outcome::kApplied);
  EXPECT_EQ(done->steps[2].revision, done->revision);
  ASSERT_EQ(done->steps[2].answers.size(), 2u);
  EXPECT_EQ(done->steps[2].answers[0].number, 2);
  EXPECT_EQ(done->steps[2].answers[1].number, -1);
  EXPECT_EQ(node_.table("t").size().value(), 2u);
}

TEST_F(TransactTest, WhatCameAndWentHasChanged) {
  const uint64_t key = node_.moment().last_change("t", "a");
  const uint64_t table = node_.moment().last_change("t");
  const auto puts_if = [this](Batch batch) {
    return node_.commit(std::move(batch.put("u", "done", "1")))->outcome == Outcome::kApplied;
  };
  EXPECT_TRUE(puts_if(Batch().if_unchanged("t", "a", key).if_unchanged("t", table)));
  ASSERT_TRUE(node_.table("t").put("a", "1").ok());
  EXPECT_FALSE(puts_if(Batch().if_unchanged("t", "a", key)));
  ASSERT_TRUE(node_.table("t").erase("a").ok());
  EXPECT_TRUE(puts_if(Batch().if_absent("t", "a")));
  EXPECT_FALSE(puts_if(Batch().if_unchanged("t", "a", key)));
  EXPECT_FALSE(puts_if(Batch().if_unchanged("t", table)));
  EXPECT_TRUE(puts_if(Batch().if_unchanged("t", "a", node_.moment().last_change("t", "a"))));
  const Status misplaced = node_.commit(Batch().step().if_unchanged("t", table)).status();
  EXPECT_EQ(misplaced.code(), Code::kInvalid);
}

}  // namespace
}  // namespace ram
