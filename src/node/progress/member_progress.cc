#include "node/progress/member_progress.h"

#include <algorithm>
#include <utility>

namespace ram::node {

void MemberProgress::on_answer(const ProgressAnswer& answer) {
  if (answer.echo <= answer_.echo) return;
  const ProgressAnswer before = std::exchange(answer_, answer);
  // The first count of a connection includes its handshake, and is only the baseline.
  if (answer.counts != before.counts || before.bytes == 0) return;
  if (answer.counts == ProgressAnswer::Counts::kSnapshot) {
    // A stuck receiver tries one source after the other, and their handshakes are no progress.
    constexpr uint64_t kStepBytes = 8 << 10;
    snapshot_bytes_ = std::min(snapshot_bytes_, answer.bytes);
    if (answer.bytes - snapshot_bytes_ < kStepBytes) return;
    snapshot_bytes_ = answer.bytes;
    has_new_bytes_ = true;
  } else if (answer.bytes >= before.bytes) {
    has_new_bytes_ |= answer.bytes > std::max(before.bytes, furthest_bytes_);
  } else if (std::exchange(has_reconnected_, true)) {
    furthest_bytes_ = std::max(furthest_bytes_, before.bytes);
  }
}

void MemberProgress::observe(const Sample& sample) {
  const Instant echo = std::max(sample.echo, answer_.echo);
  const bool has_answered = std::exchange(echo_, echo) < echo;
  const bool has_acknowledged = std::exchange(match_, sample.match) < sample.match;
  const bool has_received = std::exchange(has_new_bytes_, false);
  is_waiting_ = !has_acknowledged && match_ < owed_;
  if (has_received && is_waiting_ && answer_.counts == ProgressAnswer::Counts::kLog) {
    log_bytes_seen_ = sample.now;
  }
  const bool counts_bytes = answer_.counts != ProgressAnswer::Counts::kNothing;
  const Instant due = owed_since_ + (counts_bytes ? Duration() : transfer_time_);
  const bool is_current = has_answered && (!is_waiting_ || echo <= due);
  const bool has_progress = has_acknowledged || has_received || is_current;
  stalled_for_ = has_progress ? Duration() : stalled_for_ + sample.elapsed;
  unanswered_for_ = has_answered ? Duration() : unanswered_for_ + sample.elapsed;
  if (unanswered_for_ <= sample.elapsed) blocked_for_ += sample.elapsed;
  if (has_progress) blocked_for_ = {};
  if (match_ < timed_) {
    current_lag_ += sample.elapsed;
  } else {
    last_lag_ = match_ < sample.commit ? current_lag_ : Duration();
    current_lag_ = {};
    timed_ = sample.commit;
  }
  if (is_waiting_) return;
  owed_ = sample.sent;
  owed_since_ = sample.now;
  transfer_time_ = sample.transfer_time;
  has_reconnected_ = false;
  furthest_bytes_ = 0;
}

}  // namespace ram::node
