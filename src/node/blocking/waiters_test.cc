#include "node/blocking/waiters.h"

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/testing/test_hamlet.h"
#include "value/arguments.h"
#include "value/collections/list.h"
#include "value/collections/sorted_set.h"
#include "value/testing/testing.h"

namespace ram::node {
namespace {
namespace waiters_test {

// Records how it has ended: its element, "nil", or the name of the error code.
class Recorder : public Waiter {
 public:
  using Waiter::Waiter;

  bool start() override { return false; }
  void on_blocked() override { has_waited = true; }
  Result<bool> accept(const value::Reply& reply) override {
    value::Answer answer;
    if (!value::AnswerReader(reply).next(answer) || !answer.value) return false;
    element = *answer.value;
    return true;
  }
  void done(const Result<bool>& result) override {
    EXPECT_EQ(outcome, "");
    outcome = result.ok() ? (*result ? element : "nil") : code_name(result.status().code());
  }

  std::string element;
  std::string outcome;
  bool has_waited = false;
};

// ---- the rules of the queue, with a log that the test advances ----

// Keys and elements are single characters. A pop is the text of its keys, and a repair is "+", the
// key and the element.
class WaiterQueues : public ::testing::Test, public Waiters::Port {
 protected:
  struct Popper final : Recorder {
    Popper(Request request, WaiterQueues& its_test)
        : Recorder(std::move(request)), test(its_test) {}
    uint64_t available(std::string_view key) const override { return test.lists[key[0]].size(); }
    Result<HeadroomBuffer> take(std::span<const std::string_view> keys) override {
      std::string pop;
      for (const std::string_view key : keys) pop += key;
      return HeadroomBuffer(pop);
    }
    std::string give_back() override { return "+" + element; }
    WaiterQueues& test;
  };

  Status refusal(Instant) const override { return refused; }
  bool is_leaving() const override { return leaves; }
  uint64_t last_arrival() const override { return arrivals; }
  bool has_unsent_writes(uint64_t arrival) const override { return sent < arrival; }
  void submit_pop(Instant, HeadroomBuffer transaction, uint64_t, PopDone done) override {
    submit_repair(std::move(transaction), std::move(done));
  }
  void submit_repair(HeadroomBuffer transaction, PopDone done) override {
    log.emplace_back(transaction.view(), std::move(done));
  }
  void read_barrier(Instant, Instant, bool, std::function<void(const Status&)> done) override {
    barriers.push_back(std::move(done));
  }

  std::shared_ptr<Popper> arrive(std::string_view keys, Instant deadline = kNever) {
    Waiter::Request request{.table = "t", .keys = {}, .group = group, .deadline = deadline};
    request.tries_once = tries_once;
    for (const char key : keys) request.keys.emplace_back(1, key);
    auto waiter = std::make_shared<Popper>(std::move(request), *this);
    waiters.add(now, waiter);
    waiters.turn(now, is_idle_leader);
    return waiter;
  }
  std::shared_ptr<Popper> block(std::string_view keys, Instant deadline = kNever) {
    auto waiter = arrive(keys, deadline);
    settle();
    return waiter;
  }
  void set(char key, std::string_view elements) {
    lists[key] = elements;
    waiters.on_changed("t", std::string(1, key));
    waiters.turn(now);
  }
  void apply_next() {
    const auto [text, done] = std::move(log.front());
    log.pop_front();
    value::Reply reply{.revision = {}, .answers = 1, .answer_bytes = {}};
    if (text[0] == '+') {
      lists[text[1]].insert(0, text.substr(2));
      waiters.on_changed("t", text.substr(1, 1));
    } else if (const auto key = std::ranges::find_if(text, [&](char k) { return has_any(k); });
               key != text.end()) {
      value::AnswerWriter(reply.answer_bytes).value(std::string{*key, lists[*key][0]});
      lists[*key].erase(0, 1);
    }
    done(Status(), &reply);
  }
  void settle() {
    waiters.turn(now);
    while (!log.empty() || !barriers.empty()) {
      while (!log.empty()) apply_next();
      for (const auto& barrier : std::exchange(barriers, {})) barrier(Status());
      waiters.turn(now);
    }
  }
  bool has_any(char key) { return !lists[key].empty(); }

