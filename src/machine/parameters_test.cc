#include "machine/parameters.h"

#include <gtest/gtest.h>

#include <string>

#include "base/limits.h"

namespace ram::machine {
namespace {

ClusterId cluster(uint64_t number) {
  return {number, 1};
}

TEST(Parameters, AClusterKnowsItsLastAncestors) {
  Parameters parameters;
  parameters.cluster = cluster(1);
  EXPECT_FALSE(parameters.goes_on_from(cluster(1)));
  for (uint64_t number = 2; number <= kAncestorsMax + 2; ++number) {
    parameters.found_anew(cluster(number));
    EXPECT_EQ(parameters.cluster, cluster(number));
    EXPECT_EQ(parameters.ancestors.front(), cluster(number - 1));
  }
  EXPECT_EQ(parameters.ancestors.size(), kAncestorsMax);
  EXPECT_FALSE(parameters.goes_on_from(cluster(1)));
  EXPECT_TRUE(parameters.goes_on_from(cluster(2)));
  EXPECT_TRUE(parameters.goes_on_from(cluster(kAncestorsMax + 1)));
  EXPECT_FALSE(parameters.goes_on_from(parameters.cluster));
}

TEST(Parameters, ComeBackAsTheyWere) {
  Parameters parameters;
  parameters.cluster = cluster(1);
  for (uint64_t number = 2; number <= kAncestorsMax + 2; ++number) {
    std::string bytes;
    Writer writer(bytes);
    encode(writer, parameters);
    EXPECT_LE(bytes.size(), kParametersBytesMax);
    Reader reader(bytes);
    EXPECT_EQ(decode_parameters(reader), parameters);
    EXPECT_TRUE(reader.finished());
    parameters.found_anew(cluster(number));
  }
}

TEST(Parameters, GoldenBytesOfEveryVersion) {
  using namespace std::string_literals;
  Parameters parameters{.cluster = cluster(2), .ancestors = {cluster(1)}};
  const auto expect_bytes = [&](const std::string& golden) {
    std::string bytes;
    Writer writer(bytes);
    encode(writer, parameters);
    EXPECT_EQ(bytes, golden);
    Reader reader(golden);
    EXPECT_EQ(decode_parameters(reader), parameters);
    EXPECT_TRUE(reader.finished());
  };
  const std::string common =
      "\2\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0"    // cluster
      "\1\1\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0"  // ancestors
      "\0\x65\xcd\x1d\0\0\0\0"              // failover_after
      "\5\0\0\0\1\xc8\0\0\0"s;              // voters_max, leases, clock_drift
  const std::string level_three = "\3\0\xf2\x05\x2a\1\0\0\0\7\0\0\0\0\0\0\0"s;
  parameters.level = kLevelThree;
  parameters.order = 7;
  expect_bytes("\4" + common + level_three);
  parameters.keeps_long_pace = true;
  expect_bytes("\5" + common + level_three);
}

TEST(Parameters, OfLevelsBelowThreeAreRefused) {
  for (const Level level : {kLevelZero, kLevelOne, kLevelTwo, kLevelThree}) {
    std::string bytes;
    Writer writer(bytes);
    encode(writer, {.cluster = cluster(1), .level = level});
    EXPECT_EQ(has_unsupported_level(Reader(bytes)), level != kLevelThree);
    Reader reader(bytes);
    (void)decode_parameters(reader);
    EXPECT_EQ(reader.ok(), level == kLevelThree);
  }
}

// Ram 0.1 writes it. It ends before the level.
TEST(Parameters, VersionThreeIsRefused) {
  std::string bytes;
  Writer writer(bytes);
  encode(writer, {.cluster = cluster(1)});
  bytes[0] = 3;
  for (const size_t size : {bytes.size() - 17, bytes.size()}) {
    Reader reader(std::string_view(bytes).substr(0, size));
    (void)decode_parameters(reader);
    EXPECT_FALSE(reader.ok()) << size;
  }
}

TEST(Parameters, ASilentNodeKeepsItsKeysLongerThanAFailoverTakes) {
  Parameters parameters;
  parameters.cluster = cluster(1);
  parameters.failover_after = std::chrono::seconds(4);
  const auto as_read = [&] {
    std::string bytes;
    Writer writer(bytes);
    encode(writer, parameters);
    Reader reader(bytes);
    const Parameters read = decode_parameters(reader);
    return reader.finished() ? read.owner_timeout : Duration();
  };
  EXPECT_EQ(as_read(), Duration());
  parameters.owner_timeout = std::chrono::seconds(8);
  EXPECT_EQ(as_read(), std::chrono::seconds(8));
}

TEST(Parameters, MoreAncestorsThanAClusterMayKnowAreRefused) {
  Parameters parameters;
  parameters.cluster = cluster(1);
  parameters.ancestors.assign(kAncestorsMax + 1, cluster(2));
  std::string bytes;
  Writer writer(bytes);
  encode(writer, parameters);
  Reader reader(bytes);
  (void)decode_parameters(reader);
  EXPECT_FALSE(reader.ok());
}

}  // namespace
}  // namespace ram::machine
