// Replies that several families of writes give.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "ram/batch.h"
#include "resp/protocol/reply.h"
#include "resp/registry/command.h"

namespace ram::resp {

inline void value_or_null(const std::optional<std::string>& value, Reply& reply) {
  value ? reply.bulk(*value) : reply.null();
}

inline bool answer_ok(const WriteAnswer&, Reply& reply) {
  reply.ok();
  return true;
}

// Of milliseconds, to the nearest one. A negative number says that there is no such time.
inline int64_t in_seconds(int64_t ms) {
  return ms < 0 ? ms : ms / 1000 + (ms % 1000 >= 500 ? 1 : 0);
}

// The sum of the numbers: how many there were, say.
inline bool answer_count(const WriteAnswer& answer, Reply& reply) {
  int64_t count = 0;
  for (const Answer& one : answer.result.answers) count += one.number;
  reply.integer(count);
  return true;
}

// The value before; without effect there was none.
inline bool answer_old_value(const WriteAnswer& answer, Reply& reply) {
  if (answer.result.outcome != Outcome::kApplied) {
    reply.null();
  } else {
    value_or_null(answer.result.answers[0].value, reply);
  }
  return true;
}

}  // namespace ram::resp