  // Offers the next write, which edits the key "a". Returns whether it is sent.
  bool sends(value::Operation edit, std::initializer_list<std::string_view> words = {}) {
    value::ArgumentWriter arguments;
    for (const std::string_view word : words) {
      if (edit.kind == value::kSortedSetAdd) arguments.add_score(0);
      arguments.add(word);
    }
    edit.table = "t";
    edit.key = "a";
    const std::string write = value::testing::Transaction().operation(arguments.in(edit)).bytes();
    arrivals = sent + 1;
    if (waiters.holds(write, arrivals, applied)) return false;
    waiters.on_sent(write, Sequence(++sent));
    return true;
  }
  bool sends_erase() { return sends({.kind = value::OperationKind::kErase}); }

  uint64_t arrivals = 0;
  uint64_t sent = 0;
  Sequence applied;
  Instant now{1s};
  Status refused;
  bool leaves = false;
  bool tries_once = false;
  bool is_idle_leader = false;
  std::string group;
  std::map<char, std::string> lists;
  std::deque<std::pair<std::string, PopDone>> log;
  std::vector<std::function<void(const Status&)>> barriers;
  Waiters waiters{*this};

  void TearDown() override { waiters.close(); }
};

TEST_F(WaiterQueues, AHigherMemoryLimitAdmitsMoreKeys) {
  Waiter::Request request{.table = "t", .keys = {}};
  for (size_t i = 0; i < kKeysOfWaiterMax; ++i) request.keys.push_back(std::to_string(i));
  const auto add = [&] {
    auto waiter = std::make_shared<Popper>(request, *this);
    waiters.add(now, waiter);
    return waiter->outcome;
  };
  for (size_t i = 0; i < kWaitedKeysMin / kKeysOfWaiterMax; ++i) ASSERT_EQ(add(), "");
  EXPECT_EQ(add(), code_name(Code::kOverloaded));
  waiters.set_memory_limit(size_t{2} << 30);
  EXPECT_EQ(add(), "");
}

TEST_F(WaiterQueues, SendsOnePopForEachElementInOrderOfArrival) {
  const auto first = block("a"), second = block("a"), third = block("a");
  set('a', "xy");
  EXPECT_EQ(log.size(), 2U);
  settle();
  EXPECT_EQ(first->outcome + second->outcome + third->outcome, "axay");
}

TEST_F(WaiterQueues, ASingleTryEndsAfterOnePop) {
  tries_once = true;
  set('b', "x");
  const auto first = arrive("ab"), second = arrive("ab");
  EXPECT_EQ(log.size(), 2U);
  settle();
  EXPECT_EQ(first->outcome + second->outcome, "bxnil");
  EXPECT_TRUE(waiters.empty());
}

TEST_F(WaiterQueues, ASingleTryOvertakesNoWaiterAndNoWrite) {
  const auto blocked = block("a");
  tries_once = true;
  arrive("ba");
  EXPECT_TRUE(log.empty());
  set('c', "x");
  ++arrivals;
  const auto behind_write = arrive("c");
  EXPECT_TRUE(log.empty());
  ++sent;
  set('a', "y");
  settle();
  EXPECT_EQ(blocked->outcome + behind_write->outcome, "aycx");
}

TEST_F(WaiterQueues, ASingleTryIsRepairedAfterACancelOrALostQuorum) {
  tries_once = true;
  set('a', "xy");
  const auto cancelled = arrive("a");
  settle();
  const auto in_doubt = arrive("a");
  waiters.cancel(cancelled);
  refused = Status::unavailable("no quorum");
  waiters.turn(now);
  EXPECT_EQ(in_doubt->outcome, code_name(Code::kUnknownOutcome));
  refused = {};
  settle();
  EXPECT_EQ(lists['a'], "xy");
}

TEST_F(WaiterQueues, ASingleTryEndsWithoutAQuorum) {
  tries_once = true;
  const auto waiter = arrive("a");
  refused = Status::unavailable("no quorum");
  waiters.turn(now);
  EXPECT_EQ(waiter->outcome, code_name(Code::kUnknownOutcome));
  settle();
}

TEST_F(WaiterQueues, ThoseOfSlotsThatLeaveEndAfterTheirPops) {
  const auto popping = block("a"), idle = block("a"), stays = block("b");
  set('a', "x");
  waiters.set_served({0, slot_of("a")});
  waiters.turn(now);
  EXPECT_EQ(idle->outcome, code_name(Code::kUnavailable));
  EXPECT_EQ(arrive("a")->outcome, idle->outcome);
  settle();
  EXPECT_EQ(popping->outcome, "ax");
  EXPECT_EQ(stays->outcome, "");
}

TEST_F(WaiterQueues, PopsFollowAPushOfThisNodeAtOnce) {
  group = kListWaiters;
  const auto first = block("a"), second = block("a"), third = block("a");
  ASSERT_TRUE(sends({.kind = value::kSortedSetAdd}, {"x"}));
  waiters.turn(now);
  EXPECT_TRUE(log.empty());
  ASSERT_TRUE(sends({.kind = value::kListPush}, {"x", "y"}));
  waiters.turn(now);
  EXPECT_EQ(log.size(), 2U);
  set('a', "xy");
  settle();
  EXPECT_EQ(first->outcome + second->outcome + third->outcome, "axay");
}

TEST_F(WaiterQueues, APushThatFailsCostsOnePop) {
  group = kListWaiters;
  const auto waiter = block("a");
  ASSERT_TRUE(sends({.kind = value::kListPush}, {"x"}));
  waiters.turn(now);
  ASSERT_EQ(log.size(), 1U);
  apply_next();
  waiters.turn(now);
  EXPECT_TRUE(log.empty());
  EXPECT_EQ(waiter->outcome, "");
}

TEST_F(WaiterQueues, AnIdleLeaderDoesNotPopAnEmptyKey) {
  group = kListWaiters;
  is_idle_leader = true;
  const auto waiter = arrive("a", now);
  EXPECT_TRUE(log.empty());
  EXPECT_EQ(waiter->outcome, "");  // it may have been deposed
  settle();
  EXPECT_EQ(waiter->outcome, "nil");
}

TEST_F(WaiterQueues, ANewWaiterDoesNotOvertakeABlockedOne) {
  const auto first = block("a");
  const auto second = arrive("a");
  EXPECT_TRUE(log.empty());  // a pop could find an element that is not visible here yet
  set('a', "x");
  settle();
  EXPECT_EQ(first->outcome, "ax");
  EXPECT_EQ(second->outcome, "");
}

TEST_F(WaiterQueues, AWaiterThatLosesToAnotherNodeKeepsItsPlace) {
  const auto first = block("a"), second = block("a");
  set('a', "x");
  set('a', "xy");
  set('a', "");
  apply_next();
  set('a', "z");
  settle();
  EXPECT_EQ(first->outcome, "az");
  EXPECT_EQ(second->outcome, "");
}

TEST_F(WaiterQueues, APopLeavesOutKeysForWhichOthersAreAhead) {
  const auto first = block("a"), second = block("ab");
  set('b', "y");
  lists['a'] = "x";  // in the log before the pop, and not visible yet
  apply_next();
  set('a', lists['a']);
  settle();
  EXPECT_EQ(first->outcome + second->outcome, "axby");
}

TEST_F(WaiterQueues, ANewWaiterDoesNotSkipAnEarlierKeyThatItHasNotSeen) {
  const auto first = block("a");
  set('b', "z");
  const auto second = arrive("ab");
  EXPECT_TRUE(log.empty());
  set('a', "xy");  // acknowledged before the call, and applied here only now
  settle();
  EXPECT_EQ(first->outcome + second->outcome, "axay");
}

TEST_F(WaiterQueues, AWaiterGoesOnToALaterKeyOnceTheEarlierOneIsEmpty) {
  const auto first = block("a"), second = block("a"), third = block("ab");
  set('a', "x");
  set('a', "xy");  // the second waits for the first one's pop
  set('b', "z");
  EXPECT_EQ(log.size(), 1U);
  EXPECT_EQ(waiters.next_deadline(), kNever);
  settle();
  EXPECT_EQ(first->outcome + second->outcome + third->outcome, "axaybz");
}

TEST_F(WaiterQueues, AWaiterDoesNotOvertakeByWayOfItsOtherKey) {
  const auto first = block("a"), second = block("ab");
  set('a', "x");
  set('a', "");  // another node was faster
  set('b', "y");
  apply_next();
  lists['a'] = "z";  // in the log between the two pops
  apply_next();
  set('a', lists['a']);
  settle();
  EXPECT_EQ(first->outcome + second->outcome, "azby");
}

TEST_F(WaiterQueues, AWaiterWhosePopIsWithdrawnKeepsItsPlace) {
  const auto first = block("a"), second = block("a");
  set('a', "xy");
  log.back().second(Status(), nullptr);
  log.pop_back();
  set('a', "");
  EXPECT_EQ(log.size(), 1U);
  apply_next();
  set('a', "z");
  settle();
  EXPECT_EQ(first->outcome + "," + second->outcome, "az,");
}

TEST_F(WaiterQueues, ANewWaiterWhosePopIsWithdrawnStillLooksAtItsKeys) {
  const auto hasty = arrive("a", now);
  log.back().second(Status(), nullptr);
  log.pop_back();
  waiters.turn(now);
  EXPECT_EQ(hasty->outcome, "");
  settle();
  EXPECT_EQ(hasty->outcome, "nil");
}

TEST_F(WaiterQueues, RefusesAWaiterWithTooManyKeys) {
  EXPECT_EQ(arrive(std::string(kKeysOfWaiterMax + 1, 'a'))->outcome, code_name(Code::kInvalid));
}

TEST_F(WaiterQueues, TimesOutOnlyAfterFindingItsKeysEmpty) {
  const auto first = block("a");
  const auto hasty = arrive("a", now);
  EXPECT_EQ(hasty->outcome, "");
  set('a', "xy");  // acknowledged before the call, and applied here only now
  settle();
  EXPECT_EQ(first->outcome + hasty->outcome, "axay");
  EXPECT_EQ(block("a", now)->outcome, "nil");
}

TEST_F(WaiterQueues, APopIsAwaitedBeyondTheTimeoutAndAStop) {
  const auto late = block("a", now + 1s), stopped = block("a");
  EXPECT_EQ(waiters.next_deadline(), now + 1s);
  set('a', "xy");
  now += 2s;
  waiters.stop(stopped);
  waiters.turn(now);
  EXPECT_EQ(waiters.next_deadline(), kNever);
  settle();
  EXPECT_EQ(late->outcome + stopped->outcome, "axay");
}

TEST_F(WaiterQueues, CancelledPopsAreGivenBackInOrder) {
  const auto first = block("a"), second = block("a");
  set('a', "xyz");
  waiters.cancel(first);
  waiters.cancel(second);
  EXPECT_EQ(first->outcome, "nil");
  settle();
  EXPECT_EQ(lists['a'], "xyz");
}

TEST_F(WaiterQueues, PopsThatEndInDifferentTurnsAreGivenBackInOrder) {
  lists['a'] = "xyz";
  const auto first = arrive("a"), second = arrive("a");
  waiters.cancel(first);
  waiters.cancel(second);
  apply_next();
  settle();
  EXPECT_EQ(lists['a'], "xyz");
}

TEST_F(WaiterQueues, OnlyAWaiterThatFindsNothingIsToldThatItWaits) {
  lists['a'] = "x";
  EXPECT_FALSE(block("a")->has_waited);
  EXPECT_TRUE(block("a")->has_waited);
  EXPECT_TRUE(block("a")->has_waited);
}

TEST_F(WaiterQueues, AWaiterHasWaitedForAPushRightBehindItsFirstPop) {
  const auto waiter = arrive("a");
  apply_next();
  set('a', "x");
  settle();
  EXPECT_EQ(waiter->element, "ax");
  EXPECT_TRUE(waiter->has_waited);
}

TEST_F(WaiterQueues, OnlyAWriteThatCanTakeAnElementBackWaitsForThePop) {
  block("a");
  EXPECT_TRUE(sends_erase());
  EXPECT_TRUE(sends({.kind = value::kListPush}, {"x"}));
  EXPECT_TRUE(sends({.kind = value::kListPush}, {"y"}));
  EXPECT_TRUE(sends({.kind = value::kListTrim, .second = 1}));
  EXPECT_FALSE(sends({.kind = value::kListTrim, .second = 0}));
  EXPECT_FALSE(sends_erase());
  applied = Sequence(sent);
  set('a', "xy");
  EXPECT_EQ(log.size(), 1U);
  EXPECT_TRUE(sends_erase());
}

TEST_F(WaiterQueues, OnlyARepeatedMemberWaits) {
  block("a");
  EXPECT_TRUE(sends({.kind = value::kSortedSetAdd}, {"x"}));
  EXPECT_TRUE(sends({.kind = value::kSortedSetAdd}, {"y"}));
  EXPECT_FALSE(sends({.kind = value::kSortedSetAdd}, {"z", "x"}));
}

TEST_F(WaiterQueues, AWaiterNeitherHoldsNorOvertakesAnEarlierWrite) {
  lists['a'] = "x";
  arrivals = 1;
  arrive("a");
  EXPECT_TRUE(log.empty());
  EXPECT_TRUE(sends_erase());
  waiters.turn(now);
  EXPECT_EQ(log.size(), 1U);
  settle();
}

TEST_F(WaiterQueues, AWaiterThatIsNotServedHoldsAWriteOnlyBriefly) {
  block("a");
  block("a");
  set('a', "x");
  EXPECT_FALSE(sends_erase());
  waiters.turn(now);
  EXPECT_FALSE(sends_erase());
  waiters.cancel(arrive("b"));
  waiters.turn(now += 1s);
  EXPECT_TRUE(sends_erase());
  settle();
}

TEST_F(WaiterQueues, ACancelAfterTheResultGivesBackOnce) {
  lists['a'] = "x";
  const auto served = block("a");
  waiters.cancel(served);
  waiters.cancel(served);
  settle();
  EXPECT_EQ(lists['a'], "x");
}

TEST_F(WaiterQueues, AChangeConcernsOnlyItsOwnTableAndKey) {
  const auto first = block("a"), second = block("b");
  for (const char* other : {"", "s", "u", "ta"}) {
    waiters.on_cleared(other);
    waiters.on_changed(other, "a");
    waiters.on_changed("t", other);
  }
  EXPECT_FALSE(waiters.has_changes());
  lists['a'] = lists['b'] = "x";
  waiters.on_cleared("t");
  settle();
  EXPECT_EQ(first->outcome + second->outcome, "axbx");
}

TEST_F(WaiterQueues, ARefusedRepairIsSentAgain) {
  lists['a'] = "x";
  waiters.cancel(block("a"));
  waiters.turn(now);
  log.front().second(Status::unavailable("no quorum"), nullptr);
  log.clear();
  settle();
  EXPECT_EQ(lists['a'], "x");
}

TEST_F(WaiterQueues, ALeavingNodeAwaitsItsPops) {
  const auto popping = block("a"), idle = block("a");
  set('a', "x");
  leaves = true;
  settle();
  EXPECT_EQ(popping->outcome, "ax");
  EXPECT_EQ(idle->outcome, "unavailable");
}

// ---- in a cluster, without a watch history; the string "k" is a queue of one element ----

class WaitersInACluster : public ::testing::Test {
 protected:
  struct Taker final : Recorder {
    Taker(Hamlet& its_cluster, size_t its_node, Instant deadline = kNever)
        : Recorder({.table = "t", .keys = {"k"}, .deadline = deadline}),
          cluster(its_cluster),
          node(its_node) {}
    static std::string transaction(value::OperationKind kind, std::string_view text = {}) {
      std::string operations;
      value::encode(operations,
                    value::Operation{.kind = kind, .table = "t", .key = "k", .value = text});
      return value::encode_transaction(0, {}, 1, operations);
    }
    uint64_t available(std::string_view key) const override {
      return cluster.value(node, key) == "(absent)" ? 0 : 1;
    }
    Result<HeadroomBuffer> take(std::span<const std::string_view>) override {
      ++pops;
      return HeadroomBuffer(transaction(value::OperationKind::kTake));
    }
    std::string give_back() override { return transaction(value::OperationKind::kPut, element); }
    Hamlet& cluster;
    size_t node;
    int pops = 0;
  };

