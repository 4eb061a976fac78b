// Whether what a leader sends arrives at one member (docs/internals/progress.md).
//
// A member makes progress when it acknowledges a further entry or receives a further byte, or when
// it echoes a newer time of the leader and has all entries that were sent before that time.
//
// A value.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/clock.h"
#include "base/ids.h"
#include "node/peer/progress_messages.h"

namespace ram::node {

class MemberProgress {
 public:
  struct Sample {
    Instant now;
    Duration elapsed;  // since the previous sample, without the leader's own pauses
    Instant echo;      // the latest in the member's answers to heartbeats
    LogIndex match;
    LogIndex sent;
    // What the slowest link needs for the entries in between. It applies if no bytes are counted.
    Duration transfer_time;
    LogIndex commit = {};
  };

  void on_answer(const ProgressAnswer& answer);
  void observe(const Sample& sample);

  Duration stalled_for() const { return stalled_for_; }
  Duration unanswered_for() const { return unanswered_for_; }
  // The part of stalled_for() in which the member did answer.
  Duration blocked_for() const { return blocked_for_; }
  // Entries were outstanding at the last two samples, and none was acknowledged.
  bool is_waiting() const { return is_waiting_; }
  // How long the member takes to acknowledge an entry that the others have committed.
  Duration lag() const { return std::max(last_lag_, current_lag_); }
  // The last sample that found further bytes on the log connection while is_waiting().
  Instant log_bytes_seen() const { return log_bytes_seen_; }
  const ProgressAnswer& last_answer() const { return answer_; }

 private:
  Duration stalled_for_{};
  Duration unanswered_for_{};
  Duration blocked_for_{};
  Instant echo_ = Instant::min();
  LogIndex match_;
  bool is_waiting_ = false;
  LogIndex owed_;  // was sent before owed_since_
  Instant owed_since_{};
  Duration transfer_time_{};
  LogIndex timed_;  // a committed entry that the member has lacked for current_lag_
  Duration current_lag_{};
  Duration last_lag_{};  // of the entry that was timed before

  ProgressAnswer answer_{.term = {}, .echo = Instant::min()};
  bool has_new_bytes_ = false;
  Instant log_bytes_seen_ = Instant::min();
  // Since match_ last moved: whether the log connection was replaced, and the most bytes that a
  // replacement carried before it broke too. A link that keeps breaking must get further each time.
  bool has_reconnected_ = false;
  uint64_t furthest_bytes_ = 0;
  uint64_t snapshot_bytes_ = UINT64_MAX;  // the lowest count since the last step of a snapshot
};

}  // namespace ram::node
