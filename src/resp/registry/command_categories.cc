#include "resp/registry/command_categories.h"

#include <algorithm>

namespace ram::resp {
namespace {

using std::string_view;

bool is_one_of(string_view name, std::initializer_list<string_view> names) {
  return std::ranges::find(names, name) != names.end();
}

}  // namespace

std::vector<string_view> categories_of(const Command& command) {
  // A container that only has subcommands is in none but the last.
  const bool runs = !std::holds_alternative<std::monostate>(command.handler);
  const auto in = [&](Group group) { return runs && command.group == group; };
  // What flags and groups do not say.
  const bool rules = command.has(kAdmin) || command.name == "role";
  const bool harms = is_one_of(command.name, {"flushall", "flushdb", "info", "keys", "restore"});
  const bool talks = command.name.starts_with("command") || command.name == "wait";

  std::vector<string_view> categories;
  const auto add = [&](string_view category, bool is_in) {
    if (is_in) categories.push_back(category);
  };
  add("keyspace", in(Group::kGeneric));
  // As in Redis, +@read grants no command that is for administrators.
  add("read", command.has(kReadonly) && !in(Group::kScripting) && !rules);
  add("write", command.has(kWrite));
  add("string", in(Group::kString));
  add("bitmap", in(Group::kBitmap));
  add("pubsub", in(Group::kPubsub) && command.name != "pubsub|help");
  add("admin", rules);
  add("fast", command.has(kFast));
  add("slow", !command.has(kFast));
  add("dangerous", rules || harms);
  add("connection", in(Group::kConnection) || talks);
  add("transaction", in(Group::kTransactions));
  add("scripting", in(Group::kScripting));
  return categories;
}

}  // namespace ram::resp
