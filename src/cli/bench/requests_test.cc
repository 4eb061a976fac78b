#include "cli/bench/requests.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "cli/client/reply_reader.h"

namespace ram::cli {
namespace {

using SentCommand = std::vector<std::string>;

// A request has the syntax of a reply that is an array of strings.
std::vector<SentCommand> sent_for(const Requests& requests, Act act, uint64_t record,
                                  Random& random) {
  std::string out;
  const size_t count = requests.write(act, record, random, out);
  std::vector<SentCommand> commands;
  ReplyReader reader(ReplyReader::Mode::kBuildValues);
  for (std::string_view left = out;
       !left.empty() && reader.next(left) == ReplyReader::Next::kReply;) {
    SentCommand& command = commands.emplace_back();
    const RespValue array = reader.take_value();
    for (const RespValue& word : array.items) command.push_back(word.text);
  }
  EXPECT_EQ(commands.size(), count);
  return commands;
}

TEST(YcsbRequests, AnInsertWritesTenFieldsAndAnUpdateOne) {
  Random random(1);
  const Requests requests(*find_workload("ycsb-a"), 1000, {}, KeyOrder::kNone);
  const SentCommand insert = sent_for(requests, Act::kInsert, 7, random).at(0);
  ASSERT_EQ(insert.size(), 22U);
  std::set<std::string> fields;
  for (int i = 0; i < 200; ++i) {
    const SentCommand update = sent_for(requests, Act::kUpdate, 7, random).at(0);
    ASSERT_EQ(update, (SentCommand{"HSET", insert[1], update.at(2), std::string(100, 'v')}));
    ASSERT_NE(std::ranges::find(insert, update[2]), insert.end());
    fields.insert(update[2]);
  }
  EXPECT_EQ(fields.size(), 10U);
  EXPECT_EQ(sent_for(requests, Act::kRead, 7, random).at(0), (SentCommand{"HGETALL", insert[1]}));
}

TEST(YcsbRequests, KeysAreDistinctAndNotInTheOrderOfInsertion) {
  Random random(1);
  const Requests requests(*find_workload("ycsb-e"), 1000, {}, KeyOrder::kSortedSet);
  std::vector<std::string> keys;
  for (uint64_t record = 0; record < 1000; ++record) {
    const std::vector<SentCommand> insert = sent_for(requests, Act::kInsert, record, random);
    keys.push_back(insert.at(0).at(1));
    ASSERT_EQ(insert.at(1), (SentCommand{"ZADD", "bench:index", "0", keys.back()}));
  }
  EXPECT_FALSE(std::ranges::is_sorted(keys));
  EXPECT_EQ(std::set(keys.begin(), keys.end()).size(), keys.size());
}

TEST(YcsbRequests, AScanAsksForOneToAHundredKeys) {
  Random random(1);
  const Requests requests(*find_workload("ycsb-e"), 1000, {}, KeyOrder::kOrderedTable);
  std::set<int> lengths;
  for (int i = 0; i < 2000; ++i) {
    const SentCommand scan = sent_for(requests, Act::kScan, 0, random).at(0);
    ASSERT_EQ(scan, (SentCommand{"RAM.RANGE", "[bench:0000000000:user", "+", "LIMIT", scan.at(4),
                                 "KEYSONLY"}));
    lengths.insert(std::stoi(scan[4]));
  }
  EXPECT_EQ(lengths.size(), 100U);
  EXPECT_EQ(*lengths.begin(), 1);
  EXPECT_EQ(*lengths.rbegin(), 100);
}

}  // namespace
}  // namespace ram::cli
