// Whether clients have used this node's data lately. A follower without such clients is *idle*: it
// does not need each stable index at once (node/outbox.h).
//
// Only latency depends on this. A linearizable read at an idle node waits for its entry as anywhere
// else. So the state orders no other memory, and all accesses are relaxed.
//
// Any thread may call mark(); the rest is for the loop thread.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/clock.h"

namespace ram::node {

class ClientUse {
 public:
  // Writes to shared memory only once between two calls of beat(). True: the node was idle, and the
  // caller must wake its loop.
  bool mark() {
    return state_.load(std::memory_order_relaxed) != State::kUsed &&
           state_.exchange(State::kUsed, std::memory_order_relaxed) == State::kIdle;
  }

  // Call it with each heartbeat. A node that was never marked is idle after the first call.
  void beat(Instant now, Duration idle_after) {
    State seen = State::kUsed;
    if (state_.compare_exchange_strong(seen, State::kQuiet, std::memory_order_relaxed)) {
      used_until_ = now + idle_after;
    } else if (now >= used_until_) {
      // This fails if a mark has come in between.
      state_.compare_exchange_strong(seen, State::kIdle, std::memory_order_relaxed);
    }
  }

  bool is_idle() const { return state_.load(std::memory_order_relaxed) == State::kIdle; }

 private:
  // kUsed: marked since the last beat(). kQuiet: not since then, but within `idle_after`.
  enum class State : uint8_t { kUsed, kQuiet, kIdle };

  std::atomic<State> state_{State::kQuiet};
  Instant used_until_ = Instant::min();
};

}  // namespace ram::node
