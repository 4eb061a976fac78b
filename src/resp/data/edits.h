// What handlers of writes and attempts do with values.
//
// Functions of their arguments.
#pragma once

#include <string_view>

#include "ram/attempt.h"
#include "resp/protocol/reply.h"
#include "resp/registry/command.h"

namespace ram::resp {

// What `key` holds in the call's table; an absent one holds nothing.
std::string_view value_of(const UpdateCall& call, std::string_view key);

// Says which event the next edit is, "$ setrange", where the edit alone would be another one
// (value/key_events.h).
void call_it(UpdateCall& call, std::string_view event);
void call_it(WriteCall& call, std::string_view event);

// Sets it; a key that is there keeps its end.
void set_value(UpdateCall& call, std::string_view key, std::string_view value,
               std::string_view event);

// Whether a value may be so large; else the error is written.
bool fits(uint64_t size, Reply& reply);

}  // namespace ram::resp