  void SetUp() override {
    ASSERT_TRUE(cluster.until([&] { return cluster.all_ok(); }));
    node = cluster.followers()[0];
    other = cluster.followers()[1];
    taker = std::make_shared<Taker>(cluster, node);
    cluster.core(node).waiters().add(cluster.now(), taker);
    cluster.run(50ms);
    ASSERT_EQ(taker->pops, 1);
  }
  auto is_served() {
    return cluster.until([&] { return !taker->outcome.empty(); });
  }
  // Until the waiter's second pop has left its node.
  void push_and_run_until_the_pop_is_sent() {
    cluster.write(other, "k", "job");
    ASSERT_TRUE(cluster.until([&] { return taker->pops == 2; }));
    cluster.run(1ms);
  }

  std::shared_ptr<Taker> taker;
  Hamlet cluster{3, {.log_entries = 16}};
  size_t node = 0;
  size_t other = 0;
};

TEST_F(WaitersInACluster, APopInFlightSurvivesAFailover) {
  push_and_run_until_the_pop_is_sent();
  cluster.kill(cluster.leader());
  ASSERT_TRUE(is_served());
  EXPECT_EQ(taker->outcome, "job");
  EXPECT_EQ(taker->pops, 2);
}

TEST_F(WaitersInACluster, AFirstPopTakesOnePass) {
  const size_t leader = cluster.leader();
  NodeCore& core = cluster.core(leader);
  core.on_time(cluster.now());
  core.turn(cluster.now());
  const LogIndex before = cluster.replica(leader).last();
  core.waiters().add(cluster.now(), std::make_shared<Taker>(cluster, leader));
  core.turn(cluster.now());
  EXPECT_EQ(cluster.replica(leader).last(), before.next());
  EXPECT_GT(core.next_deadline(), cluster.now());
}

TEST_F(WaitersInACluster, WithoutAQuorumAnIdleWaiterHasTakenNothing) {
  cluster.passes = [](size_t, size_t, PeerMessage&) { return false; };
  ASSERT_TRUE(is_served());
  EXPECT_EQ(taker->outcome, "unavailable");
}

TEST_F(WaitersInACluster, AFirstPopCanBeInDoubtAfterALaterWaiterHasTimedOut) {
  cluster.passes = [](size_t, size_t, PeerMessage& message) {
    return !std::holds_alternative<RecordForward>(message);
  };
  const auto first = std::make_shared<Taker>(cluster, other);
  const auto second = std::make_shared<Taker>(cluster, other, cluster.now());
  cluster.core(other).waiters().add(cluster.now(), first);
  cluster.core(other).waiters().add(cluster.now(), second);
  ASSERT_TRUE(cluster.until([&] { return second->outcome == "nil"; }));
  cluster.passes = [](size_t, size_t, PeerMessage&) { return false; };
  ASSERT_TRUE(cluster.until([&] { return !first->outcome.empty(); }));
  EXPECT_EQ(first->outcome, "unknown outcome");
}

TEST_F(WaitersInACluster, APopInDoubtIsPushedBackWhenItsReplyComes) {
  push_and_run_until_the_pop_is_sent();
  cluster.passes = [&](size_t from, size_t to, PeerMessage&) { return from != node && to != node; };
  ASSERT_TRUE(is_served());
  EXPECT_EQ(taker->outcome, "unknown outcome");
  EXPECT_EQ(cluster.value(other, "k"), "(absent)");
  cluster.passes = [](size_t, size_t, PeerMessage&) { return true; };
  EXPECT_TRUE(cluster.until([&] { return cluster.value(other, "k") == "job"; }));
}

TEST_F(WaitersInACluster, AnElementThatArrivesInASnapshotIsFound) {
  cluster.passes = [&](size_t, size_t to, PeerMessage& message) {
    return to != node || !holds_entries(message);
  };
  ASSERT_TRUE(cluster.write_and_wait(other, "k", "job"));
  ASSERT_TRUE(cluster.write_some(other, 60));
  ASSERT_TRUE(cluster.until([&] { return taker->pops == 2; }));
  cluster.passes = [](size_t, size_t, PeerMessage&) { return true; };
  ASSERT_TRUE(is_served());
  EXPECT_EQ(taker->outcome, "job");
}

}  // namespace waiters_test
}  // namespace
}  // namespace ram::node
