// The command table: one row for each command. Dispatch, ACL checks, COMMAND and the command
// reference (docs/reference/commands) all read it.
//
// Immutable after start-up; thread-safe.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "resp/registry/command.h"

namespace ram::resp {

// All rows, sorted by group and then by name. A container precedes its subcommands.
std::span<const Command> command_table();

// The row of a request, or of its subcommand if it has one. Null: unknown. Ignores case.
// Requires: `words` is not empty.
const Command* find_command(Words words);
// A row by its whole name, "get" or "client|list". Null: unknown.
const Command* find_command(std::string_view name);
// The command that a request with kWraps runs. Null: there is none, or it is unknown.
inline const Command* wrapped_command(const Command& command, Words words) {
  return command.has(kWraps) ? find_command(words.subspan(2)) : nullptr;
}

// Calls `each` with the row of each subcommand of `container`.
template <class Each>
void for_each_subcommand(const Command& container, Each each) {
  for (const Command& row : command_table()) {
    if (row.name.size() > container.name.size() && row.name.starts_with(container.name) &&
        row.name[container.name.size()] == '|') {
      each(row);
    }
  }
}

inline bool arity_fits(const Command& command, Words words) {
  // What stands in the row of a container without a handler is for its subcommands.
  if (command.is<std::monostate>()) return false;
  const auto count = static_cast<int>(words.size());
  return command.arity >= 0 ? count == command.arity : count >= -command.arity;
}

// Error lines, in Redis' words.
std::string unknown_command(Words words);
std::string wrong_arity(const Command& command);

// What COMMAND shows, in Redis' order: "write", "fast", ...; and "write", "string", "fast", ...
std::vector<std::string_view> flags_of(const Command& command);
std::vector<std::string_view> categories_of(const Command& command);
// Hints for cluster clients and proxies, such as "request_policy:all_shards".
std::vector<std::string_view> tips_of(const Command& command);

struct GroupInfo {
  Group group;
  std::string_view name;      // in COMMAND DOCS, and of its page in the command reference
  std::string_view category;  // the ACL category of its commands; empty: none
  std::string_view title;     // of that page
};
const GroupInfo& group_info(Group group);

// The rows of one source file.
struct Family {
  Group group;
  std::span<const Command> rows;
};
std::vector<Family> all_families();

constexpr Command row(std::string_view name, std::string_view syntax, int arity, uint32_t flags,
                      const KeySpecs& keys, std::string_view complexity, std::string_view summary,
                      std::string_view reply, Handler handler, std::string_view since = "0.1.0") {
  return {.name = name,
          .arity = arity,
          .flags = flags,
          .handler = handler,
          .keys = keys,
          .syntax = syntax,
          .since = since,
          .complexity = complexity,
          .summary = summary,
          .reply = reply};
}
// Without keys.
constexpr Command row(std::string_view name, std::string_view syntax, int arity, uint32_t flags,
                      std::string_view complexity, std::string_view summary, std::string_view reply,
                      Handler handler, std::string_view since = "0.1.0") {
  return row(name, syntax, arity, flags, {}, complexity, summary, reply, handler, since);
}

}  // namespace ram::resp
