#include "resp/exec/function_commands.h"

#include <bit>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "base/check.h"
#include "base/glob.h"
#include "resp/exec/function_store.h"
#include "resp/rdb/payload.h"

namespace ram::resp {
namespace {
namespace function_commands {

constexpr size_t kShownMax = 128;
constexpr size_t kLibrariesPerCheck = 32;

enum class Policy : uint8_t { kAppend, kReplace, kFlush };

// If `status` is a failure, writes it and returns true.
bool has_failed(const Status& status, Reply& reply) {
  if (!status.ok()) reply.error("ERR " + status.message());
  return !status.ok();
}

// Adds a library to `incoming`. False: the reply is written.
bool read_library(FunctionCall& call, std::string_view source, FunctionLibraries& incoming,
                  Reply& reply) {
  const Result<std::string> name = script::library_name(source);
  if (has_failed(name.status(), reply)) return false;
  const auto [library, is_new] = incoming.try_emplace(*name);
  if (!is_new) {
    reply.error("ERR Library '" + *name + "' already exists");
    return false;
  }
  library->second.source = source;
  if (!call.load(source, library->second.functions)) return false;
  if (library->second.functions.empty()) {
    reply.error("ERR No functions registered");
    return false;
  }
  return true;
}

// Stores all of `incoming`, or nothing. False: the reply is written.
bool install(FunctionCall& call, const FunctionLibraries& incoming, Policy policy,
             std::string_view quote, Reply& reply) {
  const FunctionLibraries stored = stored_libraries(call.attempt);
  FunctionLibraries result = incoming;
  for (const auto& [name, library] : stored) {
    if (policy == Policy::kFlush || result.emplace(name, library).second) continue;
    if (policy == Policy::kAppend) {
      std::string line = "ERR Library ";
      reply.error(line.append(quote).append(name).append(quote).append(" already exists"));
      return false;
    }
  }
  if (has_failed(check_libraries(result), reply)) return false;
  for (const auto& [name, library] : stored) {
    if (policy != Policy::kFlush && !incoming.contains(name)) continue;
    erase_library(call.attempt, name, library);
    call.has_changed = true;
  }
  for (const auto& [name, library] : incoming) {
    store_library(call.attempt, name, library);
    call.has_changed = call.has_added = true;
  }
  return true;
}

void load(FunctionCall& call, Reply& reply) {
  const Words options = call.words.subspan(2, call.words.size() - 3);
  for (const std::string_view option : options) {
    if (is_word(option, "REPLACE")) continue;
    return reply.error("ERR Unknown option given: " + std::string(option.substr(0, kShownMax)));
  }
  FunctionLibraries incoming;
  if (read_library(call, call.words.back(), incoming, reply) &&
      install(call, incoming, options.empty() ? Policy::kAppend : Policy::kReplace, "'", reply)) {
    reply.bulk(incoming.begin()->first);
  }
}

void restore(FunctionCall& call, Reply& reply) {
  if (call.words.size() > 4) {
    return reply.error("ERR unknown subcommand or wrong number of arguments for '" +
                       std::string(call.words[1]) + "'. Try FUNCTION HELP.");
  }
  Policy policy = Policy::kAppend;
  const std::string_view named = call.words.size() == 4 ? call.words[3] : "APPEND";
  if (is_word(named, "REPLACE")) {
    policy = Policy::kReplace;
  } else if (is_word(named, "FLUSH")) {
    policy = Policy::kFlush;
  } else if (!is_word(named, "APPEND")) {
    return reply.error(
        "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  }
  const Result<std::vector<std::string>> sources = rdb::functions_of_payload(call.words[2]);
  if (has_failed(sources.status(), reply)) return;
  FunctionLibraries incoming;
  for (const std::string& source : *sources) {
    if (!read_library(call, source, incoming, reply)) return;
    // A short source can register a mebibyte, so the limits cannot wait for the last library.
    if (incoming.size() % kLibrariesPerCheck != 0) continue;
    if (has_failed(check_libraries(incoming), reply)) return;
  }
  if (install(call, incoming, policy, "", reply)) reply.ok();
}

void flush(FunctionCall& call, Reply& reply) {
  const Words how = call.words.subspan(2);
  const bool is_known =
      how.empty() || (how.size() == 1 && (is_word(how[0], "SYNC") || is_word(how[0], "ASYNC")));
  if (!is_known) return reply.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  if (install(call, {}, Policy::kFlush, "", reply)) reply.ok();
}

void erase(FunctionCall& call, Reply& reply) {
  const FunctionLibraries stored = stored_libraries(call.attempt);
  const auto library = stored.find(std::string(call.words[2]));
  if (library == stored.end()) return reply.error("ERR Library not found");
  erase_library(call.attempt, library->first, library->second);
  call.has_changed = true;
  reply.ok();
}

void dump(const FunctionCall& call, Reply& reply) {
  std::vector<std::string_view> sources;
  for (const auto& [_, library] : stored_libraries(call.attempt)) sources.push_back(library.source);
  reply.bulk(rdb::functions_payload(sources));
}

void describe(const script::RegisteredFunction& function, Reply& reply) {
  reply.map(3);
  reply.field("name", function.name);
  reply.bulk("description");
  function.description ? reply.bulk(*function.description) : reply.null();
  reply.bulk("flags");
  reply.set(static_cast<size_t>(std::popcount(function.flags)));
  for (const std::string_view name : script::kFlagNames) {
    if ((function.flags & script::flag_named(name)) != 0) reply.simple(name);
  }
}

void list(const FunctionCall& call, Reply& reply) {
  bool with_code = false;
  std::optional<std::string_view> pattern;
  Args args(call.words, reply, 2);
  while (args.more()) {
    if (!with_code && args.flag("WITHCODE")) {
      with_code = true;
    } else if (!pattern && args.flag("LIBRARYNAME")) {
      args.require(args.more(), "ERR library name argument was not given");
      pattern = args.next();
    } else {
      return reply.error("ERR Unknown argument " + std::string(args.next().substr(0, kShownMax)));
    }
  }
  if (!args.finish()) return;
  FunctionLibraries libraries = stored_libraries(call.attempt);
  std::erase_if(libraries, [&](const auto& library) {
    return pattern && !glob_match_nocase(*pattern, library.first);
  });
  reply.array(libraries.size());
  for (const auto& [name, library] : libraries) {
    reply.map(with_code ? 4 : 3);
    reply.field("library_name", name);
    reply.field("engine", "LUA");
    reply.bulk("functions");
    reply.array(library.functions.size());
    for (const script::RegisteredFunction& function : library.functions) describe(function, reply);
    if (with_code) reply.field("library_code", library.source);
  }
}

}  // namespace function_commands
}  // namespace

void run_function_command(Scripted subcommand, FunctionCall& call, Reply& reply) {
  switch (subcommand) {
    case Scripted::kFunctionLoad:
      return function_commands::load(call, reply);
    case Scripted::kFunctionDelete:
      return function_commands::erase(call, reply);
    case Scripted::kFunctionFlush:
      return function_commands::flush(call, reply);
    case Scripted::kFunctionList:
      return function_commands::list(call, reply);
    case Scripted::kFunctionDump:
      return function_commands::dump(call, reply);
    case Scripted::kFunctionRestore:
      return function_commands::restore(call, reply);
    default:
      RAM_CHECK(false);
  }
}

}  // namespace ram::resp
