// The subcommands of FUNCTION that read or change the libraries. They run in a script job
// (script_commands.h), so they are part of its transaction.
//
// Call it on the thread of the attempt.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "ram/attempt.h"
#include "resp/protocol/args.h"
#include "resp/protocol/reply.h"
#include "resp/registry/command.h"
#include "script/library.h"

namespace ram::resp {

struct FunctionCall {
  Attempt& attempt;
  Words words;
  // Runs a library to see what it registers. If it returns false, the command must end without a
  // change; it has its reply.
  FunctionRef<bool(std::string_view source, std::vector<script::RegisteredFunction>&)> load;

  // Set by the command.
  bool has_changed = false;
  bool has_added = false;
};

// Requires: `subcommand` is one of kFunctionLoad to kFunctionRestore.
void run_function_command(Scripted subcommand, FunctionCall& call, Reply& reply);

}  // namespace ram::resp
