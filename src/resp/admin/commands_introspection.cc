// COMMAND: the command table, for programs.
#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/glob.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_arguments.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"
#include "resp/session/server_state.h"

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

void write_names(const std::vector<std::string_view>& names, std::string_view prefix,
                 Reply& reply) {
  reply.set(names.size());
  for (const std::string_view name : names) reply.simple(std::string(prefix).append(name));
}

void write_key_use(KeyUse how, Reply& reply) {
  constexpr std::pair<KeyUse, std::string_view> kNames[] = {
      {use::kRO, "RO"},          {use::kRW, "RW"},
      {use::kOW, "OW"},          {use::kRM, "RM"},
      {use::kAccess, "access"},  {use::kUpdate, "update"},
      {use::kInsert, "insert"},  {use::kDelete, "delete"},
      {use::kNotKey, "not_key"}, {use::kVariable, "variable_flags"}};
  std::vector<std::string_view> names;
  for (const auto& [bit, name] : kNames) {
    if ((how & bit) != 0) names.push_back(name);
  }
  write_names(names, "", reply);
}

// Writes the field `name` up to the header of its "spec", which has `fields` fields.
void begin_spec(std::string_view name, std::string_view type, size_t fields, Reply& reply) {
  reply.bulk(name);
  reply.map(2);
  reply.field("type", type);
  reply.bulk("spec");
  reply.map(fields);
}

void write_key_spec(const KeySpec& spec, Reply& reply) {
  const auto number = [&reply](std::string_view name, int value) {
    reply.bulk(name);
    reply.integer(int64_t{value});
  };
  reply.map(3);
  reply.bulk("flags");
  write_key_use(spec.use, reply);
  if (spec.keyword.empty()) {
    begin_spec("begin_search", "index", 1, reply);
    number("index", spec.start);
  } else {
    begin_spec("begin_search", "keyword", 2, reply);
    reply.field("keyword", spec.keyword);
    number("startfrom", spec.start);
  }
  if (spec.is_counted) {
    begin_spec("find_keys", "keynum", 3, reply);
    number("keynumidx", 0);
    number("firstkey", 1);
    number("keystep", spec.step);
  } else {
    begin_spec("find_keys", "range", 3, reply);
    number("lastkey", spec.last);
    number("keystep", spec.step);
    number("limit", spec.limit);
  }
}

// The first key, last key and step, which clients from before Redis 7 read.
void write_key_range(const KeySpecs& keys, Reply& reply) {
  KeySpecs shown = keys;
  if (keys.size() == 1 && keys.begin()->use == use::kNotKey) {
    KeySpec channels = *keys.begin();
    channels.use = use::kRead;
    shown = {channels};
  }
  for (const int number : {shown.first, shown.last, shown.step}) reply.integer(int64_t{number});
}

// Clients of Redis Cluster refuse to send a command without a key. They route RAM.ONCE by its
// token.
KeySpecs routing_keys(const Command& command, const FrontOptions& options) {
  if (options.redis_cluster && command.has(kWraps) && command.keys.size() == 0) {
    return one_key(use::kNotKey);
  }
  return command.keys;
}

// NOLINTNEXTLINE(misc-no-recursion): subcommands have none of their own
void write_info(const Command& command, const FrontOptions& options, Reply& reply) {
  const KeySpecs keys = routing_keys(command, options);
  reply.array(10);
  reply.bulk(command.name);
  reply.integer(int64_t{command.arity});
  write_names(flags_of(command), "", reply);
  write_key_range(keys, reply);
  write_names(categories_of(command), "@", reply);
  const std::vector<std::string_view> tips = tips_of(command);
  reply.set(tips.size());
  for (const std::string_view tip : tips) reply.bulk(tip);
  reply.set(keys.size());
  for (const KeySpec& spec : keys) write_key_spec(spec, reply);
  // In RESP3, Redis sends an array of subcommands, but an empty set for none.
  command.is_container() ? reply.array(count_subcommands(command)) : reply.set(0);
  if (command.is_container()) {
    for_each_subcommand(command, [&](const Command& row) { write_info(row, options, reply); });
  }
}

void command(ControlCall& call, Reply& reply) {
  const auto options = call.server().options();
  reply.array(count_commands());
  for (const Command& row : command_table()) {
    if (!row.is_subcommand()) write_info(row, *options, reply);
  }
}

void command_info(ControlCall& call, Reply& reply) {
  if (call.words.size() == 2) return command(call, reply);
  const auto options = call.server().options();
  reply.array(call.words.size() - 2);
  for (const std::string_view name : call.words.subspan(2)) {
    const Command* found = find_command(name);
    found == nullptr ? reply.null() : write_info(*found, *options, reply);
  }
}

// ---- DOCS ----

