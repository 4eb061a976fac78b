// A value that one thread sets and another waits for, where the wait can end early.
//
// Copies share the value, so a callback can keep one after the waiting thread has given up.
//
// Thread-safe.
#pragma once

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <utility>

#include "base/clock.h"

namespace ram {

template <class T>
class StoppableWaiter {
 public:
  void set(T value) const {
    const std::lock_guard lock(state_->mutex);
    state_->value.emplace(std::move(value));
    state_->is_set.notify_all();
  }

  // Waits for the value and takes it. Returns nullopt after a stop request or the timeout.
  std::optional<T> wait(const std::stop_token& stop, Duration timeout = Duration::max()) const {
    // The standard library adds the timeout to its clock, which must not overflow.
    constexpr Duration kLongest = std::chrono::years(100);
    std::unique_lock lock(state_->mutex);
    state_->is_set.wait_for(lock, stop, std::clamp(timeout, Duration::zero(), kLongest),
                            [this] { return state_->value.has_value(); });
    return std::exchange(state_->value, std::nullopt);
  }

 private:
  struct State {
    std::mutex mutex;
    std::condition_variable_any is_set;
    std::optional<T> value;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

// Waits between a call that has failed and its next try, for at most `time_left`.
inline void pause_before_retry(const std::stop_token& stop, Duration time_left = Duration::max()) {
  constexpr Duration kPause = std::chrono::milliseconds(50);
  StoppableWaiter<bool>().wait(stop, std::min(kPause, time_left));
}

}  // namespace ram
