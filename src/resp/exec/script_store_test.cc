#include "resp/exec/script_store.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/table_name.h"
#include "resp/exec/function_store.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/fake_node.h"
#include "script/program.h"
#include "value/tables/memory_tables.h"

namespace ram::resp {
namespace {
namespace script_store_test {

std::string sha_of(size_t number) {
  return script::sha1_of(std::to_string(number));
}

class ScriptStore : public testing::Test {
 protected:
  bool change(const std::function<bool(Attempt&)>& edit) {
    Attempt attempt = node_->attempt();
    const bool is_done = edit(attempt);
    commit(attempt.batch());
    return is_done;
  }
  static void commit(Batch batch) {
    const Result<BatchResult> done = fake_node().cluster().commit(std::move(batch));
    EXPECT_TRUE(done.ok() && done->outcome == ram::Outcome::kApplied);
  }
  bool load(size_t number, size_t bytes = 1) {
    return change([&](Attempt& attempt) {
      return load_script(attempt, sha_of(number), std::string(bytes, ' '));
    });
  }
  bool cache(size_t number, size_t bytes = 1, size_t memory_limit = 0) {
    return change([&](Attempt& attempt) {
      return cache_script(attempt, sha_of(number), std::string(bytes, ' '), memory_limit);
    });
  }
  bool has(size_t number) { return stored_script(node_->moment(), sha_of(number)).has_value(); }

  std::unique_ptr<Node> node_ = std::move(*Node::start({.name = "n1"}));
};

// Nodes of later versions read these rows (docs/formats/record.md).
TEST_F(ScriptStore, RowsOfScriptsAndFunctionsHaveTheirGoldenBytes) {
  using namespace std::string_literals;
  ASSERT_TRUE(load(0, 300));
  ASSERT_TRUE(cache(1, 2));
  change([](Attempt& attempt) {
    const script::Flags flags = script::flag_named("no-writes") | script::flag_named("no-cluster");
    store_library(attempt, "lib", {"1", {{.name = "Fn", .description = "text", .flags = flags}}});
    return true;
  });
  const Moment moment = node_->moment();
  const auto row = [&moment](std::string_view table, std::string_view key) {
    const auto name = system_table_name(table);
    return std::string(moment.get({name.data(), name.size()}, key).value_or(Found()).value);
  };
  EXPECT_EQ(row("scripts", "usage"), "\1\xac\2\0"s);
  EXPECT_EQ(row("script cache", sha_of(1)), "  ");
  EXPECT_EQ(row("script queue", "0"), sha_of(1));
  EXPECT_EQ(row("script queue", "usage"), "\1\2\0"s);
  EXPECT_EQ(row("libraries", "lib"), "1");
  EXPECT_EQ(row("functions", "fn"), "\3lib\50" + sha_of(1) + "\2Fn\11\1text");
}

TEST_F(ScriptStore, TheOldestCachedScriptsAreEvictedAndLoadedOnesStay) {
  ASSERT_TRUE(load(0));
  for (size_t i = 1; i <= kCachedScriptsMax + 2; ++i) ASSERT_TRUE(cache(i));
  EXPECT_TRUE(has(0));
  EXPECT_FALSE(has(2));
  EXPECT_TRUE(has(3));
}

TEST_F(ScriptStore, TheCacheTakesASixteenthOfTheMemoryLimit) {
  for (size_t i = 0; i < 10; ++i) ASSERT_TRUE(cache(i, 100, size_t{16} * 350));
  EXPECT_FALSE(cache(10, 351, size_t{16} * 350));
  EXPECT_FALSE(has(6));
  EXPECT_TRUE(has(7));
}

TEST_F(ScriptStore, LoadsThatAnOlderNodeMadeAreCounted) {
  ASSERT_TRUE(load(0, kScriptsBytesMax / 2));
  commit(std::move(
      Batch().put(value::kScriptsTable, sha_of(1), std::string(kScriptsBytesMax / 2 - 1, ' '))));
  EXPECT_TRUE(load(2));
  EXPECT_FALSE(load(3));
  EXPECT_TRUE(load(2));
  EXPECT_TRUE(cache(3));
}

TEST_F(ScriptStore, AFlushThatAnOlderNodeMadeEmptiesTheCache) {
  ASSERT_TRUE(cache(0));
  commit(std::move(Batch()
                       .clear(value::kScriptsTable)
                       .put(value::kScriptsTable, value::kScriptsFlushedKey, "")));
  EXPECT_FALSE(has(0));
  ASSERT_TRUE(cache(1));
  EXPECT_FALSE(has(0));
  EXPECT_TRUE(has(1));
}

}  // namespace script_store_test
}  // namespace
}  // namespace ram::resp