// The nth key argument belongs to the nth key spec, or to the last one. `keys_seen` counts them.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the brackets of a line of syntax
void write_arguments(const std::vector<Argument>& arguments, const KeySpecs& keys,
                     size_t& keys_seen, Reply& reply) {
  reply.array(arguments.size());
  for (const Argument& argument : arguments) {
    const size_t flags =
        size_t{argument.optional} + size_t{argument.multiple} + size_t{argument.multiple_token};
    const bool has_spec = argument.type == "key" && keys.size() > 0;
    reply.map(2 + size_t{has_spec} + size_t{!argument.token.empty()} + size_t{flags > 0} +
              size_t{!argument.parts.empty()});
    reply.field("name", argument.name);
    reply.field("type", argument.type);
    if (has_spec) reply.field("key_spec_index", uint64_t{std::min(keys_seen++, keys.size() - 1)});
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
    write_arguments(argument.parts, keys, keys_seen, reply);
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
  reply.field("group", group_info(command.group).name);
  reply.field("complexity", command.complexity);
  reply.field("syntax", command.syntax);
  if (!arguments.empty()) {
    reply.bulk("arguments");
    size_t keys_seen = 0;
    write_arguments(arguments, command.keys, keys_seen, reply);
  }
  if (subcommands == 0) return;
  reply.bulk("subcommands");
  reply.map(subcommands);
  for_each_subcommand(command, [&](const Command& row) { write_docs(row, reply); });
}

void command_docs(ControlCall& call, Reply& reply) {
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

bool names_keys(const Command& command) {
  return command.keys.any() || runs_script(command);
}

template <bool with_flags>
void command_getkeys(ControlCall& call, Reply& reply) {
  Words words = call.words.subspan(2);
  const Command* found = find_command(words);
  // RAM.IN and RAM.ONCE use the keys of the command that they run.
  while (found != nullptr && found->has(kWraps) && arity_fits(*found, words)) {
    words = words.subspan(2);
    found = find_command(words);
  }
  if (found == nullptr) return reply.error("ERR Invalid command specified");
  if (!names_keys(*found)) return reply.error("ERR The command has no key arguments");
  if (!arity_fits(*found, words)) {
    return reply.error("ERR Invalid number of arguments specified for command");
  }
  const std::optional<KeyUse> narrowed = found->needs(words).key_use;
  std::vector<std::pair<std::string_view, KeyUse>> keys;
  for_each_named_key(*found, words, [&](std::string_view key, KeyUse how) {
    keys.emplace_back(key, narrowed.value_or(how));
  });
  reply.array(keys.size());
  for (const auto& [key, how] : keys) {
    if (with_flags) reply.array(2);
    reply.bulk(key);
    if (with_flags) write_key_use(how, reply);
  }
}

// ---- the rest ----

void command_count(ControlCall&, Reply& reply) {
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

void command_list(ControlCall& call, Reply& reply) {
  const Filter shown = parse_filter(call.words.subspan(2));
  if (!shown) return reply.error(kSyntaxError);
  std::vector<std::string_view> names;
  for (const Command& row : command_table()) {
    if (shown(row)) names.push_back(row.name);
  }
  reply.array(names.size());
  for (const std::string_view name : names) reply.bulk(name);
}

constexpr uint32_t kAlways = kLoading | kStale | kInScripts;

const Command kRows[] = {
    row("command", "[subcommand ...]", -1, kAlways | kContainer, "O(n), n: commands",
        "Describes all commands, like COMMAND INFO.", "array", command)
        .also_in("connection"),
    row("command|count", "", 2, kAlways, "O(1)", "The number of commands.", "integer",
        command_count)
        .also_in("connection"),
    row("command|docs", "[name [name ...]]", -2, kAlways, "O(n), n: commands",
        "The documentation of commands: summary, since, group, complexity, syntax and arguments.",
        "map of maps", command_docs)
        .also_in("connection"),
    row("command|getkeys", "command [argument [argument ...]]", -4, kAlways, "O(n), n: arguments",
        "The keys in a request. The request is not run.", "array of bulks", command_getkeys<false>,
        "0.2.0")
        .also_in("connection"),
    row("command|getkeysandflags", "command [argument [argument ...]]", -4, kAlways,
        "O(n), n: arguments", "Like COMMAND GETKEYS, and also says how the command uses each key.",
        "array of pairs: the key, and its flags", command_getkeys<true>, "0.3.0")
        .also_in("connection"),
    help_row("command|help").also_in("connection"),
    row("command|info", "[name [name ...]]", -2, kAlways, "O(n), n: commands",
        "Describes commands: name, arity, flags, first key, last key, step, ACL categories, tips, "
        "key specs and subcommands.",
        "array", command_info)
        .also_in("connection"),
    row("command|list",
        "[FILTERBY PATTERN pattern | FILTERBY ACLCAT category | FILTERBY MODULE name]", -2, kAlways,
        "O(n), n: commands", "The names of commands and subcommands.", "array of bulks",
        command_list)
        .also_in("connection"),
};

}  // namespace introspection_family
}  // namespace

std::span<const Command> introspection_commands() {
  return introspection_family::kRows;
}

}  // namespace ram::resp
