// EVAL and its variants, and SCRIPT. exec/script_runner.h runs the scripts.
#include <string_view>

#include "base/ascii.h"
#include "resp/exec/script_runner.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/server_state.h"

namespace ram::resp {
namespace {
namespace scripts_family {

void kill(ControlCall& call, Reply& reply) {
  call.server().scripts().kill() ? reply.ok()
                                 : reply.error("NOTBUSY No scripts in execution right now.");
}

void script_debug(ControlCall& call, Reply& reply) {
  const std::string_view mode = call.words[2];
  if (is_word(mode, "NO")) return reply.ok();
  const bool is_known = is_word(mode, "YES") || is_word(mode, "SYNC");
  reply.error(is_known ? "ERR ram has no debugger for scripts; redis.log writes to the node's log"
                       : "ERR Use SCRIPT DEBUG YES/SYNC/NO");
}

constexpr std::string_view kCost = "that of the script";
constexpr std::string_view kReply = "what the script returns";

const Command kRows[] = {
    row("eval", "script numkeys [key [key ...]] [argument [argument ...]]", -3, kAsksOthers,
        {counted_keys(2, use::kModify | use::kDeclared)}, kCost,
        "Runs a script as one transaction.", kReply, Scripted::kSource, "0.2.0"),
    row("eval_ro", "script numkeys [key [key ...]] [argument [argument ...]]", -3,
        kReadonly | kAsksOthers, {counted_keys(2, use::kRead | use::kDeclared)}, kCost,
        "Runs a script that may not write.", kReply, Scripted::kSource, "0.2.0"),
    row("evalsha", "sha1 numkeys [key [key ...]] [argument [argument ...]]", -3, kAsksOthers,
        {counted_keys(2, use::kModify | use::kDeclared)}, kCost,
        "Runs a cached script, named by the SHA-1 of its source.", kReply, Scripted::kName,
        "0.2.0"),
    row("evalsha_ro", "sha1 numkeys [key [key ...]] [argument [argument ...]]", -3,
        kReadonly | kAsksOthers, {counted_keys(2, use::kRead | use::kDeclared)}, kCost,
        "Runs a cached script that may not write.", kReply, Scripted::kName, "0.2.0"),
    row("script", "subcommand ...", -2, kContainer, "", "The script cache.", "", {}, "0.2.0"),
    row("script|debug", "YES|SYNC|NO", 3, 0, "O(1)",
        "Ram has no script debugger. NO is accepted, and the other modes fail.", "OK, or an error",
        script_debug, "0.2.0"),
    row("script|exists", "sha1 [sha1 ...]", -3, kAsksOthers, "O(n), n: names",
        "Whether this node has the given scripts.", "array: 1 or 0 for each", Scripted::kExists,
        "0.2.0"),
    row("script|flush", "[ASYNC | SYNC]", -2, kAsksOthers, "O(1)",
        "Deletes all scripts on all nodes.", "OK", Scripted::kFlush, "0.2.0"),
    help_row("script|help"),
    row("script|kill", "", 2, 0, "O(1)",
        "Stops the long-running scripts and functions on this node. Nothing of them is applied, "
        "even if they "
        "have written.",
        "OK; `NOTBUSY` if there are none", kill, "0.2.0"),
    row("script|load", "script", 3, kAsksOthers, "O(n), n: bytes",
        "Stores a script on all nodes, without running it.", "bulk: its SHA-1", Scripted::kLoad,
        "0.2.0"),
};

}  // namespace scripts_family
}  // namespace

std::span<const Command> script_commands() {
  return scripts_family::kRows;
}

}  // namespace ram::resp
