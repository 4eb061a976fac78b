// Lock and Election.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <chrono>
#include <future>
#include <latch>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "tests/api/test_cluster.h"

namespace ram {
namespace {

using namespace ram::testing;
using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class Locks : public ::testing::Test {
 protected:
  // Returns once the new waiter has tried for the lock.
  std::future<Result<Lock>> start_waiter(const WaitOptions& options = {.timeout = kPatience}) {
    const uint64_t before = node_.status()->applied;
    auto waiter = std::async(std::launch::async, [this, options] {
      return Lock::acquire(table_, "k", "waiter", options);
    });
    EXPECT_TRUE(eventually([&] { return node_.status()->applied > before; }));
    return waiter;
  }

  TestCluster cluster_{1};
  Node& node_ = cluster_[0];
  Table table_ = node_.table("t");
};

void expect_retaken_after_its_scope(const Table& table) {
  for (int i = 0; i < 20; ++i) {
    const auto lock = Lock::try_acquire(table, "k", "me");
    ASSERT_TRUE(lock.ok()) << lock.status();
    ASSERT_TRUE(*lock) << "round " << i;
    EXPECT_FALSE(*Lock::try_acquire(table, "k", "me again"));
  }
}

TEST(LocksRetaken, AThreadTakesALockAgainAsSoonAsItHasDestroyedIt) {
  TestCluster cluster(3);
  expect_retaken_after_its_scope(cluster[(cluster.leader() + 1) % 3].table("t"));
}

TEST(LocksRetaken, ThatNeedsNoWatch) {
  TestCluster without_history(1, [](NodeOptions& options) { options.watch_history_bytes = 0; });
  expect_retaken_after_its_scope(without_history[0].table("t"));

  TestCluster cluster(1);
  std::promise<void> done;
  const auto watch = cluster[0].table("start").watch("now", [&](const Result<Change>&) {
    expect_retaken_after_its_scope(cluster[0].table("t"));
    done.set_value();
  });
  ASSERT_TRUE(cluster[0].table("start").put("now", "").ok());
  done.get_future().wait();
}

TEST(LocksRetaken, WithoutAQuorumTheWaitForTheReleaseFails) {
  TestCluster cluster(2, [](NodeOptions& options) {
    stop_without_leaving(options);
    options.request_timeout = 2s;  // tidy: timing: the test waits for it
  });
  const Table table = cluster[0].table("t");
  std::optional<Lock> lock = *Lock::acquire(table, "k", "me");
  cluster.kill(1);
  lock.reset();
  EXPECT_EQ(Lock::try_acquire(table, "k", "me").status().code(), Code::kUnavailable);
}

TEST_F(Locks, AKeyWithoutAnOwnerIsNotWaitedFor) {
  {
    const Owner owner = *node_.owner();
    ASSERT_TRUE(table_.put("k", "owned", {.owner = &owner}).ok());
    ASSERT_TRUE(table_.put("k", "plain").ok());
  }
  EXPECT_FALSE(*Lock::try_acquire(table_, "k", "me"));
}

TEST_F(Locks, AWaiterGetsTheLockWhenItIsReleasedOrDestroyed) {
  Lock first = *Lock::acquire(table_, "k", "first");
  EXPECT_EQ(*table_.get("k"), "first");
  auto waiter = start_waiter();
  EXPECT_FALSE(*Lock::try_acquire(table_, "k", "other"));
  ASSERT_TRUE(first.release().ok());
  std::optional<Lock> second = *waiter.get();
  EXPECT_FALSE(first.holds());
  EXPECT_FALSE(first.lost().stop_requested());
  EXPECT_GT(second->fencing_token(), first.fencing_token());
  EXPECT_TRUE(first.release().ok());
  EXPECT_TRUE(second->holds());

  waiter = start_waiter();
  second.reset();
  EXPECT_TRUE(waiter.get()->release().ok());
  EXPECT_TRUE(Lock::try_acquire(table_, "k", "last")->value().holds());
}

TEST_F(Locks, AWaiterDoesNotPoll) {
  const Lock held = *Lock::acquire(table_, "k", "first");
  const uint64_t before = node_.status()->applied;
  const Status waited = Lock::acquire(table_, "k", "second", {.timeout = 500ms}).status();
  EXPECT_EQ(waited.code(), Code::kUnavailable);
  EXPECT_THAT(waited.message(), HasSubstr("timed out"));
  // One try, and the check that its owner has left no key.
  EXPECT_LE(node_.status()->applied - before, 3U);
}

TEST_F(Locks, ManyWaitersCostAFewWritesEach) {
  constexpr size_t kWaiters = 60;
  const uint64_t before = node_.status()->writes;
  std::latch started(kWaiters);
  std::vector<std::jthread> waiters(kWaiters);
  for (std::jthread& waiter : waiters) {
    waiter = std::jthread([&] {
      started.count_down();
      Result<Lock> lock = Lock::acquire(table_, "k", "", {.timeout = kPatience});
      started.wait();
      EXPECT_TRUE(lock.ok() && lock->release().ok());
    });
  }
  waiters.clear();
  EXPECT_LE(node_.status()->writes - before, 6 * kWaiters);
}

TEST_F(Locks, AWaiterThatGivesUpLeavesTheQueue) {
  Lock held = *Lock::acquire(table_, "k", "first");
  auto waiter = start_waiter();
  EXPECT_THAT(Lock::acquire(table_, "k", "", {.timeout = 1ms}).status().message(),
              HasSubstr("timed out: an earlier caller"));
  EXPECT_TRUE(Lock::acquire(table_, "other", "", {.timeout = kPatience}).ok());
  ASSERT_TRUE(held.release().ok());
  EXPECT_TRUE(waiter.get()->release().ok());
  EXPECT_TRUE(Lock::acquire(table_, "k", "", {.timeout = kPatience}).ok());
}

TEST_F(Locks, AWaitEndsWhenItIsCancelledOrTheNodeStops) {
  ASSERT_TRUE(table_.put("k", "held").ok());
  std::stop_source cancel;
  auto waiter = start_waiter({.stop = cancel.get_token()});
  cancel.request_stop();
  EXPECT_THAT(waiter.get().status().message(), HasSubstr("was cancelled"));
  waiter = start_waiter({});
  ASSERT_TRUE(node_.stop().ok());
  EXPECT_THAT(waiter.get().status().message(), HasSubstr("has stopped"));
}

TEST_F(Locks, AHolderIsToldWhenItsKeyIsTakenAwayAndItsWritesAreFenced) {
  const std::array<Batch, 3> thefts{Batch().erase("t", "k"), Batch().clear("t"),
                                    Batch().put("t", "k", "thief")};
  for (const Batch& theft : thefts) {
    const Lock lock = *Lock::acquire(table_, "k", "holder");
    EXPECT_EQ(node_.commit(lock.batch().put("data", "k", "1"))->outcome, Outcome::kApplied);
    EXPECT_TRUE(lock.holds_in(node_.moment()));
    EXPECT_FALSE(lock.wait_until_lost({.timeout = 1ms}));
    ASSERT_TRUE(node_.commit(theft).ok());
    EXPECT_TRUE(lock.wait_until_lost({.timeout = kPatience}));
    EXPECT_TRUE(lock.lost().stop_requested());
    EXPECT_FALSE(lock.holds_in(node_.moment()));
    EXPECT_EQ(node_.commit(lock.batch().put("data", "k", "2"))->outcome, Outcome::kConditionFailed);
  }
  EXPECT_EQ(*table_.get("k"), "thief");
}

TEST_F(Locks, AWaitGoesOnWhileTheNodeIsJoining) {
  NodeOptions options = cluster_.options(0);
  options.name = "late";
  options.cluster_listen = "127.0.0.1:0";
  options.join = {};
  options.wait_for_join = true;
  const std::unique_ptr<Node> late = *Node::start(options);
  const Table table = late->table("t");
  EXPECT_THAT(Lock::acquire(table, "k", "", {.timeout = 100ms}).status().message(),
              HasSubstr("timed out: this node is not part of a cluster"));
  ASSERT_TRUE(late->set_join({node_.address()}).ok());
  EXPECT_TRUE(Lock::acquire(table, "k", "", {.timeout = kPatience}).ok());
}

TEST_F(Locks, ALockOutlivesItsNode) {
  Lock lock = *Lock::acquire(table_, "k", "holder");
  cluster_.destroy(0);
  EXPECT_TRUE(lock.wait_until_lost());
  EXPECT_TRUE(lock.release().ok());
}

TEST_F(Locks, WaitsThatCouldNeverEndAreRefused) {
  EXPECT_EQ(Lock::acquire(table_, std::string(65'535, 'k'), "").status().code(), Code::kInvalid);

  std::promise<Status> in_listener;
  const auto watch = table_.watch("go", [&](const Result<Change>&) {
    in_listener.set_value(Lock::acquire(table_, "k", "").status());
  });
  ASSERT_TRUE(table_.put("go", "").ok());
  EXPECT_EQ(in_listener.get_future().get().code(), Code::kInvalid);

  TestCluster no_history(1, [](NodeOptions& options) { options.watch_history_bytes = 0; });
  EXPECT_THAT(Lock::acquire(no_history[0].table("t"), "k", "").status().message(),
              HasSubstr("watch_history_bytes 0"));
}

TEST_F(Locks, AnObserverSeesEachLeaderWithItsToken) {
  const Election election(table_, "k");
  Lock ada = *election.campaign("ada");
  std::mutex mutex;
  std::vector<std::string> seen;
  const auto describe = [](const std::string& name, uint64_t token) {
    return name + " " + std::to_string(token);
  };
  const auto observer = election.observe([&](const std::optional<Entry>& leader) {
    const std::lock_guard lock(mutex);
    seen.push_back(leader ? describe(leader->value, leader->revision) : "nobody");
  });
  ASSERT_TRUE(table_.put("k2", "another key").ok());
  ASSERT_TRUE(ada.release().ok());
  EXPECT_FALSE(*election.leader());
  const Lock bob = *election.campaign("bob");
  EXPECT_EQ(election.leader()->value().revision, bob.fencing_token());
  ASSERT_TRUE(eventually([&] {
    const std::lock_guard lock(mutex);
    return seen.size() >= 3;
  }));
  EXPECT_THAT(seen, ElementsAre(describe("ada", ada.fencing_token()), "nobody",
                                describe("bob", bob.fencing_token())));
}

// ---- mutual exclusion while nodes fail ----

// On each node a thread takes a lock, and another campaigns for the same key. Each holder
// increments a counter by a read and a write, which loses updates unless they exclude each other.
class LockFailures : public ::testing::Test {
 protected:
  static constexpr size_t kNobody = 3;

  void start_contenders(size_t at) {
    for (const bool campaigns : {false, true}) {
      contenders_[at].emplace_back([this, at, campaigns](const std::stop_token& stop) {
        const Table locks = cluster_[at].table("locks");
        for (;;) {
          Result<Lock> lock = campaigns ? Election(locks, "k").campaign("", {.stop = stop})
                                        : Lock::acquire(locks, "k", "", {.stop = stop});
          if (!lock.ok()) return;
          hold(at, *lock, stop);
          if (campaigns) (void)lock->release();
        }
      });
    }
  }

  void hold(size_t at, const Lock& lock, const std::stop_token& stop) {
    {
      const std::lock_guard guard(mutex_);
      EXPECT_TRUE(tokens_.insert(lock.fencing_token()).second);
      for (const Lock* other : holders_) {
        const Lock* older = other->fencing_token() < lock.fencing_token() ? other : &lock;
        EXPECT_FALSE(older->holds()) << "token " << older->fencing_token() << " has a successor";
      }
      holders_.insert(&lock);
    }
    increment(cluster_[at], lock);
    if (keeps_lock_ == at) {
      keeper_ = at;
      if (lock.wait_until_lost({.stop = stop})) ++losses_;
      keeper_ = kNobody;
    }
    const std::lock_guard guard(mutex_);
    holders_.erase(&lock);
  }

  void increment(Node& node, const Lock& lock) {
    const auto read = node.table("data").get("n");
    if (!read.ok()) return;
    const int count = std::stoi(read->value_or("0")) + 1;
    const auto done = node.commit(lock.batch().put("data", "n", std::to_string(count)));
    if (!done.ok() || done->outcome != Outcome::kApplied) return;
    const std::lock_guard guard(mutex_);
    counts_[lock.fencing_token()] = count;
  }

  bool makes_progress() {
    const auto increments = [this] {
      const std::lock_guard guard(mutex_);
      return counts_.size();
    };
    const size_t goal = increments() + 10;
    return eventually([&] { return increments() >= goal; });
  }

  // The lock is not fair, so the holders on other nodes might keep it among themselves.
  void have_lock_held_at(size_t at) {
    keeps_lock_ = at;
    for (size_t i = 0; i < 3; ++i) {
      if (i != at) contenders_[i].clear();
    }
    ASSERT_TRUE(eventually([&] { return keeper_ == at; }));
    for (size_t i = 0; i < 3; ++i) {
      if (i != at && cluster_.runs(i)) start_contenders(i);
    }
    keeps_lock_ = kNobody;
  }

  void crash(size_t at) {
    (void)cluster_[at].stop();
    contenders_[at].clear();
    cluster_.kill(at);
  }

  void TearDown() override {
    for (auto& threads : contenders_) threads.clear();
    int last = 0;
    for (const auto& [token, count] : counts_) {
      EXPECT_GT(count, last) << "token " << token;
      last = count;
    }
  }

  TestCluster cluster_{3, stop_without_leaving};
  std::mutex mutex_;
  std::set<const Lock*> holders_;
  std::set<uint64_t> tokens_;
  std::map<uint64_t, int> counts_;           // what each token's holder wrote
  std::atomic<size_t> keeps_lock_{kNobody};  // a holder at this node keeps it until it loses it
  std::atomic<size_t> keeper_{kNobody};      // the node whose holder is keeping it
  std::atomic<int> losses_{0};
  std::array<std::vector<std::jthread>, 3> contenders_;
};

TEST_F(LockFailures, HoldersExcludeEachOtherThroughFailoversAndCrashes) {
  for (size_t at = 0; at < 3; ++at) start_contenders(at);
  ASSERT_TRUE(makes_progress());
  ASSERT_TRUE(eventually([&] { return cluster_[0].transfer().ok(); }));
  ASSERT_TRUE(makes_progress());

  // The holder's node crashes while it leads the cluster.
  const size_t leader = cluster_.leader();
  have_lock_held_at(leader);
  crash(leader);
  ASSERT_TRUE(makes_progress());
  cluster_.restart(leader);
  start_contenders(leader);
  ASSERT_TRUE(eventually([&] {
    const NodeRole role = cluster_[leader].status()->role;
    return role == NodeRole::kFollower || role == NodeRole::kLeader;
  }));
  ASSERT_TRUE(makes_progress());

  // The holder's node runs on without a quorum.
  std::atomic<uint64_t> observed{0};
  const auto observer = Election(cluster_[leader].table("locks"), "k")
                            .observe([&observed](const std::optional<Entry>& holder) {
                              if (holder) observed = holder->revision;
                            });
  have_lock_held_at(leader);
  const int losses = keeper_ == leader ? losses_.load() : 0;
  crash((leader + 1) % 3);
  crash((leader + 2) % 3);
  EXPECT_TRUE(eventually([&] { return losses_ > losses; }));

  // Its contenders have kept waiting, and its observer starts over.
  const uint64_t last_observed = observed;
  ASSERT_TRUE(eventually([&] { return cluster_[leader].recover(/*others_are_dead=*/true).ok(); }));
  EXPECT_TRUE(makes_progress());
  EXPECT_TRUE(eventually([&] { return observed > last_observed; }));
}

}  // namespace
}  // namespace ram
