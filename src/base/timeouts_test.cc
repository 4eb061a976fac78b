#include "base/timeouts.h"

#include <chrono>
#include <fstream>
#include <sstream>
#include <string>

#include <gtest/gtest.h>

namespace ram {
namespace {

std::string derived_times_as_markdown() {
  const Timeouts timeouts(std::chrono::milliseconds(500));
  std::ostringstream table;
  const auto row = [&](const char* what, Duration time) {
    table << "| " << what << " | " << std::chrono::duration<double>(time) / timeouts.failover_after
          << " | " << time / std::chrono::milliseconds(1) << " |\n";
  };
  table << "| time | times `--failover-after` | default, ms |\n|---|---|---|\n";
  row("heartbeat interval", timeouts.short_pace.heartbeat);
  row("longest read lease", timeouts.short_pace.lease);
  row("silence of the leader before an election", timeouts.short_pace.first_turn);
  row("further wait of each later candidate", timeouts.short_pace.turn_step);
  row("longest wait before a failed election is repeated", timeouts.election_max);
  row("time without a leader before `no-quorum`", timeouts.no_quorum);
  row("how long a member may take for an entry before it loses its lease", timeouts.lag);
  row("how long it must then keep up to get another", timeouts.lag_backoff_min);
  row("the limit of that back-off, which doubles each time", timeouts.lag_backoff_max);
  row("time for a link to connect, and again for its handshake; at least 1 s", timeouts.link_step);
  return table.str() + "\n";
}

TEST(Timeouts, TheManualHasTheDerivedTimes) {
  std::stringstream page;
  page << std::ifstream(RAM_SOURCE_DIR "/docs/reference/options.md").rdbuf();
  const std::string table = derived_times_as_markdown();
  EXPECT_NE(page.str().find(table), std::string::npos)
      << "put this into docs/reference/options.md, \"Derived times\":\n"
      << table;
}

TEST(Timeouts, KeepTheOrderThatTheProtocolsNeed) {
  for (const int milliseconds : {20, 500, 60'000}) {
    const Timeouts timeouts{std::chrono::milliseconds(milliseconds)};
    for (const FailoverPace& pace : {timeouts.short_pace, timeouts.long_pace}) {
      EXPECT_LT(timeouts.lag, pace.lease);
      EXPECT_LT(pace.lease, timeouts.election);
      EXPECT_LT(pace.pre_vote_silence + pace.heartbeat, pace.first_turn);
    }
    EXPECT_LT(timeouts.election_max, timeouts.leaderless_silence);
    EXPECT_LT(timeouts.election_max, timeouts.no_quorum);
    EXPECT_LT(timeouts.reserved_run, timeouts.reservation);
    EXPECT_LT(timeouts.reservation, timeouts.resend_records);
    EXPECT_LT(timeouts.snapshot_stall_max, timeouts.snapshot_source);
  }
}

TEST(Timeouts, WaitsForOtherNodesGrowWithTheSettingAndNeverShrink) {
  using namespace std::chrono_literals;
  for (const Timeouts& timeouts : {Timeouts(20ms), Timeouts(500ms)}) {
    EXPECT_EQ(timeouts.link_step, 1s);
    EXPECT_EQ(timeouts.link_hello, 2s);
    EXPECT_EQ(timeouts.link_stall, 10s);
    EXPECT_EQ(timeouts.dead_address, 5s);
    EXPECT_EQ(timeouts.operation_reply, 1min);
  }
  for (const Timeouts& timeouts : {Timeouts(2s), Timeouts(1min)}) {
    EXPECT_GT(timeouts.link_step, timeouts.election);
    EXPECT_GE(timeouts.dead_address, timeouts.link_step + timeouts.link_step);
    EXPECT_GT(timeouts.operation_reply, timeouts.recovery);
  }
}

}  // namespace
}  // namespace ram
