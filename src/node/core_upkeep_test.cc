// When a node frees old versions and log entries.

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "consensus/entry_log.h"
#include "node/testing/test_hamlet.h"
#include "node/testing/test_village.h"
#include "store/epoch.h"

namespace ram::node {
namespace {

TEST(CoreUpkeep, WritesThatComeAloneCauseNoBarrierEachAndLeaveNothing) {
  constexpr size_t kWrites = 100;
  Village village(3);
  village.run(2s);
  ASSERT_TRUE(village.all_ok());
  const size_t leader = village.leader();
  const uint64_t before = store::epochs.advance();  // each epoch begins with a barrier
  const Instant began = village.now();
  for (size_t i = 0; i < kWrites; ++i) {
    const auto done = village.write(leader, put("k", std::to_string(i)));
    while (!*done) village.run(1ms);
    ASSERT_TRUE((*done)->ok());
  }
  const auto beats =
      static_cast<uint64_t>((village.now() - began) / village.core(0).node().timeouts().heartbeat);
  ASSERT_LT(beats, kWrites / 2);
  EXPECT_LE(store::epochs.advance() - before, 3 * (beats + 2));
  village.run(1s);
  for (size_t at = 0; at < 3; ++at) EXPECT_EQ(village.old_bytes(at), 0U) << at;
}

// The smallest and largest size of a log during `writes` writes of `bytes` each.
struct Span {
  size_t entries_least = SIZE_MAX;
  size_t entries_most = 0;
  size_t bytes_least = SIZE_MAX;
  size_t bytes_most = 0;
};
Span span_of_log(Hamlet& hamlet, size_t writes, size_t bytes) {
  Span span;
  for (size_t i = 0; i < writes; ++i) {
    EXPECT_TRUE(hamlet.write_and_wait(0, "k", std::string(bytes, 'v')));
    const consensus::EntryLog& log = hamlet.replica(0).log();
    span = {std::min(span.entries_least, log.size()), std::max(span.entries_most, log.size()),
            std::min(span.bytes_least, log.bytes()), std::max(span.bytes_most, log.bytes())};
  }
  return span;
}

TEST(CoreUpkeep, AFullLogForgetsAStepOfItsEntriesAndHalfAtMost) {
  for (const auto& [step, kept] : {std::pair<size_t, size_t>{10, 50}, {40, 30}}) {
    Hamlet hamlet(1, {.log_entries = 60, .log_forgotten_entries = step});
    ASSERT_TRUE(hamlet.until([&] { return hamlet.all_ok(); }));
    span_of_log(hamlet, 60, 1);
    const Span span = span_of_log(hamlet, 100, 1);
    EXPECT_EQ(span.entries_least, kept);
    EXPECT_EQ(span.entries_most, 60U);
  }
}

TEST(CoreUpkeep, ALogKeepsToItsBytesAlsoWhereItsOldestEntriesAreItsLargest) {
  constexpr size_t kLarge = 4'000;
  Hamlet hamlet(
      1, {.log_bytes = 90'000, .log_forgotten_bytes = 10'000, .short_log_entries = kLogEntriesMax});
  ASSERT_TRUE(hamlet.until([&] { return hamlet.all_ok(); }));
  span_of_log(hamlet, 30, kLarge);
  const Span span = span_of_log(hamlet, 2'000, 1);
  EXPECT_GT(span.bytes_least, 80'000 - kLarge - 100);
  EXPECT_LE(span.bytes_most, 90'000U);
}

}  // namespace
}  // namespace ram::node
