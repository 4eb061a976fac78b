// ram::co. boost_asio_test.cc runs the same tests with Boost.

#include "ram/co.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <future>
#include <iostream>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include "ram/local_cluster.h"
#include "tests/api/asio_support.h"
#include "tests/api/ways_out.h"

namespace ram::co_test {
namespace {

using namespace std::chrono_literals;
using asio_support::awaited;
using asio_support::spawn;
using asio_support::Stall;
using asio_support::store_in;
using ::testing::HasSubstr;

constexpr ReadOptions kByQuorum{Reads::kQuorum, 1h};

class Co : public ::testing::Test {
 protected:
  void start(asio::awaitable<void> task) {
    spawn(context_.get_executor(), std::move(task), signal_);
    context_.poll();
  }

  LocalCluster cluster_ = *LocalCluster::start(1);
  Node& node_ = cluster_[0];
  Table table_ = *node_.create_table("t", {.ordered = true});
  asio::io_context context_;
  std::shared_ptr<asio_support::Signal> signal_ = std::make_shared<asio_support::Signal>();
};

// The reader often has the write in its log, but has not applied it yet.
TEST(CoCluster, EachFormOfARangeSeesAWriteThatAnotherNodeHasAcknowledged) {
  const LocalCluster cluster = *LocalCluster::start(3);
  ASSERT_TRUE(cluster[0].create_table("t", {.ordered = true}).ok());
  for (const char* key : {"a", "b", "c"}) ASSERT_TRUE(cluster[0].table("t").put(key, "").ok());
  const RangeOptions two{.limit = 2};
  using Found = Result<std::vector<RangeEntry>>;
  for (size_t round = 0; round < 600; ++round) {
    const Table reader = cluster[(round + 1) % 3].table("t");
    const auto read = [&]() -> Found {
      if (round / 200 == 0) return reader.range({}, two);
      if (round / 200 == 1) return awaited(co(reader).range({}, two));
      const auto called_back = std::make_shared<std::promise<Found>>();
      reader.range({}, two, {},
                   [called_back](Found rows) { called_back->set_value(std::move(rows)); });
      return called_back->get_future().get();
    };
    ASSERT_TRUE(cluster[round % 3].table("t").put("b", std::to_string(round)).ok());
    ASSERT_EQ(read()->back().value, std::to_string(round));
  }
}

TEST_F(Co, EachCallOfATableHasTheBlockingResult) {
  const CoTable table = co(table_);
  const uint64_t revision = *awaited(table.put("a", "1", Ttl(1h)));
  EXPECT_EQ(*awaited(table.get("a")), "1");
  EXPECT_EQ((*awaited(table.fetch("a")))->revision, revision);
  EXPECT_GT(*awaited(table.time_to_live("a")), 50min);
  EXPECT_TRUE(*awaited(table.persist("a")));
  EXPECT_EQ(*table_.time_to_live("a"), kForever);
  EXPECT_TRUE(*awaited(table.expire("a", Ttl(1min))));
  EXPECT_LE(*table_.time_to_live("a"), 2min);
  EXPECT_FALSE(*awaited(table.insert("a", "2")));
  EXPECT_FALSE(*awaited(table.compare_and_set("a", revision + 99, "2")));
  EXPECT_TRUE(*awaited(table.compare_and_set("b", 0, "2")));
  EXPECT_EQ(*awaited(table.add("c", 3)), 3);
  EXPECT_THAT(*awaited(table.get(std::vector<std::string>{"b", "x"})),
              ::testing::ElementsAre("2", std::nullopt));
  EXPECT_TRUE(*awaited(table.contains("c")));
  EXPECT_EQ(*awaited(table.size()), 3U);
  EXPECT_EQ(*awaited(table.count(KeyRange().from("b"))), 2U);
  const auto rows = *awaited(table.range(KeyRange().before("c"), {Direction::kBackward, 1}));
  ASSERT_EQ(rows.size(), 1U);
  EXPECT_EQ(rows[0].key, "b");
  EXPECT_EQ(*awaited(table.erase_range(KeyRange(), 1)), 1U);
  EXPECT_EQ(*awaited(table.take("b")), "2");
  EXPECT_FALSE(*awaited(table.erase("b")));
  EXPECT_TRUE(awaited(table.clear()).ok());
  EXPECT_EQ(*table_.size(), 0U);

  Table unordered = node_.table("unordered");
  ASSERT_TRUE(unordered.put("k", "v").ok());
  EXPECT_EQ(awaited(co(unordered).range()).status().text(), unordered.range().status().text());
}

// The session and the rate limit of docs/embedding/cpp-recipes.md.
asio::awaitable<Result<bool>> count_visit(Node& node, std::string id) {
  Batch batch;
  batch.add("hits", id, 1).expire("hits", id, Ttl(1h), EndRule::kIfNone);
  const auto hit = co_await co(node).commit(std::move(batch));
  if (hit->answers[0].number > 1) co_return Status::overloaded("too many requests");

  const TypedTable<std::string, int> sessions(node.table("t"));
  Result<bool> found = false;
  const auto done = co_await co(node).transact([&](Attempt& attempt) {
    return found = sessions.modify(attempt, id, [](int& visits) { ++visits; });
  });
  co_return done.ok() ? found : done.status();
}

TEST_F(Co, TheRecipesCanBeAwaited) {
  ASSERT_TRUE(table_.put("ann", "1", Ttl(1h)).ok());
  EXPECT_TRUE(*awaited(count_visit(node_, "ann")));
  EXPECT_EQ(awaited(count_visit(node_, "ann")).status().code(), Code::kOverloaded);
  EXPECT_FALSE(*awaited(count_visit(node_, "bob")));
  EXPECT_EQ(*table_.get("ann"), "2");
  EXPECT_LT(*table_.time_to_live("ann"), 2h);
}

TEST_F(Co, EachCallOfANodeHasTheBlockingResult) {
  const CoNode node = co(node_);
  EXPECT_EQ(awaited(node.commit(Batch().add("t", "n", 2)))->answers[0].number, 2);
  EXPECT_TRUE(awaited(node.fence()).ok());
  EXPECT_EQ(*awaited(node.publish("news", "text")), 0U);
  const auto put = [](Attempt& attempt) { attempt.put("t", "k", "v"); };
  const uint64_t revision = *awaited(node.transact(put));
  EXPECT_EQ((*table_.fetch("k"))->revision, revision);
  EXPECT_EQ(awaited(node.transact(put, Ttl(1s))).status().code(), Code::kInvalid);
  const ways_out::Program empty;
  EXPECT_THAT(awaited(node.transact(empty)).status().message(), HasSubstr("is empty"));
}

TEST_F(Co, AnUpdateFollowsTheRulesOfTheBlockingOne) {
  const auto twice = [](std::string_view old) { return std::string(old) + std::string(old); };
  EXPECT_EQ(*awaited(co(table_).update("k", "a", twice, Ttl(1h))), "aa");
  EXPECT_EQ(*awaited(co(table_).update("k", "a", twice)), "aaaa");
  EXPECT_LE(*table_.time_to_live("k"), 2h);
  EXPECT_EQ(awaited(co(table_).update("k", "", twice, Ttl(0s))).status().text(),
            table_.update("k", "", twice, Ttl(0s)).status().text());
  Batch hash;
  hash.hash("t", "h").add("field", 1);
  ASSERT_TRUE(node_.commit(std::move(hash)).ok());
  EXPECT_THAT(awaited(co(table_).update("h", "", twice)).status().message(), HasSubstr("hash"));
}

struct User {
  std::string name;
};

// Refuses the empty name, and every thread but that of the test.
struct UserCodec {
  static inline std::thread::id home;
  static std::string encode(const User& user) { return checked(user.name); }
  static User decode(std::string_view bytes) { return {checked(bytes)}; }
  static std::string checked(std::string_view name) {
    EXPECT_EQ(std::this_thread::get_id(), home);
    ways_out::throw_if(name.empty());
    return std::string(name);
  }
};
using Users = TypedTable<std::tuple<std::string, int>, User, UserCodec>;

asio::awaitable<void> use_users(Users users) {
  const User ann{"ann"};
  const User nobody;
  const auto put = co_await co(users).put({"a long name of a shop, on the heap", 1}, ann);
  const auto inserted = co_await co(users).insert({"shop", 2}, ann);
  EXPECT_TRUE(put.ok() && *inserted);
  const auto updated = co_await co(users).update(
      {"shop", 2}, ann, [](const User& old) { return User{old.name + "e"}; });
  EXPECT_EQ(updated->name, "anne");
  const auto got = co_await co(users).get({"shop", 2}, kByQuorum);
  EXPECT_EQ((*got)->name, "anne");
  const auto rows = co_await co(users).range(Users::under("shop"), {}, kByQuorum);
  EXPECT_EQ(rows.size(), 1U);
  const auto erased = co_await co(users).erase({"shop", 2});
  const auto found = co_await co(users).contains({"shop", 2});
  const auto size = co_await co(users).size();
  EXPECT_TRUE(*erased && !*found && *size == 1);

  const auto refused = co_await co(users).put({"shop", 3}, nobody);
  EXPECT_EQ(refused.status().text(), users.put({"shop", 3}, nobody).status().text());
  EXPECT_TRUE(users.table().put(Users::key({"shop", 3}), "").ok());
  const auto bad = co_await co(users).get({"shop", 3});
  EXPECT_EQ(bad.status().code(), Code::kInvalid);
}

TEST_F(Co, TypedCallsRunTheirCodecsInTheCoroutine) {
  UserCodec::home = std::this_thread::get_id();
  start(use_users(Users(table_)));
  context_.run();
  EXPECT_EQ(*table_.size(), 2U);
}

TEST_F(Co, ACallCopiesItsArgumentsAndStartsWhenItIsAwaited) {
  std::string text(100, 'a');
  auto put = co(node_.table("t")).put(text, text);
  text.assign(100, 'b');
  ASSERT_TRUE(table_.put("later", "").ok());
  EXPECT_EQ(*table_.size(), 1U);
  EXPECT_TRUE(awaited(std::move(put)).ok());
  text.assign(100, 'a');
  EXPECT_EQ(*table_.get(text), text);
}

asio::awaitable<void> count_turns(Node& node, std::string& order, char name) {
  for (int i = 0; i < 2; ++i) {
    (void)co_await co(node.table("t")).get("k", {Reads::kStale, std::nullopt});
    order += name;
    (void)co_await co(node).transact([](Attempt&) { return Status::invalid("at once"); });
    order += name;
  }
}

TEST_F(Co, ACallThatEndsAtOnceStillYields) {
  std::string order;
  spawn(context_.get_executor(), count_turns(node_, order, 'a'));
  start(count_turns(node_, order, 'b'));
  EXPECT_EQ(order, "abababab");
}

#ifdef RAM_ASIO_CANCELS
// Lets all types of cancellation through.
template <class T>
asio::awaitable<void> cancellable(std::optional<T>& result, asio::awaitable<T> call) {
  co_await asio::this_coro::reset_cancellation_state(asio::enable_total_cancellation());
  result.emplace(co_await std::move(call));
}

TEST_F(Co, AnyCancellationEndsAReadAtOnce) {
  const Stall stall(node_);
  std::optional<Status> read;
  start(cancellable(read, co(node_).fence(kByQuorum)));
  EXPECT_FALSE(read);
  signal_->emit(asio::cancellation_type::total);
  context_.run();
  EXPECT_EQ(read->code(), Code::kUnavailable);
}

TEST_F(Co, OnlyATerminalCancellationEndsAWrite) {
  const Stall stall(node_);
  std::optional<Result<uint64_t>> put;
  start(cancellable(put, co(table_).put("k", "v", {1h})));
  signal_->emit(asio::cancellation_type::partial);
  context_.poll();
  EXPECT_FALSE(put);
  signal_->emit(asio::cancellation_type::terminal);
  context_.run();
  EXPECT_EQ(put->status().code(), Code::kUnknownOutcome);
}

TEST_F(Co, ACancellationBetweenTwoAttemptsEndsATransactionIfItIsTerminal) {
  for (const auto type : {asio::cancellation_type::terminal, asio::cancellation_type::partial}) {
    int runs = 0;
    const auto conflict_once = [&](Attempt& attempt) {
      attempt.put("t", "copy", attempt.get("t", "n") ? "yes" : "no");
      if (++runs > 1) return;
      EXPECT_TRUE(table_.add("n", 1).ok());
      asio::post(context_, [&] { signal_->emit(type); });
    };
    std::optional<Result<uint64_t>> done;
    context_.restart();
    start(cancellable(done, co(node_).transact(conflict_once)));
    context_.run();
    const bool ends = type == asio::cancellation_type::terminal;
    EXPECT_EQ(done->status().code(), ends ? Code::kUnknownOutcome : Code::kOk);
    EXPECT_EQ(runs == 1, ends);
    EXPECT_EQ(*table_.contains("copy"), !ends);
  }
}

asio::awaitable<bool> timer_wins(Table table) {
  using asio::experimental::awaitable_operators::operator||;
  asio::steady_timer timer(co_await asio::this_coro::executor, 1ms);
  const auto first =
      co_await (co(table).put("k", "v", {1h}) || timer.async_wait(asio::use_awaitable));
  co_return first.index() == 1;
}

TEST_F(Co, ATimerBesideACallEndsIt) {
  const Stall stall(node_);
  EXPECT_TRUE(awaited(timer_wins(table_)));
}

// As in docs/embedding/cpp.md.
asio::awaitable<bool> put_in_time(ram::Table colors) {
  using asio::experimental::awaitable_operators::operator||;
  asio::steady_timer timer(co_await asio::this_coro::executor, 100ms);
  const auto first =
      co_await (ram::co(colors).put("sky", "blue") || timer.async_wait(asio::use_awaitable));
  co_return first.index() == 0 && std::get<0>(first).ok();
}

TEST_F(Co, TheRaceOfTheGuideReportsAWriteThatIsLate) {
  const Stall stall(node_);
  EXPECT_FALSE(awaited(put_in_time(table_)));
}
#endif

TEST_F(Co, AShutdownDropsTheCoroutineAndItsFunctionWithoutWaiting) {
  const Stall stall(node_);
  const auto owned = std::make_shared<int>();
  std::optional<Result<uint64_t>> done;
  {
    asio::io_context context;
    const auto put = [owned](Attempt& attempt) { attempt.put("t", "k", "v"); };
    spawn(context.get_executor(), store_in(done, co(node_).transact(put, {1h})));
    context.poll();
    EXPECT_GT(owned.use_count(), 2);
  }
  EXPECT_EQ(owned.use_count(), 1);
  EXPECT_FALSE(done);
}

TEST_F(Co, TheResultOfACommitOutlivesItsNode) {
  const auto put = [](Attempt& attempt) { attempt.put("t", "k", "v"); };
  std::optional<Result<uint64_t>> done;
  {
    const Stall stall(node_);
    start(store_in(done, co(node_).transact(put)));
  }
  ASSERT_TRUE(table_.put("later", "").ok());
  ASSERT_TRUE(cluster_.restart(0).ok());
  context_.run();
  EXPECT_TRUE(done->ok()) << done->status();
  EXPECT_EQ(awaited(co(table_).get("k")).status().code(), Code::kUnavailable);
}

// As in docs/embedding/cpp.md.
asio::awaitable<ram::Status> copy_color(ram::Table colors, std::string from, std::string to) {
  const auto color = co_await ram::co(colors).get(from);
  if (!color.ok()) co_return color.status();
  const auto put = co_await ram::co(colors).put(to, color->value_or("none"));
  co_return put.status();
}

asio::awaitable<ram::Status> take_one(ram::Node& node, std::string article) {
  const ram::TypedTable<std::string, int> stock(node.table("stock"));
  const auto done = co_await ram::co(node).transact([&](ram::Attempt& attempt) {
    const auto left = stock.get(attempt, article);
    if (!left.ok()) return left.status();
    if (left->value_or(0) == 0) return ram::Status::invalid("sold out");
    stock.put(attempt, article, **left - 1);
    return ram::Status();
  });
  co_return done.status();
}

asio::awaitable<void> count_seconds(ram::Table stats) {
  asio::steady_timer timer(co_await asio::this_coro::executor);
  for (;;) {
    const auto sum = co_await ram::co(stats).add("seconds", 1);
    if (!sum.ok()) std::cerr << sum.status() << '\n';
    timer.expires_after(1s);
    co_await timer.async_wait(asio::use_awaitable);
  }
}

ram::Status run_until_sigterm(ram::Node& node) {
  asio::io_context io;
  asio::signal_set signals(io, SIGTERM, SIGINT);
  signals.async_wait([&](auto, int) { io.stop(); });
  asio::co_spawn(io, count_seconds(node.table("stats")), asio::detached);
  io.run();
  return node.stop();  // leaves the cluster
}  // destroys the coroutines that still wait

TEST_F(Co, TheExamplesOfTheGuideWork) {
  ASSERT_TRUE(table_.put("sky", "blue").ok());
  EXPECT_TRUE(awaited(copy_color(table_, "sky", "sea")).ok());
  EXPECT_EQ(*table_.get("sea"), "blue");

  ASSERT_TRUE(node_.table("stock").put("tea", "1").ok());
  EXPECT_TRUE(awaited(take_one(node_, "tea")).ok());
  EXPECT_EQ(awaited(take_one(node_, "tea")).message(), "sold out");

  const auto watch = node_.table("stats").watch("seconds", [](const Result<Change>& change) {
    if (change.ok() && change->value == "1") ::kill(::getpid(), SIGTERM);
  });
  ASSERT_TRUE(watch.ok());
  (void)run_until_sigterm(node_);
  EXPECT_EQ(node_.status().status().code(), Code::kUnavailable);
}

TEST(CoAtAFollower, EveryWayOutOfATransactionCountsOnlyOnCurrentData) {
  const LocalCluster cluster = *LocalCluster::start(3);
  const size_t leader = *cluster.leader();
  Node& node = cluster[(leader + 1) % 3];
  const Table table = node.table("t");
  const auto check = [&](const std::string& name, const std::string& failure, const auto& call) {
    SCOPED_TRACE(name);
    ways_out::expect_validated(cluster[leader], node, failure,
                               [&] { return awaited(call()).status(); });
  };
  for (const auto& way : ways_out::of_transact(node)) {
    check(way.name, way.failure, [&] { return co(node).transact(way.function); });
  }
  const ways_out::Typed<Codec<std::string>> typed(table);
  for (const auto& way : ways_out::of_update()) {
    check(way.name, way.failure, [&] { return co(table).update("k", "", way.function); });
    check(way.name + ", typed", way.failure,
          [&] { return co(typed).update("k", "", way.function); });
  }
  const auto same = [](std::string old) { return old; };
  const ways_out::Typed<ways_out::FailsToDecode> decoding(table);
  const ways_out::Typed<ways_out::FailsToEncode> encoding(table);
  check("a failure to decode", "no funds", [&] { return co(decoding).update("k", "", same); });
  check("a failure to encode", "no funds", [&] { return co(encoding).update("k", "", same); });

  // A codec's exception is a result, and a function's is rethrown.
  EXPECT_EQ(awaited(co(decoding).update("k", "", same)).status().code(), Code::kInvalid);
  const auto throws = [](const auto&) { return ways_out::throw_if(true); };
  EXPECT_THROW((void)awaited(co(typed).update("k", "", throws)), std::runtime_error);
  EXPECT_THROW((void)awaited(co(node).transact(throws)), std::runtime_error);
}

}  // namespace
}  // namespace ram::co_test
