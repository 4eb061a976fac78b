#include "resp/data/edits.h"

#include <utility>

#include "api/detail.h"
#include "base/limits.h"
#include "resp/protocol/words.h"
#include "value/keys/key_events.h"

namespace ram::resp {
namespace {

void refuse_over_limit(UpdateCall& call, const Status& why, Reply& reply) {
  call.over_limit = error_line(why);
  reply.error(call.over_limit);
}

}  // namespace

void call_it(UpdateCall& call, std::string_view event) {
  if (call.names_events()) (void)call.attempt.apply(Batch().publish(value::kCalledChannel, event));
}
void call_it(WriteCall& call, std::string_view event) {
  if (call.names_events()) call.batch.publish(value::kCalledChannel, event);
}

void set_value(UpdateCall& call, std::string_view key, std::string_view value,
               std::string_view event) {
  call_it(call, event);
  Detail::begin_step(call.attempt).put_keeping_end(call.table, key, value);
  if (BatchResult* result = nullptr; Detail::apply_step(call.attempt, result).ok()) return;
  // The attempt is full. This put does not fit either, which makes the whole transaction fail.
  call.attempt.put(call.table, key, value);
}

bool apply_within_limits(UpdateCall& call, Batch batch, Reply& reply) {
  const Result<BatchResult> done = call.attempt.apply(std::move(batch));
  if (!done.ok()) refuse_over_limit(call, done.status(), reply);
  return done.ok();
}

bool apply_step_within_limits(UpdateCall& call, Reply& reply) {
  BatchResult* result = nullptr;
  const Status applied = Detail::apply_step(call.attempt, result);
  if (!applied.ok()) refuse_over_limit(call, applied, reply);
  return applied.ok();
}

bool fits(uint64_t size, Reply& reply) {
  if (size <= kValueBytesMax) return true;
  reply.error(value_too_long());
  return false;
}

}  // namespace ram::resp
