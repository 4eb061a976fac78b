// Cluster time at one node: the time that it has heard from leaders, and the clock that it runs
// while it leads.
//
// A leader counts on from the latest time that it knows, using a raw clock that is never slewed.
// Cluster time thus never goes back and never runs faster than real time, so a failover makes keys
// expire late, never early. If the leader is paused for longer than followers wait for a leader,
// the excess does not count either, because no client could renew a TTL meanwhile.
//
// The time that a leader announced may be ahead of the log: the leader may not have stamped an
// entry yet, or its entries may be lost. A concurrent leader may have had an earlier time, and have
// started a TTL by it. That key would expire early by the first leader's time. So an announced time
// counts only while the last entry of this node's log is from the term of the announcement. In that
// case the announcing leader's log had every entry of this one, and its time is not ahead of any
// stamp there by more than the real time that has passed since.
//
// A new leader therefore cannot use the announced time if its predecessor had no time to announce
// it again, or if it has just joined. To limit that loss, the log is kept close to cluster time
// while any key has a TTL: a new leader stamps the time that it has heard, and stamps again
// whenever the last stamp is old (stamp_interval.h).
//
// One thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/cluster_time.h"
#include "base/ids.h"

namespace ram::node {

class ClusterClock {
 public:
  // With --count-downtime, a new leader adds the wall-clock time since the last stamp if that is
  // longer than this.
  static constexpr std::chrono::milliseconds kDowntimeMin = std::chrono::seconds(10);

  // The leader of `term` has announced `time`. Messages of one term may arrive out of order.
  void hear(Term term, ElapsedMs time) {
    if (term < told_in_) return;
    told_ = term == told_in_ ? std::max(told_, time) : time;
    told_in_ = term;
  }

  // This node starts to lead in `term`. `stamped` is the highest stamp in its log, and `last_term`
  // is the term of the last entry before its own. `raw` is the current Clock::raw().
  void lead(Term term, Term last_term, ElapsedMs stamped, Duration raw) {
    led_in_ = term;
    from_ = last_term && last_term == told_in_ ? std::max(stamped, told_) : stamped;
    since_ = asked_ = raw;
    boot_asked_.reset();
  }
  bool leads_in(Term term) const { return term == led_in_; }
  // Requires: this node leads in the term last passed to lead(). If two calls are more than
  // `absence` apart, the excess counts as a pause.
  ElapsedMs now(Duration raw, Duration absence) {
    since_ += std::max(raw - asked_ - absence, Duration::zero());
    asked_ = std::max(asked_, raw);
    const auto passed = std::chrono::floor<std::chrono::milliseconds>(asked_ - since_).count();
    return ElapsedMs(static_cast<int64_t>(from_) + std::max<int64_t>(passed, 0));
  }
  // For --count-downtime; call it before each now(). `boot` is a reading of the clock that also
  // runs in suspend. If the previous call of this term was more than kDowntimeMin earlier by that
  // clock, the whole gap counts, and is returned. Otherwise the result is 0.
  Duration count_freeze(Duration raw, Instant boot) {
    const Duration gap = boot - std::exchange(boot_asked_, boot).value_or(boot);
    if (gap <= kDowntimeMin) return {};
    since_ += raw - asked_ - gap;
    asked_ = raw;
    return gap;
  }
  // The latest time that a leader has announced.
  ElapsedMs told() const { return told_; }
  Term told_in() const { return told_in_; }

 private:
  Term told_in_;
  ElapsedMs told_{};
  Term led_in_;
  ElapsedMs from_{};
  Duration since_{};
  Duration asked_{};
  std::optional<Instant> boot_asked_;
};

}  // namespace ram::node
