// EVAL and its like, SCRIPT, and FUNCTION as where there are none. What runs scripts:
// script_runner.h.
#include <string>
#include <string_view>

#include "base/ascii.h"
#include "resp/exec/script_runner.h"
#include "resp/rdb/payload.h"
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

void function_list(ControlCall& call, Reply& reply) {
  const Words options = call.words.subspan(2);
  for (size_t i = 0; i < options.size(); ++i) {
    if (is_word(options[i], "WITHCODE")) continue;
    if (!is_word(options[i], "LIBRARYNAME")) {
      return reply.error("ERR Unknown argument " + std::string(options[i].substr(0, 128)));
    }
    if (++i == options.size()) return reply.error("ERR library name argument was not given");
  }
  reply.array(0);
}
void function_flush(ControlCall& call, Reply& reply) {
  const Words how = call.words.subspan(2);
  const bool is_known =
      how.empty() || (how.size() == 1 && (is_word(how[0], "SYNC") || is_word(how[0], "ASYNC")));
  is_known ? reply.ok() : reply.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
}

void function_stats(ControlCall&, Reply& reply) {
  reply.map(2);
  reply.bulk("running_script");
  reply.null();
  reply.bulk("engines");
  reply.map(1);
  reply.bulk("LUA");
  reply.map(2);
  reply.field("libraries_count", uint64_t{0});
  reply.field("functions_count", uint64_t{0});
}
void function_dump(ControlCall&, Reply& reply) {
  std::string none;
  rdb::seal(none);
  reply.bulk(none);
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
    row("function", "subcommand ...", -2, kContainer, "",
        "Ram has no functions. It answers the subcommands that client libraries use to probe for "
        "them.",
        "", {}, "0.2.0"),
    row("function|dump", "", 2, 0, "O(1)",
        "A payload without functions, for FUNCTION RESTORE in Redis.", "bulk", function_dump,
        "0.2.0"),
    row("function|flush", "[ASYNC | SYNC]", -2, kWrite, "O(1)",
        "Does nothing, because there are no functions.", "OK", function_flush, "0.2.0"),
    help_row("function|help"),
    row("function|list", "[LIBRARYNAME pattern] [WITHCODE]", -2, 0, "O(1)", "Lists no functions.",
        "empty array", function_list, "0.2.0"),
    row("function|stats", "", 2, 0, "O(1)", "Reports zero functions.",
        "map: running_script engines", function_stats, "0.2.0"),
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
        "Stops the long-running scripts on this node. Nothing of them is applied, even if they "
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
