#include "lease/grant_length.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ram::lease {
namespace {

// Any scheduler delays an answer by this much, however frequent the heartbeats are.
constexpr Duration kUsualLatenessMin = std::chrono::milliseconds(25);
// The estimate of the round trip falls at once, but rises by only 10 ms a second. So jitter counts
// as lateness, and only a lasting delay as distance.
constexpr int kRoundTripRiseDivisor = 100;

}  // namespace

void GrantLength::on_answer(const Times& times, Instant received, Instant echo) {
  const Duration usual_lateness = std::max(times.heartbeat, kUsualLatenessMin);
  const Instant previous = std::exchange(echo_, echo);
  if (previous == Instant::min()) {
    round_trip_ = received - echo;
    note_late_answer(times, received, times.lease);
  } else {
    round_trip_ =
        std::min(received - echo, round_trip_ + (echo - previous) / kRoundTripRiseDivisor);
    // It includes the leader's own pauses, which delay a renewal just as much.
    const Duration lateness = received - (previous + times.heartbeat + round_trip_);
    if (lateness > usual_lateness) note_late_answer(times, received, lateness);
  }
  while (!late_answers_.empty() && late_answers_.front().forgotten_at <= received) {
    late_answers_.erase(late_answers_.begin());
  }
  const Duration worst = late_answers_.empty() ? usual_lateness : late_answers_.front().lateness;
  // The next answer comes a heartbeat later, and its grant travels with the heartbeat after that.
  const Duration renewal = times.heartbeat + times.heartbeat + round_trip_;
  length_ = round_trip_ + times.stretched(renewal + worst);
}

void GrantLength::note_late_answer(const Times& times, Instant received, Duration lateness) {
  lateness = std::chrono::ceil<std::chrono::milliseconds>(std::min(lateness, times.lease));
  while (!late_answers_.empty() && late_answers_.back().lateness <= lateness) {
    late_answers_.pop_back();
  }
  late_answers_.push_back({lateness, received + times.lateness_window});
}

}  // namespace ram::lease
