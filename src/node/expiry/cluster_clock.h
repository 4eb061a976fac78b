// Cluster time at one node: the time that it has learned from leaders, and the clock that it runs
// while it leads.
//
// Time is measured by a raw clock, which nobody sets or slews. It may stand still in a suspend or a
// paused virtual machine, which only makes keys expire late.
//
// The rule: a leader's time is never ahead of a stamp in its log by more than the real time since
// that stamp was made. So no key expires early. A new leader has two ways to keep it, and takes the
// later result:
//
// - The log's last stamp, plus the time since the last record arrived here.
// - The time that a leader has announced, plus the time since that or the last record arrived. The
//   announcer's clock may have stopped in between, so the later arrival counts. This way is open
//   only if the log's last entry is from the announcer's term, so that its log had all these
//   stamps. Otherwise a concurrent leader may have started a TTL by an earlier time.
//
// A node that has restarted, or has just got its state, knows only the last stamp, and not its age.
// To limit that loss, the log is kept close to cluster time while any key has a TTL
// (stamp_interval.h).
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

// With --count-downtime, the wall clock and a suspend count only for a longer time than this.
inline constexpr std::chrono::milliseconds kDowntimeMin = std::chrono::seconds(10);

// Each `raw` is the current reading of the raw clock.
class ClusterClock {
 public:
  // This node has taken on a state, with a log of its own terms.
  void enter(Duration raw) {
    forget_terms_after(Term());
    on_stamps(raw);
  }
  // This node continues its log alone, so it will use those terms again.
  void forget_terms_after(Term last) {
    led_in_ = {};
    if (told_in_ <= last) return;
    told_in_ = {};
    told_ = {};
  }
  // Records or a snapshot have arrived.
  void on_stamps(Duration raw) { stamped_at_ = learned_at_ = raw; }
  // The leader of `term` has announced `time`. Messages of one term may arrive out of order.
  void hear(Term term, ElapsedMs time, Duration raw) {
    has_heard_ = true;
    if (term < told_in_ || (term == told_in_ && time <= told_)) return;
    told_in_ = term;
    told_ = time;
    learned_at_ = raw;
  }

  // The time that a new leader may start from. `stamped` is the highest stamp in its log, and
  // `last_term` is the term of the last entry before its own.
  ElapsedMs measure(Term last_term, ElapsedMs stamped, Duration raw) const;
  void lead(Term term, ElapsedMs from, Duration raw) {
    led_in_ = term;
    from_ = from;
    since_ = raw;
    hear(term, from, raw);
  }
  // Whether this node is, or was, the leader of `term`.
  bool has_led_in(Term term) const { return term && term == led_in_; }
  // By the count of the last term that this node has led in.
  ElapsedMs now(Duration raw) const { return later_by(from_, raw - since_); }

  // The latest time that a leader has announced.
  ElapsedMs told() const { return told_; }
  Term told_in() const { return told_in_; }
  // Whether this node has learned any leader's time since its start.
  bool has_heard() const { return has_heard_; }
  // For how long it has learned nothing.
  Duration silence(Duration raw) const { return raw - learned_at_; }

 private:
  static ElapsedMs later_by(ElapsedMs time, Duration span) {
    const auto passed = std::chrono::floor<std::chrono::milliseconds>(span).count();
    return ElapsedMs(static_cast<int64_t>(time) + std::max<int64_t>(passed, 0));
  }

  Term told_in_;
  ElapsedMs told_{};
  Duration stamped_at_{};
  Duration learned_at_{};  // of told_, or stamped_at_ if that is later
  bool has_heard_ = false;
  Term led_in_;
  ElapsedMs from_{};
  Duration since_{};
};

// For --count-downtime: the time for which the machine was suspended. Clock::now() counts that, and
// the raw clock does not.
class Suspends {
 public:
  // `raw` was read between the two readings of Clock::now(), so a freeze of the process among them
  // does not look like a suspend. Returns the length of a suspend since the previous call, or 0.
  Duration look(Instant before, Duration raw, Instant after) {
    const std::optional<Instant> previous = std::exchange(raw_began_by_, after - raw);
    const Duration slept = previous ? before - raw - *previous : Duration::zero();
    if (slept <= kDowntimeMin) return {};
    total_ += slept;
    return slept;
  }
  Duration total() const { return total_; }

 private:
  std::optional<Instant> raw_began_by_;  // moves with each suspend
  Duration total_{};
};

}  // namespace ram::node
