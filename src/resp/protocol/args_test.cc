#include "resp/protocol/args.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ram::resp {
namespace {

class ArgsCursor : public testing::Test {
 protected:
  Args of(std::vector<std::string_view> words) {
    words_ = std::move(words);
    return {words_, reply_};
  }

  std::vector<std::string_view> words_;
  std::string out_;
  Reply reply_{out_, Version::k2};
};

TEST_F(ArgsCursor, TakesArgumentsInOrder) {
  Args args = of({"cmd", "key", "-7", "nx", "Count", "3", "bit", "a", "b"});
  EXPECT_EQ(args.next(), "key");
  EXPECT_EQ(args.integer(), -7);
  EXPECT_FALSE(args.flag("XX"));
  EXPECT_TRUE(args.flag("NX"));
  EXPECT_TRUE(args.option("COUNT"));
  EXPECT_EQ(args.integer_in(1, 3, "ERR range"), 3);
  EXPECT_EQ(args.choice<int>({{"BYTE", 8}, {"BIT", 1}}), 1);
  EXPECT_EQ(args.rest().size(), 2U);
  EXPECT_TRUE(args.finish());
  EXPECT_EQ(out_, "");
}

TEST_F(ArgsCursor, OnlyTheFirstErrorIsWritten) {
  Args args = of({"cmd", "9", "x", "NX"});
  EXPECT_EQ(args.integer_in(1, 3, "ERR range"), 1);
  EXPECT_FALSE(args.more());
  EXPECT_EQ(args.integer(), 0);
  EXPECT_FALSE(args.flag("NX"));
  EXPECT_FALSE(args.finish());
  EXPECT_EQ(out_, "-ERR range\r\n");
}

TEST_F(ArgsCursor, AnOptionWithoutItsValueIsLeftOver) {
  Args args = of({"cmd", "COUNT"});
  EXPECT_FALSE(args.option("COUNT"));
  EXPECT_TRUE(args.ok());
  EXPECT_FALSE(args.finish());
  EXPECT_EQ(out_, "-ERR syntax error\r\n");
}

TEST_F(ArgsCursor, AMissingArgumentIsASyntaxError) {
  Args args = of({"cmd"});
  EXPECT_EQ(args.integer(), 0);
  EXPECT_EQ(out_, "-ERR syntax error\r\n");
}

}  // namespace
}  // namespace ram::resp
