// Functions that return an error to Node::transact and Collection::read.

#include "ram/fallible.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/api/test_cluster.h"

namespace ram {
namespace {
namespace fallible_test {

using ::testing::HasSubstr;

enum class Form : uint8_t { kBlocking, kCallback, kFuture };

Status refusal() {
  return Status::invalid("no such account");
}

Status put_and_fail(Attempt& attempt) {
  attempt.put("t", "a", "half");
  return refusal();
}

void put_whole(Attempt& attempt) {
  attempt.put("t", "a", "whole");
}

class FallibleTransact : public ::testing::TestWithParam<Form> {
 protected:
  template <class Function>
  Result<uint64_t> transact(Function&& program) {
    if (GetParam() == Form::kBlocking) return node_.transact(std::forward<Function>(program));
    if (GetParam() == Form::kFuture) {
      return async(node_).transact(std::forward<Function>(program)).get();
    }
    // Shared, because the callback may still run when the future is ready.
    const auto done = std::make_shared<std::promise<Result<uint64_t>>>();
    node_.transact(std::forward<Function>(program), {},
                   [done](Result<uint64_t> result) { done->set_value(std::move(result)); });
    return done->get_future().get();
  }
  std::string value(std::string_view key) { return node_.table("t").get(key)->value_or("none"); }

