// Blocking wrappers for the node's callback API, for threads that have nothing else to do.
//
// Never call these on the node's thread or the loop thread.
#pragma once

#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/waiter.h"
#include "ram/node.h"

namespace ram::resp {

inline Result<BatchResult> committed(Node& node, Batch batch, Duration timeout) {
  Waiter<Result<BatchResult>> done;
  std::vector<Node::Call> calls;
  calls.push_back({std::move(batch), done.callback(), /*restarts_timeout=*/true});
  node.commit(std::move(calls), {.timeout = timeout});
  return done.wait();
}

inline Status fenced(Node& node, ReadOptions options) {
  Waiter<Status> passed;
  node.fence(options, passed.callback());
  return passed.wait();
}

}  // namespace ram::resp
