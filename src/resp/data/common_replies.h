// Replies that several families of commands share.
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

inline void value_or_null(const std::optional<Found>& found, Reply& reply) {
  found ? reply.bulk(found->value) : reply.null();
}

inline void answer_ok(const BatchResult&, Reply& reply) {
  reply.ok();
}

// Replies with the sum of the operations' numeric results, such as the number of keys deleted.
inline void answer_count(const BatchResult& result, Reply& reply) {
  int64_t count = 0;
  for (const Answer& one : result.answers) count += one.number;
  reply.integer(count);
}

// Replies with the value that the first operation found, or with null if it found none or a
// condition failed.
inline void answer_old_value(const BatchResult& result, Reply& reply) {
  if (result.outcome != Outcome::kApplied) return reply.null();
  const std::optional<std::string>& value = result.answers[0].value;
  value ? reply.bulk(*value) : reply.null();
}

}  // namespace ram::resp
