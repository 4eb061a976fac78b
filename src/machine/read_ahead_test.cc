#include "machine/read_ahead.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/level.h"
#include "base/random.h"
#include "machine/record.h"
#include "machine/tables.h"
#include "store/store.h"
#include "value/transaction_codec.h"

namespace ram::machine {
namespace {
namespace read_ahead_test {

// The keys of a transaction's parts, which are all different.
struct Keys {
  std::vector<std::string> conditions;
  std::vector<std::vector<std::string>> portions;
};

// Often empty, and often longer than what is read ahead.
Keys random_keys(Random& random) {
  const auto some = [&](uint64_t least) {
    std::vector<std::string> keys(least + (random.one_in(4) ? random.below(40) : random.below(2)));
    for (std::string& key : keys) key = std::to_string(random.next());
    return keys;
  };
  Keys keys{.conditions = some(0)};
  for (uint64_t left = random.below(4); left > 0; --left) keys.portions.push_back(some(1));
  return keys;
}

std::string transaction_of(const Keys& keys, Random& random) {
  const auto table = [&] { return random.one_in(3) ? "absent" : "present"; };
  std::string conditions;
  for (const std::string& key : keys.conditions) {
    value::encode(conditions, value::Condition{.table = table(), .key = key});
  }
  std::string operations;
  size_t count = 0;
  for (const std::vector<std::string>& portion : keys.portions) {
    // The first portion need not be marked.
    value::Step step = count == 0 && random.one_in(2) ? value::Step::kSame : value::Step::kPortion;
    for (const std::string& key : portion) {
      value::encode(operations, value::Operation{.step = step, .table = table(), .key = key});
      step = random.one_in(3) ? value::Step::kAlone : value::Step::kSame;
      ++count;
    }
  }
  return value::encode_transaction(keys.conditions.size(), conditions, count, operations,
                                   kLevelOne);
}

class ReadAheadParts : public ::testing::Test {
 protected:
  ReadAheadParts() { tables_.make("present"); }

  // These may stop early, and return false then.
  bool take_conditions(const std::vector<std::string>& keys) {
    for (const std::string& key : keys) {
      if (random_.one_in(20)) return false;
      const value::Condition* const condition = parts_.next_condition();
      EXPECT_TRUE(condition != nullptr && condition->key == key);
      EXPECT_EQ(parts_.key_hash(), store_.key(key).hash);
    }
    return true;
  }
  bool take_operations(const std::vector<std::string>& keys) {
    for (const std::string& key : keys) {
      if (random_.one_in(20)) return false;
      EXPECT_TRUE(parts_.next(operation_));
      EXPECT_EQ(operation_.key, key);
      EXPECT_EQ(parts_.key_hash(), store_.key(key).hash);
    }
    return true;
  }

  Random random_{1};
  store::Store store_{7};
  Tables tables_{store_};
  ReadAhead parts_{tables_};
  value::Operation operation_;
};

TEST_F(ReadAheadParts, EachTransactionHasItsOwnHoweverManyWereTakenBefore) {
  for (int round = 0; round < 200; ++round) {
    std::vector<Keys> all(random_.between(1, 40));
    RecordWriter writer(NodeId(1), Sequence(1), Sequence(), kLevelOne);
    for (Keys& keys : all) {
      keys = random_keys(random_);
      writer.add(transaction_of(keys, random_));
    }
    const SharedBytes record = writer.finish();
    parts_.start(RecordReader(record.view()));
    for (const Keys& keys : all) {
      parts_.next_transaction();
      std::vector<std::string> operations;
      for (const auto& portion : keys.portions) {
        operations.insert(operations.end(), portion.begin(), portion.end());
      }
      ASSERT_EQ(parts_.operations(), operations.size());
      if (!take_conditions(keys.conditions)) continue;
      ASSERT_EQ(parts_.next_condition(), nullptr);
      if (!take_operations(operations)) continue;
      ASSERT_FALSE(parts_.next(operation_));
    }
  }
}

TEST_F(ReadAheadParts, EachPortionHasItsOwnHoweverManyWereTakenBefore) {
  for (int round = 0; round < 1'000; ++round) {
    const Keys keys = random_keys(random_);
    const std::string transaction = transaction_of(keys, random_);
    parts_.start_portions(transaction);
    for (const std::vector<std::string>& portion : keys.portions) {
      ASSERT_TRUE(parts_.next_portion());
      ASSERT_EQ(parts_.next_condition(), nullptr);
      if (!take_operations(portion)) continue;
      ASSERT_FALSE(parts_.next(operation_));
    }
    ASSERT_FALSE(parts_.next_portion());
  }
}

}  // namespace read_ahead_test
}  // namespace
}  // namespace ram::machine
