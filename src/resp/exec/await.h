// Blocking wrappers for the node's callback API, for threads that have nothing else to do.
//
// Never call these on the node's thread or the loop thread.
#pragma once

#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/function_ref.h"
#include "base/waiter.h"
#include "ram/node.h"

namespace ram::resp {

// A wait that is longer than a usual round trip, as behind a long reservation, is a stall. An
// OnStall is called once in each such period.
inline constexpr std::chrono::milliseconds kStall{100};
using OnStall = FunctionRef<void()>;

inline Result<BatchResult> committed(Node& node, Batch batch, Duration timeout, OnStall on_stall) {
  // A Waiter notifies under its lock, so this thread would often wake only to block on that. This
  // state is shared instead, because the callback may outlast the wait.
  struct State {
    std::mutex mutex;
    std::condition_variable is_set;
    std::optional<Result<BatchResult>> result;
  };
  const auto state = std::make_shared<State>();
  auto set = [state](Result<BatchResult> result) {
    std::unique_lock held(state->mutex);
    state->result.emplace(std::move(result));
    held.unlock();
    state->is_set.notify_one();
  };
  std::vector<Node::Call> calls;
  calls.push_back({std::move(batch), std::move(set), /*restarts_timeout=*/true});
  node.commit(std::move(calls), {.timeout = timeout});
  for (;; on_stall()) {
    std::unique_lock lock(state->mutex);
    if (state->is_set.wait_for(lock, kStall, [&] { return state->result.has_value(); })) {
      return *std::move(state->result);
    }
  }
}
inline Result<BatchResult> committed(Node& node, Batch batch, Duration timeout) {
  return committed(node, std::move(batch), timeout, [] {});
}

inline Status fenced(Node& node, ReadOptions options) {
  Waiter<Status> passed;
  node.fence(options, passed.callback());
  return passed.wait();
}

}  // namespace ram::resp
