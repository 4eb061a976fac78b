// Helpers for reading and writing values in write and update command handlers.
//
// These functions keep no state of their own.
#pragma once

#include <string_view>

#include "ram/attempt.h"
#include "resp/protocol/reply.h"
#include "resp/registry/command.h"

namespace ram::resp {

// Names the keyspace event for the next edit, such as "$ setrange". Needed where the edit alone
// would be reported as a different event (value/keys/key_events.h).
void call_it(UpdateCall& call, std::string_view event);
void call_it(WriteCall& call, std::string_view event);

// Sets `key` to `value` and reports the edit as `event`. An existing key keeps its TTL.
// Like SET, it replaces a value of any kind, so read the key first.
void set_value(UpdateCall& call, std::string_view key, std::string_view value,
               std::string_view event);

// Applies `batch` to the call's attempt. If that exceeds a limit, writes the error to `reply`, has
// the whole transaction refused, and returns false.
bool apply_within_limits(UpdateCall& call, Batch batch, Reply& reply);
// The same for the batch of Detail::begin_step().
bool apply_step_within_limits(UpdateCall& call, Reply& reply);

// Returns whether `size` is within the value size limit. If not, writes the error to `reply`.
bool fits(uint64_t size, Reply& reply);

}  // namespace ram::resp
