#include "node/progress/receiver_wait.h"

#include <algorithm>
#include <utility>

namespace ram::node {
namespace {

double in_seconds(Duration duration) {
  return std::chrono::duration<double>(duration).count();
}

}  // namespace

void ReceiverWait::on_answer(const ProgressAnswer& before, const ProgressAnswer& answer) {
  constexpr auto kSnapshot = ProgressAnswer::Counts::kSnapshot;
  if (before.counts != kSnapshot || answer.counts != kSnapshot) return;
  // The count falls when a connection is replaced.
  if (answer.echo <= before.echo || answer.bytes < before.bytes) return;
  window_.arrived_bytes += answer.bytes - before.bytes;
  window_.arrival_time += answer.echo - before.echo;
}

void ReceiverWait::observe(const Sample& sample, const Timeouts& timeouts) {
  const Instant now = sample.now;
  const bool lacks_data = dropped_at_ > now - timeouts.silence;
  const auto grown = static_cast<double>(sample.log_bytes - window_.log_bytes);
  const Duration window = timeouts.delay_window;
  const bool is_window_over = now - window_.start >= window;
  if (sample.has_caught_up && !lacks_data) {
    dropped_at_ = Instant::min();
    growth_ = 0;
    end_wait(now);
  } else if (do_writers_wait_) {
    has_slowed_writers_ |= sample.is_slowest;
    if (grown > 2 * growth_ * in_seconds(window)) {
      do_writers_wait_ = false;  // the writes were measured in a lull
    } else if (!is_window_over) {
      return;
    } else if (lacks_data && !is_fast_enough()) {
      end_wait(now);
    }
  } else if (dropped_at_ != Instant::min() && sample.is_outpaced && !sample.are_writes_slowed &&
             now >= rests_until_) {
    if (!is_window_over) return;
    // An earlier burst fades slowly, because it is likely to return.
    growth_ = std::max(grown / in_seconds(now - window_.start), growth_ * 3 / 4);
    do_writers_wait_ = is_fast_enough();
  }
  window_ = {.start = now, .log_bytes = sample.log_bytes};
}

bool ReceiverWait::is_fast_enough() const {
  return window_.arrived_bytes > 0 && static_cast<double>(window_.arrived_bytes) >=
                                          2 * growth_ * in_seconds(window_.arrival_time);
}

void ReceiverWait::end_wait(Instant now) {
  do_writers_wait_ = false;
  if (std::exchange(has_slowed_writers_, false)) rests_until_ = now + kRest;
}

}  // namespace ram::node
