// Cluster time at one node: what it heard of it, and what it makes of it while it leads.
//
// A leader counts on from the latest that it knows, by a clock that nobody slews: never back, and
// never faster than time. So what ends by it ends late, when leaders change, and never early. When
// it did not run itself for longer than others wait for a leader, that does not count either:
// nobody could renew anything meanwhile.
//
// What a leader told may be ahead of the log: it stamped nothing yet, or what it stamped is lost.
// Another that led at the same time may have been behind it, and have let a key begin by its own
// time; that key would end early by the first one's. Hence the rule: what was told counts only
// while the last entry of our log is of the term in which it was told. Then that leader's log had
// all that ours has, and its time is not ahead of any stamp in it by more than has passed since.
//
// So what was told is lost to a leader whose predecessor had no time to tell it again, and to one
// that has just joined. While keys have ends the log is therefore kept near the time: who begins to
// lead stamps what it was told, and a stamp follows whenever the last is old (stamp_interval.h).
//
// One thread.
#pragma once

#include <algorithm>
#include <chrono>

#include "base/clock.h"
#include "base/cluster_time.h"
#include "base/ids.h"

namespace ram::node {

class ClusterClock {
 public:
  // With --count-downtime, a new leader adds a longer gap since the last stamp, by its wall clock.
  static constexpr std::chrono::milliseconds kDowntimeMin = std::chrono::seconds(10);

  // The leader of `term` said so. Words of one term may overtake one another.
  void hear(Term term, ElapsedMs time) {
    if (term < told_in_) return;
    told_ = term == told_in_ ? std::max(told_, time) : time;
    told_in_ = term;
  }

  // We lead in `term`. `stamped`: the highest stamp in our log, the last entry of which, before our
  // own, is of `last_term`. `raw`: Clock::raw(), now.
  void lead(Term term, Term last_term, ElapsedMs stamped, Duration raw) {
    led_in_ = term;
    from_ = last_term && last_term == told_in_ ? std::max(stamped, told_) : stamped;
    since_ = asked_ = raw;
  }
  bool leads_in(Term term) const { return term == led_in_; }
  // Requires: we lead, in the term that was said last; asked more often than each `absence`.
  ElapsedMs now(Duration raw, Duration absence) {
    since_ += std::max(raw - asked_ - absence, Duration::zero());
    asked_ = std::max(asked_, raw);
    const auto passed = std::chrono::floor<std::chrono::milliseconds>(asked_ - since_).count();
    return ElapsedMs(static_cast<int64_t>(from_) + std::max<int64_t>(passed, 0));
  }
  // The last that was told.
  ElapsedMs told() const { return told_; }
  Term told_in() const { return told_in_; }

 private:
  Term told_in_;
  ElapsedMs told_{};
  Term led_in_;
  ElapsedMs from_{};
  Duration since_{};
  Duration asked_{};
};

}  // namespace ram::node
