// Blocking wrappers for the node's callback API, for threads that have nothing else to do.
//
// Never call these on the node's thread or the loop thread.
#pragma once

#include <chrono>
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
  Waiter<Result<BatchResult>> done;
  std::vector<Node::Call> calls;
  calls.push_back({std::move(batch), done.callback(), /*restarts_timeout=*/true});
  node.commit(std::move(calls), {.timeout = timeout});
  return done.wait(kStall, on_stall);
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
