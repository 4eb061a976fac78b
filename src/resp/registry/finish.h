// A reply that a Control command delivers later, usually from a callback of the node.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "resp/protocol/reply.h"

namespace ram::resp {

// Writes the reply. Runs on the loop thread.
using AnswerFunction = std::function<void(Reply&)>;

// Receives deferred replies. It stays alive until every reply that it expects has arrived.
class AnswerSink {
 public:
  virtual void push(uint32_t call, AnswerFunction answer) = 0;

 protected:
  ~AnswerSink() = default;
};

class Finish {
 public:
  Finish(AnswerSink* sink, uint32_t call) : sink_(sink), call_(call) {}
  // Call it exactly once.
  void operator()(AnswerFunction answer) const { sink_->push(call_, std::move(answer)); }

 private:
  AnswerSink* sink_;
  uint32_t call_;
};

// A callback that takes a Result. write(value, reply) replies to a value; an error is the reply.
template <class Write>
auto answer_with(Finish finish, Write write) {
  return [finish, write = std::move(write)](auto result) {
    finish([result = std::move(result), write](Reply& reply) {
      result.ok() ? write(*result, reply) : reply.error(result.status());
    });
  };
}

}  // namespace ram::resp
