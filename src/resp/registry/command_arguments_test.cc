#include "resp/registry/command_arguments.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {

std::string shown(const std::vector<Argument>& arguments, std::string_view between);

// Formats an argument from COMMAND DOCS as the help of redis-cli does.
std::string shown(const Argument& argument) {  // NOLINT(misc-no-recursion)
  std::string repeated;
  if (argument.type == "oneof") {
    repeated = shown(argument.parts, "|");
  } else if (argument.type == "block") {
    repeated = shown(argument.parts, " ");
  } else if (argument.type != "pure-token") {
    repeated = argument.name;
  }
  std::string text(argument.token);
  if (!text.empty() && !repeated.empty()) text += " ";
  text += repeated;
  if (argument.multiple) {
    const std::string token = argument.multiple_token ? std::string(argument.token) + " " : "";
    text += " [" + token + repeated + " ...]";
  }
  return argument.optional ? "[" + text + "]" : text;
}

// NOLINTNEXTLINE(misc-no-recursion)
std::string shown(const std::vector<Argument>& arguments, std::string_view between) {
  std::string text;
  for (const Argument& argument : arguments) {
    if (!text.empty()) text += between;
    text += shown(argument);
  }
  return text;
}

std::string without_blanks_at_bars(std::string_view syntax) {
  std::string text(syntax);
  for (size_t at = text.find(" | "); at != std::string::npos; at = text.find(" | ")) {
    text.replace(at, 3, "|");
  }
  return text;
}

TEST(CommandArguments, MakeTheSyntaxThatTheyWereReadFrom) {
  for (const Command& row : command_table()) {
    if (row.is_container()) continue;
    EXPECT_EQ(shown(arguments_of(row), " "), without_blanks_at_bars(row.syntax)) << row.name;
  }
}

TEST(CommandArguments, AreWhatRedisCallsThem) {
  const std::vector<Argument> scan = arguments_of(*find_command("scan"));
  ASSERT_EQ(scan.size(), 4U);
  EXPECT_EQ(scan[0].type, "integer");
  EXPECT_EQ(scan[1].token, "MATCH");
  EXPECT_EQ(scan[1].type, "pattern");
  EXPECT_TRUE(scan[1].optional);

  const std::vector<Argument> mset = arguments_of(*find_command("mset"));
  ASSERT_EQ(mset.size(), 1U);
  EXPECT_EQ(mset[0].type, "block");
  EXPECT_EQ(mset[0].name, "key_value");
  EXPECT_TRUE(mset[0].multiple);
  ASSERT_EQ(mset[0].parts.size(), 2U);
  EXPECT_EQ(mset[0].parts[0].type, "key");

  const std::vector<Argument> set = arguments_of(*find_command("set"));
  ASSERT_EQ(set.size(), 5U);
  EXPECT_EQ(set[2].type, "oneof");
  EXPECT_EQ(set[3].type, "pure-token");
  ASSERT_EQ(set[4].parts.size(), 5U);
  EXPECT_EQ(set[4].parts[0].token, "EX");
  EXPECT_EQ(set[4].parts[0].type, "integer");
  EXPECT_EQ(set[4].parts[2].type, "unix-time");
}

}  // namespace
}  // namespace ram::resp
