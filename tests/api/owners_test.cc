// Ephemeral keys, owned by a part of a program that embeds a node.

#include <gtest/gtest.h>

#include <atomic>
#include <optional>
#include <string>

#include "tests/api/test_cluster.h"

namespace ram {
namespace {

using namespace ram::testing;

class OwnersApi : public ::testing::Test {
 protected:
  bool is_gone_everywhere(std::string_view key) {
    return eventually([&] {
      for (size_t i = 0; i < 3; ++i) {
        if (!cluster_.runs(i)) continue;
        const auto there = cluster_[i].table("t").contains(key);
        if (!there.ok() || *there) return false;
      }
      return true;
    });
  }

  TestCluster cluster_{3};
};

TEST_F(OwnersApi, KeysGoWithTheirOwner) {
  std::optional<Owner> one = *cluster_[0].owner();
  const Owner other = *cluster_[0].owner();
  Table table = cluster_[0].table("t");
  ASSERT_TRUE(table.put("put", "1", {.owner = &*one}).ok());
  ASSERT_TRUE(*table.insert("inserted", "1", {.owner = &*one}));
  const auto lock = table.compare_and_set("lock", 0, "1", {.owner = &*one});
  ASSERT_TRUE(lock.ok() && *lock);
  ASSERT_TRUE(
      table.update("updated", "", [](std::string_view) { return "1"; }, {.owner = &*one}).ok());
  ASSERT_TRUE(table.put("others", "1", {.owner = &other}).ok());
  ASSERT_TRUE(table.put("taken over", "1", {.owner = &*one}).ok());
  ASSERT_TRUE(cluster_[1].table("t").put("taken over", "2").ok());
  one.reset();
  for (const char* key : {"put", "inserted", "lock", "updated"}) {
    EXPECT_TRUE(is_gone_everywhere(key)) << key;
  }
  EXPECT_EQ(**table.get("others"), "1");
  EXPECT_EQ(**table.get("taken over"), "2");
  EXPECT_TRUE(other.holds());
}

TEST_F(OwnersApi, OnesWhoseNodeEndsAreToldAndTheOthersEndTheirKeys) {
  std::atomic<bool> lost = false;
  const Owner owner = *cluster_[0].owner([&lost] { lost = true; });
  ASSERT_TRUE(cluster_[0].table("t").put("k", "v", {.owner = &owner}).ok());
  cluster_.destroy(0);
  EXPECT_TRUE(lost);
  EXPECT_FALSE(owner.holds());
  EXPECT_TRUE(is_gone_everywhere("k"));
}

TEST_F(OwnersApi, AnOwnerLosesOnlyByTheWritesOfOthers) {
  std::atomic<bool> lost = false;
  Node& node = cluster_[0];
  Table table = node.table("t");
  Owner owner = *node.owner([&lost] { lost = true; });
  for (const char* key : {"a", "b", "c", "d", "e"}) {
    ASSERT_TRUE(table.put(key, "v", {.owner = &owner}).ok());
  }
  ASSERT_TRUE(*table.erase("a"));
  owner.require_written_by();
  ASSERT_TRUE(node.commit(Batch().erase("t", "b").written_by(owner)).ok());
  const auto second_portion = [&](Attempt& attempt) {
    attempt.put("t", "unrelated", "v");
    attempt.begin_portion();
    attempt.written_by(owner);
    attempt.erase("t", "c");
  };
  ASSERT_TRUE(node.transact(second_portion).ok());
  EXPECT_TRUE(owner.holds());

  ASSERT_TRUE(*cluster_[1].table("t").erase("d"));
  ASSERT_TRUE(node.fence().ok());
  EXPECT_FALSE(owner.holds());
  EXPECT_TRUE(lost);
  EXPECT_TRUE(is_gone_everywhere("e"));
}

TEST_F(OwnersApi, WhatSetsNoSingleKeyTakesNone) {
  const Owner owner = *cluster_[0].owner();
  EXPECT_EQ(cluster_[0].table("t").clear({.owner = &owner}).code(), Code::kInvalid);
  EXPECT_EQ(cluster_[0].commit(Batch().own("t", std::string(65'535, 'k'), owner)).status().code(),
            Code::kInvalid);
}

}  // namespace
}  // namespace ram
