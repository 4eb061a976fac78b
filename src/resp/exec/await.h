// Blocking wrappers for the node's callback API, for threads that have nothing else to do.
//
// Never call these on the node's thread or the loop thread.
#pragma once

#include <future>
#include <memory>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "ram/node.h"

namespace ram::resp {

// Calls `ask` with a callback, waits for that to be called, and returns its argument.
template <class Answer, class Ask>
Answer answer_of(Ask ask) {
  auto promise = std::make_shared<std::promise<Answer>>();
  std::future<Answer> future = promise->get_future();
  ask([promise](Answer answer) { promise->set_value(std::move(answer)); });
  return future.get();
}

inline Result<BatchResult> committed(Node& node, Batch batch, Duration timeout) {
  return answer_of<Result<BatchResult>>([&](auto callback) {
    std::vector<Node::Call> calls;
    calls.push_back({std::move(batch), std::move(callback)});
    node.commit(std::move(calls), {.timeout = timeout});
  });
}

inline Status fenced(Node& node, ReadOptions options) {
  return answer_of<Status>([&](auto callback) { node.fence(options, std::move(callback)); });
}

}  // namespace ram::resp
