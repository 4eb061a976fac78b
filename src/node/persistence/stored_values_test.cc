#include "node/persistence/stored_values.h"

#include <gtest/gtest.h>

#include <string>

#include "consensus/configuration_codec.h"

namespace ram::node {
namespace {

using namespace std::string_literals;

template <class Value, class Decode>
void expect_stored_as(const Value& value, const std::string& golden, Decode decode) {
  EXPECT_EQ(encode_stored(value), golden);
  ASSERT_TRUE(decode(golden));
  EXPECT_EQ(encode_stored(decode(golden).value_or(Value())), golden);
  EXPECT_FALSE(decode(golden + 'x'));
  for (size_t size = 0; size < golden.size(); ++size) EXPECT_FALSE(decode(golden.substr(0, size)));
}

TEST(StoredValues, GoldenBytes) {
  const std::string cluster = "\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0"s;
  expect_stored_as(Former{{1, 2}, {"h:1"}}, cluster + "\1\3h:1", decode_heir);

  const std::string description = "a\37h:1\37\37v";
  const consensus::Configuration members{{{NodeId(7), description, consensus::Role::kVoter}}};
  const std::string id = "\7\0\0\0\0\0\0\0"s;
  expect_stored_as(FoundingNote{Phase::kMember, {{1, 2}, "p", members}, {NodeId(7)}},
                   "\3" + cluster + "\1p\1" + id + "\1\10" + description + "\1" + id,
                   decode_bootstrap_step);

  const std::string configuration(consensus::encode(members).view());
  expect_stored_as(SnapshotHead{{LogIndex(5), Term(2), members, LogIndex(4)}, Term(3)},
                   "\5\2\4"s + static_cast<char>(configuration.size()) + configuration + "\3",
                   decode_snapshot_head);
}

}  // namespace
}  // namespace ram::node
