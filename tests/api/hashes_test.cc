// Hashes through the C++ interface, and what the calls for strings do with a collection.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "tests/api/test_cluster.h"

namespace ram {
namespace {
namespace hashes_test {

using namespace std::chrono_literals;
using ram::testing::eventually;
using ram::testing::TestCluster;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Pair;
using ::testing::UnorderedElementsAre;

template <class T, class Start>
T called_back(Start start) {
  std::promise<Result<T>> promise;
  start([&promise](Result<T> value) { promise.set_value(std::move(value)); });
  return promise.get_future().get().value();
}

void expect_refused(const Status& status, const std::string& why) {
  EXPECT_EQ(status.code(), Code::kInvalid);
  EXPECT_THAT(status.message(), HasSubstr(why));
}

// The parameter says whether the hash is large enough to be a tree.
class HashTest : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override { ASSERT_TRUE(*hash_.set("name", name_)); }

  const std::string name_ = std::string(GetParam() ? 2'000 : 3, 'b');
  TestCluster cluster_{1};
  Node& node_ = cluster_[0];
  Table table_ = node_.table("users");
  Hash hash_ = table_.hash("bob");
};

TEST_P(HashTest, AFieldHasItsOwnTtl) {
  using Time = std::optional<std::chrono::nanoseconds>;
  EXPECT_TRUE(*hash_.set_expiring("code", "1", Ttl(2h)));
  EXPECT_EQ(*hash_.add("code", 1), 2);
  EXPECT_GT(hash_.time_to_live("code")->value(), 1h);
  EXPECT_TRUE(called_back<bool>([&](auto done) { hash_.expire("code", 1h, {}, done); }));
  EXPECT_LE(node_.moment().field_ending("users", "bob", "code").value().left, 1h);
  EXPECT_EQ(*table_.time_to_live("bob"), kForever);
  EXPECT_TRUE(*hash_.persist("code"));
  EXPECT_EQ(called_back<Time>([&](auto done) { hash_.time_to_live("code", {}, done); }), kForever);
  EXPECT_TRUE(*hash_.expire("code", 0s));
  EXPECT_FALSE(*hash_.expire("code", 1h));
  EXPECT_EQ(*hash_.time_to_live("code"), std::nullopt);
}

TEST_P(HashTest, NoReadShowsAFieldOnceAnotherWithItsDeadlineIsGone) {
  const int count = GetParam() ? 5'000 : 5;
  Batch batch;
  for (int i = 0; i < count; ++i)
    batch.hash("users", "bob").set_expiring(std::to_string(i), "", 1ms);
  ASSERT_TRUE(node_.commit(std::move(batch)).ok());
  ASSERT_TRUE(eventually([&] { return !*hash_.contains("0"); }));
  ASSERT_TRUE(table_.put("the node now knows that time", "").ok());
  EXPECT_FALSE(*hash_.contains("1"));
  EXPECT_EQ(*hash_.size(), 1U);
}

TEST_P(HashTest, AnEphemeralHashKeepsItsOwnerWhenAFieldExpires) {
  std::optional<Owner> owner = *node_.owner();
  ASSERT_TRUE(*hash_.set_expiring("code", "1", 1ms, {.owner = &*owner}));
  ASSERT_TRUE(eventually([&] { return !*hash_.contains("code"); }));
  EXPECT_TRUE(owner->holds());
  owner.reset();
  EXPECT_TRUE(eventually([&] { return !*table_.contains("bob"); }));
}

TEST_P(HashTest, FieldsAreWrittenAndRead) {
  EXPECT_EQ(*hash_.get("name"), name_);
  EXPECT_FALSE(*hash_.insert("name", "other"));
  EXPECT_TRUE(*hash_.insert("city", "Oslo"));
  EXPECT_FALSE(*hash_.set("city", "Rome"));
  const Field fields[] = {{"city", "Bern"}, {"pet", "cat"}};
  EXPECT_EQ(*hash_.set_all(fields), 1U);
  EXPECT_EQ(*hash_.add("visits", 5), 5);
  expect_refused(hash_.add("city", 1).status(), "not a number");
  EXPECT_EQ(*hash_.take("pet"), "cat");
  EXPECT_EQ(*hash_.take("pet"), std::nullopt);
  EXPECT_TRUE(*hash_.erase("name"));
  EXPECT_FALSE(*hash_.contains("name"));
  EXPECT_THAT(*hash_.get_all(), ElementsAre(Pair("city", "Bern"), Pair("visits", "5")));
  EXPECT_EQ(*hash_.size(), 2U);
}

TEST_P(HashTest, CallbackFormsDoTheSame) {
  using Value = std::optional<std::string>;
  const Field fields[] = {{"a", "1"}, {"b", "2"}};
  EXPECT_TRUE(called_back<bool>([&](auto done) { hash_.set("a", "0", {}, done); }));
  EXPECT_FALSE(called_back<bool>([&](auto done) { hash_.insert("a", "9", {}, done); }));
  EXPECT_EQ(called_back<uint64_t>([&](auto done) { hash_.set_all(fields, {}, done); }), 1U);
  EXPECT_EQ(called_back<int64_t>([&](auto done) { hash_.add("a", 2, {}, done); }), 3);
  EXPECT_EQ(called_back<Value>([&](auto done) { hash_.get("a", {}, done); }), "3");
  EXPECT_EQ(called_back<Value>([&](auto done) { hash_.take("a", {}, done); }), "3");
  EXPECT_TRUE(called_back<bool>([&](auto done) { hash_.erase("b", {}, done); }));
  EXPECT_FALSE(called_back<bool>([&](auto done) { hash_.contains("b", {}, done); }));
  EXPECT_EQ(called_back<uint64_t>([&](auto done) { hash_.size({}, done); }), 1U);
}

TEST_P(HashTest, TheKeyKeepsItsTtlAndGoesWithItsLastField) {
  ASSERT_TRUE(hash_.set("city", "Oslo", {.time_to_live = 1h}).ok());
  ASSERT_TRUE(*hash_.erase("city"));
  EXPECT_LE(*table_.time_to_live("bob"), 1h);
  EXPECT_EQ(*hash_.get("name"), name_);
  ASSERT_TRUE(*hash_.erase("name"));
  EXPECT_FALSE(*table_.contains("bob"));
  ASSERT_TRUE(*hash_.set("name", name_));
  EXPECT_EQ(*table_.time_to_live("bob"), kForever);
}

TEST_P(HashTest, AnOwnedHashGoesWithItsOwner) {
  {
    const Owner owner = *node_.owner([] {});
    ASSERT_TRUE(hash_.set("city", "Oslo", {.owner = &owner}).ok());
    EXPECT_EQ(*hash_.size(), 2U);
  }
  EXPECT_TRUE(eventually([this] { return !*table_.contains("bob"); }));
}

TEST_P(HashTest, CallsForStringsNeverSeeItsBytesNorTakeItForAbsent) {
  expect_refused(table_.get("bob").status(), "holds a hash");
  expect_refused(table_.fetch("bob").status(), "holds a hash");
  expect_refused(table_.take("bob").status(), "holds a collection");
  expect_refused(table_.add("bob", 1).status(), "holds a collection");
  const auto same = [](std::string_view value) { return std::string(value); };
  expect_refused(table_.update("bob", "absent", same).status(), "holds a hash");
  const auto put_if_absent = [](Attempt& attempt) {
    attempt.put("users", "before", "x");
    if (!attempt.get("users", "bob")) attempt.put("users", "bob", "was absent");
  };
  expect_refused(node_.transact(put_if_absent).status(), "holds a hash");
  EXPECT_FALSE(*table_.contains("before"));
  EXPECT_FALSE(*table_.insert("bob", "x"));
  EXPECT_EQ(node_.commit(Batch().append("users", "bob", "x"))->outcome, Outcome::kWrongKind);
  EXPECT_FALSE(node_.moment().get("users", "bob"));
  EXPECT_EQ(table_.snapshot().size(), 0U);
  EXPECT_EQ(*hash_.get("name"), name_);

  ASSERT_TRUE(table_.put("bob", "text").ok());
  EXPECT_EQ(*table_.get("bob"), "text");
  expect_refused(hash_.get("name").status(), "holds a string, not a hash");
  expect_refused(hash_.set("name", "x").status(), "another kind");
}

TEST_P(HashTest, AMomentKeepsItsVersion) {
  ASSERT_TRUE(table_.put("text", "x").ok());
  const Moment moment = node_.moment();
  ASSERT_TRUE(hash_.set("name", "changed").ok());
  EXPECT_EQ(moment.find("users", "bob").find("name")->value, name_);
  std::vector<Kind> kinds;
  moment.scan_all("users", 0, 100,
                  [&kinds](std::string_view, const View& view) { kinds.push_back(view.kind()); });
  EXPECT_THAT(kinds, UnorderedElementsAre(Kind::kHash, Kind::kString));
}

TEST_P(HashTest, BatchesAndAttemptsEditItAtomically) {
  Batch failing;
  failing.hash("users", "bob").set("city", "Oslo").hash("users", "bob").add("city", 1);
  EXPECT_EQ(node_.commit(failing)->outcome, Outcome::kNotANumber);
  EXPECT_FALSE(*hash_.contains("city"));

  int runs = 0;
  const auto count_fields = [&](Attempt& attempt) {
    const std::string size = std::to_string(attempt.find("users", "bob").size());
    if (++runs == 1) (void)hash_.set("conflict", "yes");
    ASSERT_TRUE(attempt.apply(Batch().hash("users", "bob").set("size", size)).ok());
    EXPECT_EQ(attempt.find("users", "bob").find("size")->value, size);
  };
  ASSERT_TRUE(node_.transact(count_fields).ok());
  EXPECT_EQ(*hash_.get("size"), "2");
}

TEST_P(HashTest, AWatchHearsOneEditForEachTransaction) {
  std::mutex mutex;
  std::vector<std::string> heard;
  const auto listener = [&](const Result<Change>& change) {
    const std::lock_guard lock(mutex);
    heard.push_back(std::string(cause_name(change->cause)) + (change->value ? " with value" : ""));
  };
  const Place after{.revision = node_.moment().revision()};
  const Watch watch = *table_.watch("bob", listener, {.after = after});
  Batch two;
  two.hash("users", "bob").set("a", "1").hash("users", "bob").erase("name");
  ASSERT_TRUE(node_.commit(two).ok());
  ASSERT_FALSE(*hash_.erase("absent"));
  ASSERT_TRUE(*hash_.erase("a"));
  EXPECT_TRUE(eventually([&] {
    const std::lock_guard lock(mutex);
    return !heard.empty() && heard.back() == "erased";
  }));
  EXPECT_THAT(heard, ElementsAre("edited", "erased"));
}

INSTANTIATE_TEST_SUITE_P(InlineAndTree, HashTest, ::testing::Bool());

}  // namespace hashes_test
}  // namespace
}  // namespace ram
