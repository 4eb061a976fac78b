#include "options/option_table.h"

#include <gtest/gtest.h>

#include <fstream>
#include <set>
#include <sstream>

namespace ram {
namespace {

TEST(OptionTable, DefaultsAreInRange) {
  EXPECT_EQ(check_ranges(ServeOptions()).message(), "");
}

TEST(OptionTable, EachOptionHasOneRowWhichSaysWhatItIs) {
  std::set<std::string_view> names;
  for (const OptionRow& row : option_table()) {
    EXPECT_TRUE(names.insert(row.name).second) << row.name;
    EXPECT_FALSE(row.help.empty()) << row.name;
    EXPECT_TRUE(row.in_range == nullptr || !row.range.empty()) << row.name;
  }
}

TEST(OptionTable, AChoiceReadsWhatItWrote) {
  for (const OptionRow& row : option_table()) {
    const auto* choice = std::get_if<ChoiceField>(&row.field);
    if (choice == nullptr) continue;
    for (size_t which = 0; which < choice->words.size(); ++which) {
      ServeOptions options;
      choice->set(options, which);
      EXPECT_EQ(choice->get(options), which) << row.name;
    }
  }
}

TEST(OptionTable, TheDocumentHasTheRanges) {
  std::ifstream file(RAM_SOURCE_DIR "/docs/reference/options.md");
  std::stringstream text;
  text << file.rdbuf() << "\n";  // the table may end the page
  const std::string table = "| option | range |\n|---|---|\n" + ranges_as_markdown() + "\n";
  EXPECT_NE(text.str().find(table), std::string::npos)
      << "put this into docs/reference/options.md, \"Ranges\":\n"
      << table;
}

TEST(OptionTable, OnlyANonVotingNodeThatSetsNoMemoryLimitHasNone) {
  constexpr size_t kDefault = size_t{4} << 30;
  EXPECT_EQ(initial_memory_limit({}), kDefault);
  EXPECT_EQ(initial_memory_limit({.non_voting = true}), SIZE_MAX);
  EXPECT_EQ(initial_memory_limit({.memory_bytes_max = 1 << 20, .non_voting = true}), 1U << 20);
  EXPECT_EQ(initial_memory_limit({.non_voting = true, .memory_bytes_max_is_set = true}), kDefault);
}

}  // namespace
}  // namespace ram
