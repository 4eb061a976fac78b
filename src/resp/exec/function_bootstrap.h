// Runs FUNCTION LOAD and the other subcommands that change libraries where there are no script
// threads yet: while a cluster is bootstrapped from a backup, and in `ram dump`.
//
// Call it on the thread of the attempt.
#pragma once

#include <string>
#include <string_view>

#include "ram/status.h"
#include "resp/protocol/reply.h"
#include "resp/registry/command.h"

namespace ram::resp {

// Reads the library's name from the first line of its source. Error: kInvalid.
Result<std::string> name_of_library(std::string_view source);
// Whether the library loads without the names that only Valkey and ram have. It runs the library's
// top-level code, on any thread. Requires: name_of_library() accepts `source`.
bool loads_in_redis(std::string_view source);

// Whether change_libraries() can run it.
bool changes_libraries(const Command& command);

// Works like an Update handler. It checks no ACL rights.
// Requires: changes_libraries(command), and call.words fit its arity.
void change_libraries(const Command& command, UpdateCall& call, Reply& reply);

}  // namespace ram::resp
