#include "options/units.h"

#include <gtest/gtest.h>

namespace ram {
namespace {

using namespace std::chrono_literals;

TEST(Units, DurationsAsPeopleWriteThem) {
  EXPECT_EQ(parse_duration("500ms"), 500ms);
  EXPECT_EQ(parse_duration("5s"), 5s);
  EXPECT_EQ(parse_duration("1.5s"), 1500ms);
  EXPECT_EQ(parse_duration("2m"), 2min);
  EXPECT_EQ(parse_duration("1h"), 1h);
  EXPECT_EQ(parse_duration("250us"), 250us);
  EXPECT_EQ(parse_duration("0s"), 0s);
  EXPECT_EQ(parse_duration("0"), 0s);
  for (const char* text : {"5 s", "5s ", " 5s", "5S", "5sec", "5 seconds", "5000 ms", "5000MS"}) {
    EXPECT_EQ(parse_duration(text), 5s) << text;
  }
  EXPECT_EQ(parse_duration("2min"), 2min);
  EXPECT_EQ(parse_duration("1d"), 24h);
}

TEST(Units, WhatIsNoDurationIsNothing) {
  for (const char* text : {"", " ", "5", "s", "-5s", "5 s s", "5secs.", "inf", "nans", "1e300s",
                           "99999999999h", "0x5s", "5M", "1,5s", "５s", "5s5"}) {
    EXPECT_EQ(parse_duration(text), std::nullopt) << text;
  }
}

TEST(Units, SizesAsPeopleWriteThem) {
  EXPECT_EQ(parse_size("4GiB"), size_t{4} << 30);
  EXPECT_EQ(parse_size("512MiB"), size_t{512} << 20);
  EXPECT_EQ(parse_size("1.5KiB"), 1536);
  EXPECT_EQ(parse_size("2GB"), 2'000'000'000);
  EXPECT_EQ(parse_size("1048576"), 1'048'576);
  EXPECT_EQ(parse_size("12B"), 12);
  for (const char* text : {"4 GiB", "4gib", "4Gi", "4 gi", "4096MiB", " 4GiB "}) {
    EXPECT_EQ(parse_size(text), size_t{4} << 30) << text;
  }
  EXPECT_EQ(parse_size("4 GB"), 4'000'000'000);
}

TEST(Units, SizesOfRedisConfMeanWhatTheyMeanThere) {
  EXPECT_EQ(parse_size("1kb"), 1024);
  EXPECT_EQ(parse_size("512mb"), size_t{512} << 20);
  EXPECT_EQ(parse_size("1gb"), size_t{1} << 30);
  EXPECT_EQ(parse_size("1Gb"), size_t{1} << 30);
  EXPECT_EQ(parse_size("1k"), 1000);
  EXPECT_EQ(parse_size("512m"), 512'000'000);
  for (const char* text : {"1g", "1G", "1GB", "1000MB", "1000000kB", "1000000KB"}) {
    EXPECT_EQ(parse_size(text), 1'000'000'000) << text;
  }
}

TEST(Units, WhatIsNoSizeIsNothing) {
  for (const char* text : {"", "GiB", "-1GiB", "4GG", "4gbit", "99999999TiB", "nan", "50%"}) {
    EXPECT_EQ(parse_size(text), std::nullopt) << text;
  }
}

TEST(Units, SharesAreNumbersOrOfAHundred) {
  for (const char* text : {"0.2", "20%", "20 %", " .2", "+0.2", "2e-1"}) {
    EXPECT_EQ(parse_share(text), 0.2) << text;
  }
  EXPECT_EQ(parse_share("20"), 20);
  for (const char* text : {"", "%", "0,2", "a fifth", "20%%", "0.2 0.3"}) {
    EXPECT_EQ(parse_share(text), std::nullopt) << text;
  }
}

TEST(Units, ListsKeepWhatIsEmpty) {
  using List = std::vector<std::string>;
  EXPECT_EQ(split_list("a"), List({"a"}));
  EXPECT_EQ(split_list("a:1,b:2"), List({"a:1", "b:2"}));
  EXPECT_EQ(split_list("a,,b,"), List({"a", "", "b", ""}));
  EXPECT_EQ(split_list("a, ,b , "), List({"a", "", "b", ""}));
  EXPECT_EQ(split_list(" a:1, b:2 c:3\nd:4 "), List({"a:1", "b:2", "c:3", "d:4"}));
  EXPECT_EQ(split_list(""), List({""}));
}

TEST(Units, DurationsForPeople) {
  EXPECT_EQ(format_duration(250ms), "250ms");
  EXPECT_EQ(format_duration(1500ms), "1.5s");
  EXPECT_EQ(format_duration(59s), "59s");
  EXPECT_EQ(format_duration(5min + 10s), "5m 10s");
  EXPECT_EQ(format_duration(5min), "5m");
  EXPECT_EQ(format_duration(25h + 30min), "1d 1h");
}

TEST(Units, SizesForPeople) {
  EXPECT_EQ(format_size(12), "12 B");
  EXPECT_EQ(format_size(1536), "1.5 KiB");
  EXPECT_EQ(format_size(size_t{4} << 30), "4.0 GiB");
}

}  // namespace
}  // namespace ram
