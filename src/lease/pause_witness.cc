#include "lease/pause_witness.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ram::lease {
namespace {

// A shorter pause is not noticed, and counts against the clock drift.
constexpr Duration kPauseMin = std::chrono::milliseconds(1);
// A reading that takes longer was preempted, and says too little about the offset.
constexpr Duration kHostReadingMax = kPauseMin / 2;
// A reader does not give up at once, because a blocking read on the node's thread cannot ask the
// leader instead.
constexpr int kHostReadingAttempts = 3;

uint64_t marker_of(const PauseDevices& devices) {
  return devices.marker == nullptr ? 0 : devices.marker->load(std::memory_order_acquire);
}

}  // namespace

void PauseWitness::attach(PauseDevices devices) {
  devices_ = std::move(devices);
  adopt(guard(/*is_one_kernel=*/false));
  publish(marker_of(devices_), sample(), Duration());
}

Guard PauseWitness::guard(bool is_one_kernel) const {
  const Evidence evidence = is_unreliable_ ? Evidence::kNone : devices_.evidence;
  if (evidence == Evidence::kSteady) return Guard::kSteady;
  if (is_one_kernel && evidence != Evidence::kNamed) return Guard::kOneKernel;
  return evidence == Evidence::kNone ? Guard::kNone : Guard::kDevice;
}

void PauseWitness::adopt(Guard guard) {
  is_watching_.store(guard == Guard::kDevice && has_device(), std::memory_order_release);
}

std::optional<PauseWitness::Sample> PauseWitness::sample() const {
  if (devices_.host_clock == nullptr) return std::nullopt;
  for (int attempt = 0; attempt < kHostReadingAttempts; ++attempt) {
    const std::optional<HostClock::Reading> reading = devices_.host_clock->read();
    if (!reading || reading->after - reading->before > kHostReadingMax) continue;
    const Duration at = reading->before + (reading->after - reading->before) / 2;
    return Sample{.offset = reading->host - at, .at = at};
  }
  return std::nullopt;
}

// A change in either direction counts, because the next host's clock may be behind.
bool PauseWitness::is_near(const Sample& seen, const Sample& current) const {
  const Duration elapsed = std::max(current.at - seen.at, Duration::zero());
  const auto slew =
      std::chrono::duration_cast<Duration>(elapsed * share_.load(std::memory_order_relaxed));
  return std::chrono::abs(current.offset - seen.offset) <= kPauseMin + slew;
}

std::unique_lock<std::mutex> PauseWitness::take_fresh_sample() const {
  // A reading that is under way may be from before a pause that the caller has come after.
  const uint64_t begun_before = samples_begun_.load();
  std::unique_lock lock(host_mutex_);
  if (samples_begun_.load() == begun_before) {
    ++samples_begun_;
    latest_ = sample();
  }
  return lock;
}

bool PauseWitness::host_clock_agrees() const {
  if (devices_.host_clock == nullptr) return true;
  const std::unique_lock lock = take_fresh_sample();
  return latest_ && seen_ && is_near(*seen_, *latest_);
}

Duration PauseWitness::missed_until_now() const {
  const std::unique_lock lock = is_watching() ? take_fresh_sample() : std::unique_lock(host_mutex_);
  if (!is_watching() || !latest_ || !seen_ || is_near(*seen_, *latest_)) return missed_;
  return missed_ + std::max(latest_->offset - seen_->offset, Duration::zero());
}

void PauseWitness::look(Instant now, FunctionRef<void(const Pause&)> void_leases) {
  if (!has_device()) return;
  const uint64_t marker = marker_of(devices_);
  std::optional<Sample> host;
  std::optional<Pause> pause;
  if (marker != seen_marker_.load()) pause = Pause{};
  if (devices_.host_clock != nullptr) {
    {
      const std::unique_lock lock = take_fresh_sample();
      host = latest_;
    }
    if (!host || !seen_) {
      pause = Pause{.is_certain = pause.has_value()};
    } else if (!is_near(*seen_, *host)) {
      pause = Pause{.missed = std::max(host->offset - seen_->offset, Duration::zero())};
    }
  }
  judge_device(now, pause.has_value());
  if (!is_watching()) pause.reset();
  if (pause) void_leases(*pause);
  publish(marker, host, pause ? pause->missed : Duration());
}

void PauseWitness::judge_device(Instant now, bool has_paused) {
  pauses_in_a_row_ = has_paused ? std::min(pauses_in_a_row_ + 1, kPausesInARowMax) : 0;
  if (has_paused) last_pause_ = now;
  if (pauses_in_a_row_ == kPausesInARowMax) is_unreliable_ = true;
  if (now - last_pause_ >= kCalmMin) is_unreliable_ = false;
}

void PauseWitness::publish(uint64_t marker, const std::optional<Sample>& host, Duration missed) {
  // A reader that sees either value also sees that the lease is void.
  const std::lock_guard lock(host_mutex_);
  seen_ = host;
  missed_ += missed;
  seen_marker_.store(marker, std::memory_order_release);
}

}  // namespace ram::lease
