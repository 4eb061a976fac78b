// What COMMAND and ACL derive from a row: its flags, its categories and the name of its group.
#include <algorithm>

#include "access/catalogue.h"
#include "base/check.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {

struct GroupNames {
  std::string_view name;
  std::string_view category;  // that its commands are in; empty: none
};

GroupNames names_of(Group group) {
  switch (group) {
    case Group::kConnection:
      return {"connection", "connection"};
    case Group::kString:
      return {"string", "string"};
    case Group::kBitmap:
      return {"bitmap", "bitmap"};
    case Group::kHash:
      return {"hash", "hash"};
    case Group::kList:
      return {"list", "list"};
    case Group::kSet:
      return {"set", "set"};
    case Group::kSortedSet:
      return {"sorted-set", "sortedset"};
    case Group::kStream:
      return {"stream", "stream"};
    case Group::kHyperLogLog:
      return {"hyperloglog", "hyperloglog"};
    case Group::kGeneric:
      return {"generic", "keyspace"};
    case Group::kTransactions:
      return {"transactions", "transaction"};
    case Group::kPubsub:
      return {"pubsub", ""};  // as in Redis, the flag kPubsub decides
    case Group::kScripting:
      return {"scripting", "scripting"};
    case Group::kServer:
      return {"server", ""};
    case Group::kRam:
      return {"ram", ""};
    case Group::kCluster:
      return {"cluster", ""};
  }
  RAM_CHECK(false);
}

bool is_refused_in_scripts(const Command& command) {
  if (command.is<std::monostate>()) return false;  // its subcommands decide
  return command.is_data_command() ? command.has(kRepliesRevision) : !command.has(kInScripts);
}

}  // namespace

std::string_view group_name(Group group) {
  return names_of(group).name;
}

std::vector<std::string_view> flags_of(const Command& command) {
  std::vector<std::string_view> flags;
  const auto add = [&flags](std::string_view name, bool is_set) {
    if (is_set) flags.push_back(name);
  };
  add("write", command.has(kWrite));
  add("readonly", command.has(kReadonly));
  add("denyoom", command.has(kDenyOom));
  add("admin", command.has(kAdmin));
  add("pubsub", command.has(kPubsub));
  add("noscript", is_refused_in_scripts(command));
  add("loading", command.has(kLoading));
  add("stale", command.has(kStale));
  add("fast", command.has(kFast));
  add("no_auth", command.has(kNoAuth));
  add("no_mandatory_keys", runs_script(command));
  add("movablekeys", command.keys.are_scattered || runs_script(command));
  return flags;
}

std::vector<std::string_view> categories_of(const Command& command) {
  access::CategorySet set = 0;
  const auto add = [&set](std::string_view category, bool is_in) {
    if (is_in) set |= access::category_of(category);
  };
  add(names_of(command.group).category, !command.is<std::monostate>());
  // As in Redis, +@read grants neither scripts nor commands for administrators.
  add("read", command.has(kReadonly) && command.group != Group::kScripting && !command.has(kAdmin));
  add("write", command.has(kWrite));
  add("pubsub", command.has(kPubsub));
  add("admin", command.has(kAdmin));
  add("dangerous", command.has(kAdmin));
  add(command.has(kFast) ? "fast" : "slow", true);
  for (std::string_view rest = command.extra_categories; !rest.empty();) {
    const std::string_view category = rest.substr(0, rest.find(' '));
    RAM_CHECK(access::category_of(category) != 0);
    add(category, true);
    rest.remove_prefix(std::min(category.size() + 1, rest.size()));
  }
  std::vector<std::string_view> categories;
  for (size_t i = 0; i < access::kCategories.size(); ++i) {
    if ((set >> i & 1U) != 0) categories.push_back(access::kCategories[i]);
  }
  return categories;
}

}  // namespace ram::resp
