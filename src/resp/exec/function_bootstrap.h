// Runs FUNCTION LOAD and the other subcommands that change libraries where there are no script
// threads yet: while a cluster is bootstrapped from a backup.
//
// Call it on the thread of the attempt.
#pragma once

#include "resp/protocol/reply.h"
#include "resp/registry/command.h"

namespace ram::resp {

// Whether change_libraries() can run it.
bool changes_libraries(const Command& command);

// Works like an Update handler. It checks no ACL rights.
// Requires: changes_libraries(command), and call.words fit its arity.
void change_libraries(const Command& command, UpdateCall& call, Reply& reply);

}  // namespace ram::resp
