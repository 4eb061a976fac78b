// COMMAND: what the commands are, for programs that ask.
#include <algorithm>
#include <functional>
#include <optional>
#include <vector>

#include "base/ascii.h"
#include "base/glob.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_arguments.h"
#include "resp/registry/command_categories.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"

namespace ram::resp {
namespace {
namespace introspection_family {

size_t count_subcommands(const Command& command) {
  size_t count = 0;
  if (command.is_container()) for_each_subcommand(command, [&](const Command&) { ++count; });
  return count;
}

size_t count_commands() {
  size_t count = 0;
  for (const Command& row : command_table()) count += row.is_subcommand() ? 0 : 1;
  return count;
}

// ---- INFO ----

// NOLINTNEXTLINE(misc-no-recursion): subcommands have none of their own
void write_info(const Command& command, Reply& reply) {
  reply.array(10);
  reply.bulk(command.name);
  reply.integer(int64_t{command.arity});
  size_t flags = 0;
  for (const auto& [flag, name] : flag_names()) flags += command.has(flag) ? 1 : 0;
  reply.set(flags);
  for (const auto& [flag, name] : flag_names()) {
    if (command.has(flag)) reply.simple(name);
  }
  reply.integer(int64_t{command.keys.first});
  reply.integer(int64_t{command.keys.last});
  reply.integer(int64_t{command.keys.step});
  const std::vector<std::string_view> categories = categories_of(command);
  reply.set(categories.size());
  for (const std::string_view category : categories) reply.simple("@" + std::string(category));
  reply.set(0);  // tips
  reply.set(0);  // key specifications
  reply.set(count_subcommands(command));
  if (command.is_container()) {
    for_each_subcommand(command, [&](const Command& row) { write_info(row, reply); });
  }
}

void write_all_info(Reply& reply) {
  reply.array(count_commands());
  for (const Command& row : command_table()) {
    if (!row.is_subcommand()) write_info(row, reply);
  }
}

void command(LocalCall&, Reply& reply) {
  write_all_info(reply);
}

void command_info(LocalCall& call, Reply& reply) {
  if (call.words.size() == 2) return write_all_info(reply);
  reply.array(call.words.size() - 2);
  for (const std::string_view name : call.words.subspan(2)) {
    const Command* found = find_command(name);
    found == nullptr ? reply.null() : write_info(*found, reply);
  }
}

// ---- DOCS ----

// NOLINTNEXTLINE(misc-no-recursion): as deep as the brackets of a line of syntax
void write_arguments(const std::vector<Argument>& arguments, Reply& reply) {
  reply.array(arguments.size());
  for (const Argument& argument : arguments) {
    const size_t flags =
        size_t{argument.optional} + size_t{argument.multiple} + size_t{argument.multiple_token};
    reply.map(2 + size_t{!argument.token.empty()} + size_t{flags > 0} +
              size_t{!argument.parts.empty()});
    reply.field("name", argument.name);
    reply.field("type", argument.type);
    if (!argument.token.empty()) reply.field("token", argument.token);
    if (flags > 0) {
      reply.bulk("flags");
      reply.set(flags);
      if (argument.optional) reply.simple("optional");
      if (argument.multiple) reply.simple("multiple");
      if (argument.multiple_token) reply.simple("multiple_token");
    }
    if (argument.parts.empty()) continue;
    reply.bulk("arguments");
    write_arguments(argument.parts, reply);
  }
}

// NOLINTNEXTLINE(misc-no-recursion): subcommands have none of their own
void write_docs(const Command& command, Reply& reply) {
  const size_t subcommands = count_subcommands(command);
  const std::vector<Argument> arguments = arguments_of(command);
  reply.bulk(command.name);
  reply.map(5 + size_t{!arguments.empty()} + size_t{subcommands > 0});
  reply.field("summary", command.summary);
  reply.field("since", command.since);
  reply.field("group", group_name(command.group));
  reply.field("complexity", command.complexity);
  reply.field("syntax", command.syntax);
  if (!arguments.empty()) {
    reply.bulk("arguments");
    write_arguments(arguments, reply);
  }
  if (subcommands == 0) return;
  reply.bulk("subcommands");
  reply.map(subcommands);
  for_each_subcommand(command, [&](const Command& row) { write_docs(row, reply); });
}

void command_docs(LocalCall& call, Reply& reply) {
  std::vector<const Command*> rows;
  if (call.words.size() == 2) {
    for (const Command& row : command_table()) {
      if (!row.is_subcommand()) rows.push_back(&row);
    }
  }
  for (const std::string_view name : call.words.subspan(2)) {
    if (const Command* found = find_command(name)) rows.push_back(found);
  }
  reply.map(rows.size());
  for (const Command* row : rows) write_docs(*row, reply);
}

// ---- GETKEYS ----

// Requires: the words fit its arity.
std::vector<std::string_view> keys_of(const Command& command, Words words) {
  std::vector<std::string_view> keys;
  for_each_key(command, words, [&keys](std::string_view key) { keys.push_back(key); });
  if (runs_script(command)) {
    const Words named = keys_of_script(words);
    keys.assign(named.begin(), named.end());
  }
  return keys;
}

void command_getkeys(LocalCall& call, Reply& reply) {
  Words words = call.words.subspan(2);
  // What it runs has them.
  if (is_word(words[0], "RAM.ONCE") && words.size() > 2) words = words.subspan(2);
  const Command* const found = find_command(words);
  if (found == nullptr) return reply.error("ERR Invalid command specified");
  if (found->keys.first == 0 && !runs_script(*found)) {
    return reply.error("ERR The command has no key arguments");
  }
  if (!arity_fits(*found, words)) {
    return reply.error("ERR Invalid number of arguments specified for command");
  }
  const std::vector<std::string_view> keys = keys_of(*found, words);
  reply.array(keys.size());
  for (const std::string_view key : keys) reply.bulk(key);
}

// ---- the rest ----

void command_count(LocalCall&, Reply& reply) {
  reply.integer(uint64_t{count_commands()});
}

// Whether COMMAND LIST shows a command; empty: the filter is wrong.
using Filter = std::function<bool(const Command&)>;
Filter parse_filter(Words words) {
  if (words.empty()) return [](const Command&) { return true; };
  if (words.size() != 3 || !is_word(words[0], "FILTERBY")) return {};
  const std::string_view wanted = words[2];
  if (is_word(words[1], "PATTERN")) {
    return [=](const Command& row) { return glob_match_nocase(wanted, row.name); };
  }
  if (is_word(words[1], "ACLCAT")) {
    return [=](const Command& row) {
      return std::ranges::any_of(categories_of(row),
                                 [=](std::string_view one) { return is_word(wanted, one); });
    };
  }
  // None comes from a module.
  if (is_word(words[1], "MODULE")) return [](const Command&) { return false; };
  return {};
}

void command_list(LocalCall& call, Reply& reply) {
  const Filter shown = parse_filter(call.words.subspan(2));
  if (!shown) return reply.error(kSyntaxError);
  std::vector<std::string_view> names;
  for (const Command& row : command_table()) {
    if (shown(row)) names.push_back(row.name);
  }
  reply.array(names.size());
  for (const std::string_view name : names) reply.bulk(name);
}

constexpr uint32_t kAlways = kLoading | kStale;

const Command kRows[] = {
    row("command", "[subcommand ...]", -1, kAlways | kContainer, "O(n), n: commands",
        "What all commands are.", "array", command),
    row("command|count", "", 2, kAlways, "O(1)", "How many commands there are.", "integer",
        command_count),
    row("command|docs", "[name [name ...]]", -2, kAlways, "O(n), n: commands",
        "What commands are for: summary since group complexity syntax arguments.", "map of maps",
        command_docs),
    row("command|getkeys", "command [argument [argument ...]]", -4, kAlways, "O(n), n: arguments",
        "Which words of a request are keys; it is not run.", "array of bulks", command_getkeys,
        "0.2.0"),
    help_row("command|help"),
    row("command|info", "[name [name ...]]", -2, kAlways, "O(n), n: commands",
        "What commands are: name arity flags first-key last-key step categories.", "array",
        command_info),
    row("command|list",
        "[FILTERBY PATTERN pattern | FILTERBY ACLCAT category | FILTERBY MODULE name]", -2, kAlways,
        "O(n), n: commands", "The names of commands and subcommands.", "array of bulks",
        command_list),
};

}  // namespace introspection_family
}  // namespace

std::span<const Command> introspection_commands() {
  return introspection_family::kRows;
}

}  // namespace ram::resp
