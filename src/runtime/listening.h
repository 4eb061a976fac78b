// The registration of an event listener. Any thread may cancel it at any time.
//
// Thread-safe.
#pragma once

#include <functional>
#include <mutex>
#include <utility>

#include "base/home_process.h"
#include "ram/event.h"

namespace ram {

struct Listening::Inside {
  explicit Inside(std::function<void(const Event&)> hears) : listener_(std::move(hears)) {}

  void hear(const Event& event) {
    const std::lock_guard lock(calling_);
    if (!ended_) listener_(event);
  }
  void end() {
    if (home_.is_elsewhere()) return;  // after a fork, the lock may be held for ever
    const std::lock_guard lock(calling_);
    ended_ = true;
  }
  bool has_ended() {
    const std::lock_guard lock(calling_);
    return ended_;
  }

 private:
  // Held while the listener runs. It is recursive because a listener may cancel itself.
  std::recursive_mutex calling_;
  bool ended_ = false;
  const std::function<void(const Event&)> listener_;
  const HomeProcess home_;
};

}  // namespace ram