  testing::TestCluster cluster_{1};
  Node& node_ = cluster_[0];
};

INSTANTIATE_TEST_SUITE_P(Forms, FallibleTransact,
                         ::testing::Values(Form::kBlocking, Form::kCallback, Form::kFuture));

TEST_P(FallibleTransact, AnErrorCommitsNothingAndReachesTheCaller) {
  const auto expect_refused = [this](auto&& program) {
    EXPECT_EQ(transact(program).status().message(), refusal().message());
    EXPECT_EQ(value("a"), "none");
  };
  const Status kept = refusal();
  expect_refused(put_and_fail);
  expect_refused(&put_and_fail);
  expect_refused(std::function<Status(Attempt&)>(put_and_fail));
  expect_refused([](auto& attempt) { return put_and_fail(attempt); });
  expect_refused([runs = 0](Attempt& attempt) mutable {
    attempt.put("t", "a", std::to_string(++runs));
    return refusal();
  });
  expect_refused(
      [](Attempt& attempt) -> Result<std::unique_ptr<int>> { return put_and_fail(attempt); });
  expect_refused([&kept](Attempt& attempt) -> const Status& {
    put_whole(attempt);
    return kept;
  });
}

TEST_P(FallibleTransact, AnyOtherResultCommitsAndReturnsTheRevision) {
  const auto expect_committed = [this](auto&& program) {
    ASSERT_TRUE(node_.table("t").erase("a").ok());
    const Result<uint64_t> done = transact(program);
    ASSERT_TRUE(done.ok()) << done.status().message();
    EXPECT_EQ(node_.table("t").fetch("a").value().value_or(Entry()).revision, *done);
  };
  const auto returning = [](const auto& result) {
    return [result](Attempt& attempt) {
      put_whole(attempt);
      return result;
    };
  };
  expect_committed(put_whole);
  expect_committed(std::function<void(Attempt&)>(put_whole));
  expect_committed(returning(Status()));
  expect_committed(returning(Result<uint64_t>(uint64_t{1'000'000})));
  expect_committed(returning(false));
}

TEST_P(FallibleTransact, AnEmptyFunctionIsRefused) {
  const auto expect_empty = [this](const auto& program) {
    EXPECT_THAT(transact(program).status().message(), HasSubstr("function is empty"));
  };
  expect_empty(nullptr);
  expect_empty(std::function<void(Attempt&)>());
  expect_empty(std::function<Status(Attempt&)>());
  expect_empty(static_cast<Status (*)(Attempt&)>(nullptr));
}

TEST_P(FallibleTransact, NoCodeOfTheFunctionCausesARetry) {
  for (const Code code : {Code::kInvalid, Code::kUnavailable, Code::kJoining, Code::kOverloaded,
                          Code::kOutOfMemory, Code::kUnknownOutcome}) {
    int runs = 0;
    const Result<uint64_t> done = transact([&](Attempt& attempt) {
      ++runs;
      put_whole(attempt);
      return Status(code, "mine");
    });
    EXPECT_EQ(done.status().code(), code);
    EXPECT_EQ(done.status().message(), "mine");
    EXPECT_EQ(runs, 1);
  }
  EXPECT_EQ(value("a"), "none");
}

TEST(FallibleFunctions, AnErrorFromAStaleSnapshotDoesNotCount) {
  testing::TestCluster cluster(1);
  Node& node = cluster[0];
  int runs = 0;
  const Result<uint64_t> done = node.transact([&](Attempt& attempt) {
    // The first snapshot lacks this acknowledged write, as that of a lagging node would.
    if (++runs == 1) {
      EXPECT_TRUE(node.table("t").put("account", "1").ok());
    }
    attempt.put("t", "run" + std::to_string(runs), "done");
    return attempt.get("t", "account") ? Status() : refusal();
  });
  ASSERT_TRUE(done.ok()) << done.status().message();
  EXPECT_EQ(runs, 2);
  EXPECT_FALSE(node.table("t").contains("run1").value());
  EXPECT_TRUE(node.table("t").contains("run2").value());
}

TEST(FallibleFunctions, WithoutAQuorumOnlyAnErrorThatDependsOnNoReadCounts) {
  testing::TestCluster cluster(3, testing::stop_without_leaving);
  Node& node = cluster[0];
  cluster.kill(1);
  cluster.kill(2);
  ASSERT_TRUE(testing::eventually([&] { return node.status()->state == NodeState::kNoQuorum; }));
  EXPECT_EQ(node.transact(put_and_fail).status().message(), refusal().message());
  const auto reads = [](Attempt& attempt) { return attempt.get("t", "a") ? Status() : refusal(); };
  EXPECT_EQ(node.transact(reads).status().code(), Code::kUnavailable);
}

TEST(FallibleFunctions, AnErrorAfterConflictsCommitsNothing) {
  testing::TestCluster cluster(1);
  Node& node = cluster[0];
  int runs = 0;
  const Result<uint64_t> done = node.transact([&](Attempt& attempt) {
    attempt.put("t", "copy", attempt.get("t", "a") ? "present" : "absent");
    // By the fourth run, it has a reservation.
    if (++runs == 4) return refusal();
    return node.table("t").put("a", std::to_string(runs)).status();
  });
  EXPECT_EQ(done.status().message(), refusal().message());
  EXPECT_TRUE(node.table("t").insert("copy", "free").value());
}

TEST(FallibleFunctions, ReadingACollectionReturnsTheError) {
  testing::TestCluster cluster(1);
  Hash bob = cluster[0].table("t").hash("bob");
  ASSERT_TRUE(bob.set("name", "Bob").ok());
  EXPECT_EQ(bob.read([](const View&) { return refusal(); }).message(), refusal().message());
  EXPECT_FALSE(bob.read([](const auto&) -> Result<int> { return refusal(); }).ok());
  EXPECT_TRUE(bob.read([](const View&) { return Status(); }).ok());
  EXPECT_TRUE(bob.read([](const View&) { return false; }).ok());
  EXPECT_THAT(bob.read({}).message(), HasSubstr("function is empty"));
}

TEST(FallibleFunctions, ReadingACollectionCallsTheVariableItself) {
  testing::TestCluster cluster(1);
  const Hash bob = cluster[0].table("t").hash("bob");
  int seen = 0;
  std::function<void(const View&)> count = [&seen, calls = 0](const View&) mutable {
    seen = ++calls;
  };
  EXPECT_TRUE(bob.read(count).ok());
  EXPECT_TRUE(bob.read(std::as_const(count)).ok());
  EXPECT_EQ(seen, 2);

  // A Fallible that outlives its statement is a copy.
  const Fallible<const View&> kept = count;
  count = nullptr;
  EXPECT_TRUE(bob.read(kept).ok());
  EXPECT_EQ(seen, 3);
  EXPECT_THAT(bob.read(count).message(), HasSubstr("function is empty"));
}

TEST(FallibleFunctions, ForEachVisitsEveryKeyOnceAndStopsAtTheFirstError) {
  testing::TestCluster cluster(1);
  Node& node = cluster[0];
  constexpr size_t kKeys = 1'000;
  Batch fill;
  for (size_t i = 1; i < kKeys; ++i) fill.put("t", std::to_string(i), "old");
  ASSERT_TRUE(node.commit(std::move(fill.hash("t", "hash").set("f", "v"))).ok());

  std::vector<std::string> keys;
  const Status all = node.moment().for_each("t", [&](std::string_view key, const View&) {
    keys.emplace_back(key);
    return Status();
  });
  EXPECT_TRUE(all.ok());
  EXPECT_EQ(keys.size(), kKeys);
  EXPECT_EQ(std::set(keys.begin(), keys.end()).size(), kKeys);

  size_t visited = 0;
  const auto done = node.transact([&](Attempt& attempt) {
    visited = 0;
    return attempt.for_each("t", [&](std::string_view key, const View&) {
      attempt.put("t", key, "new");
      return ++visited == 300 ? refusal() : Status();
    });
  });
  EXPECT_EQ(done.status().message(), refusal().message());
  EXPECT_EQ(visited, 300U);
  for (const auto& [key, value] : node.table("t").snapshot()) EXPECT_EQ(value, "old") << key;

  const auto rewrite = [&](Attempt& attempt) {
    visited = 0;
    return attempt.for_each("t", [&](std::string_view key, const View&) {
      ++visited;
      attempt.put("t", key, "new");
      return Status();
    });
  };
  EXPECT_TRUE(node.transact(rewrite).ok());
  EXPECT_EQ(visited, kKeys);
  EXPECT_THAT(node.moment().for_each("t", {}).message(), HasSubstr("function is empty"));
}

TEST(FallibleFunctions, CallsThroughMemberPointersAndBracesCompile) {
  testing::TestCluster cluster(1);
  Node& node = cluster[0];
  using Plain = std::function<void(Attempt&)>;
  Result<uint64_t> (Node::*const blocking)(const Plain&, WriteOptions) = &Node::transact;
  void (Node::*const with_callback)(Plain, WriteOptions, Callback<Result<uint64_t>>) =
      &Node::transact;
  EXPECT_TRUE((node.*blocking)(put_whole, {}).ok());
  (node.*with_callback)(put_whole, {}, nullptr);
  EXPECT_FALSE(
      std::invoke(&AsyncNode::transact, async(node), put_and_fail, WriteOptions()).get().ok());
  EXPECT_TRUE(std::invoke(
                  &Hash::read, node.table("t").hash("h"), [](const View&) {}, ReadOptions())
                  .ok());
  EXPECT_FALSE(node.transact({}).ok());
  EXPECT_FALSE(async(node).transact({}).get().ok());
}

}  // namespace fallible_test
}  // namespace
}  // namespace ram
