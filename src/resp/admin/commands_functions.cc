// FCALL, FCALL_RO and FUNCTION. Most of them run on a script thread: see exec/script_commands.h and
// exec/function_commands.h.
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "resp/exec/function_store.h"
#include "resp/exec/running_functions.h"
#include "resp/exec/script_runner.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/front.h"
#include "resp/session/server_state.h"

namespace ram::resp {
namespace {
namespace functions_family {

void kill(ControlCall& call, Reply& reply) {
  call.server().scripts().running_functions().kill()
      ? reply.ok()
      : reply.error("NOTBUSY No scripts in execution right now.");
}

void write_running(const RunningFunctions::Report& running, Instant now, Reply& reply) {
  reply.map(3);
  reply.field("name", running.words[1]);
  reply.bulk("command");
  reply.array(running.words.size());
  for (const std::string& word : running.words) reply.bulk(word);
  reply.bulk("duration_ms");
  reply.integer(
      int64_t{std::chrono::duration_cast<std::chrono::milliseconds>(now - running.began).count()});
}

void stats(ControlCall& call, Reply& reply) {
  const auto running = call.server().scripts().running_functions().oldest();
  reply.map(2);
  reply.bulk("running_script");
  running ? write_running(*running, call.front().clock().now(), reply) : reply.null();
  const Moment moment = call.node().moment();
  const FunctionLibraries libraries = stored_libraries(moment);
  uint64_t functions = 0;
  for (const auto& [_, library] : libraries) functions += library.functions.size();
  reply.bulk("engines");
  reply.map(1);
  reply.bulk("LUA");
  reply.map(2);
  reply.field("libraries_count", uint64_t{libraries.size()});
  reply.field("functions_count", functions);
}

constexpr std::string_view kCallSyntax =
    "function numkeys [key [key ...]] [argument [argument ...]]";
constexpr std::string_view kAllFunctions = "O(n), n: all functions";
constexpr uint32_t kChanges = kWrite | kAsksOthers;

const Command kRows[] = {
    row("fcall", kCallSyntax, -3, kAsksOthers, {counted_keys(2, use::kModify | use::kDeclared)},
        "that of the function", "Runs a function as one transaction.", "what the function returns",
        Scripted::kFunction, "0.3.0"),
    row("fcall_ro", kCallSyntax, -3, kReadonly | kAsksOthers,
        {counted_keys(2, use::kRead | use::kDeclared)}, "that of the function",
        "Runs a function that has the flag `no-writes`.", "what the function returns",
        Scripted::kFunction, "0.3.0"),
    row("function", "subcommand ...", -2, kContainer, "", "Function libraries.", "", {}, "0.2.0"),
    row("function|delete", "library-name", 3, kChanges, kAllFunctions,
        "Deletes a library on all nodes.", "OK", Scripted::kFunctionDelete, "0.3.0"),
    row("function|dump", "", 2, kAsksOthers, "O(n), n: bytes of all libraries",
        "Serializes all libraries, for FUNCTION RESTORE in ram or Redis.", "bulk",
        Scripted::kFunctionDump, "0.2.0"),
    row("function|flush", "[ASYNC | SYNC]", -2, kChanges, kAllFunctions,
        "Deletes all libraries on all nodes.", "OK", Scripted::kFunctionFlush, "0.2.0"),
    help_row("function|help"),
    row("function|kill", "", 2, 0, "O(1)",
        "Stops the long-running functions on this node. Nothing of them is applied, even if they "
        "have written.",
        "OK; `NOTBUSY` if there are none", kill, "0.3.0"),
    row("function|list", "[LIBRARYNAME pattern] [WITHCODE]", -2, kAsksOthers, kAllFunctions,
        "Lists the libraries and their functions, sorted by name.",
        "array of maps: library_name engine functions [library_code]", Scripted::kFunctionList,
        "0.2.0"),
    row("function|load", "[REPLACE] function-code", -3, kChanges | kDenyOom,
        "O(n), n: bytes of the library, and all functions",
        "Stores a library on all nodes. With REPLACE it replaces a library of the same name.",
        "bulk: the library's name", Scripted::kFunctionLoad, "0.3.0"),
    row("function|restore", "serialized-value [FLUSH | APPEND | REPLACE]", -3, kChanges | kDenyOom,
        "O(n), n: bytes of the libraries, and all functions",
        "Stores all the libraries from FUNCTION DUMP, or none. APPEND, the default, fails if one "
        "exists; REPLACE replaces it; FLUSH deletes all existing libraries.",
        "OK", Scripted::kFunctionRestore, "0.3.0"),
    row("function|stats", "", 2, 0, kAllFunctions,
        "Shows the longest-running function on this node, and how many libraries and functions "
        "this node has. It needs no quorum.",
        "map: running_script engines", stats, "0.2.0"),
};

}  // namespace functions_family
}  // namespace

std::span<const Command> function_library_commands() {
  return functions_family::kRows;
}

}  // namespace ram::resp
