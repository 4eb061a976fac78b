#include "options/option_text.h"

#include <gtest/gtest.h>

#include "base/random.h"

namespace ram {
namespace {

// Returns the error, or the parsed value as text.
std::string read(std::string_view name, const std::string& typed) {
  ServeOptions options;
  const std::string wrong = read_option(*find_option(name), typed, options);
  return wrong.empty() ? option_text(*find_option(name), options) : wrong;
}

TEST(OptionText, ReadsWhatPeopleWrite) {
  EXPECT_EQ(read("max-memory", "512 MiB"), "512MiB");
  EXPECT_EQ(read("failover-after", "1.5s"), "1500ms");
  EXPECT_EQ(read("leave-timeout", "0"), "0s");
  EXPECT_EQ(read("clock-drift", "10%"), "0.1");
  EXPECT_EQ(read("join", "a:1, b:2 c:3"), "a:1,b:2,c:3");
  EXPECT_EQ(read("max-voters", "007"), "7");
  EXPECT_EQ(read("hold-level", "0"), "0");
  EXPECT_EQ(read("log-level", "WARNING"), "warning");
  EXPECT_EQ(read("log-level", "warn"), "warning");
  EXPECT_EQ(read("log-level", "notice"), "info");
  EXPECT_EQ(read("when-full", "volatile-ttl"), "expire-first");
  EXPECT_EQ(read("when-full", "allkeys-lrm"), "evict-oldest");
  EXPECT_EQ(read("leases", "Off"), "off");
  EXPECT_EQ(read("leases", "false"), "off");
  EXPECT_EQ(read("leases", "true"), "on");
  for (const char* off : {"off", "false", "No", "0"}) EXPECT_EQ(read("insecure", off), "false");
  for (const char* on : {"on", "true", "YES", "1"}) EXPECT_EQ(read("insecure", on), "true");
}

TEST(OptionText, SaysWhatToWriteInstead) {
  const std::pair<const char*, const char*> wrong[] = {
      {"max-memory", "4gig"},  {"failover-after", "5"}, {"clock-drift", "0,2"},
      {"max-voters", "three"}, {"expect", "0"},         {"expect", "99999999999999999999"},
      {"hold-level", "5e9"},   {"reads", "stale"},      {"leases", "maybe"},
      {"insecure", "perhaps"}};
  for (const auto& [name, typed] : wrong) {
    EXPECT_TRUE(read(name, typed).starts_with("'" + std::string(typed) + "' is ")) << name;
    EXPECT_NE(read(name, typed).find("; write "), std::string::npos) << name;
  }
  for (const OptionRow& row : option_table()) {
    EXPECT_NE(read(row.name, "").find("; write "), std::string::npos) << row.name;
  }
}

TEST(OptionText, WhatIsWrongChangesNothing) {
  for (const OptionRow& row : option_table()) {
    ServeOptions options;
    EXPECT_NE(read_option(row, " ", options), "") << row.name;
    EXPECT_EQ(option_text(row, options), option_text(row, ServeOptions())) << row.name;
  }
}

// For any text, an accepted value prints as text that parses to the same value.
TEST(OptionText, ReadsWhatItWrote) {
  constexpr std::string_view kPieces[] = {"0",     "1",   "9",    "5",   ".",  "-",  "+",   "e",
                                          " ",     ",",   "%",    "ns",  "us", "ms", "s",   "m",
                                          "h",     "d",   "KiB",  "GiB", "kB", "on", "off", "true",
                                          "local", "a:1", "\xff", "\n",  "nan"};
  Random random(1);
  size_t taken = 0;
  for (int i = 0; i < 20'000; ++i) {
    std::string typed;
    for (auto left = random.below(8); left > 0; --left)
      typed += kPieces[random.below(std::size(kPieces))];
    for (const OptionRow& row : option_table()) {
      ServeOptions options;
      if (!read_option(row, typed, options).empty()) continue;
      ++taken;
      const std::string text = option_text(row, options);
      ServeOptions again;
      ASSERT_EQ(read_option(row, text, again), "") << row.name << ": " << typed;
      ASSERT_EQ(option_text(row, again), text) << row.name << ": " << typed;
    }
  }
  EXPECT_GT(taken, 20'000);
}

}  // namespace
}  // namespace ram
