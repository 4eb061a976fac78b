#include "cli/client/definitions.h"

#include <sstream>

namespace ram::cli {

std::string_view definition_kind_name(DefinitionKind kind) {
  if (kind == DefinitionKind::kLibrary) return "library";
  return kind == DefinitionKind::kSetting ? "setting" : "user";
}

DefinitionChanges changes_between(const Definitions& from, const Definitions& to) {
  DefinitionChanges changes;
  for (const auto& [name, text] : from) {
    if (!to.contains(name)) changes[name] = std::nullopt;
  }
  for (const auto& [name, text] : to) {
    if (const auto old = from.find(name); old == from.end() || old->second != text) {
      changes[name] = text;
    }
  }
  return changes;
}

Definitions common_definitions(const std::vector<Definitions>& shards,
                               std::set<DefinitionName>& differing) {
  Definitions common = shards.empty() ? Definitions() : shards.front();
  for (const Definitions& shard : shards) {
    for (const auto& [name, text] : changes_between(shards.front(), shard)) {
      differing.insert(name);
      common.erase(name);
    }
  }
  return common;
}

std::vector<std::string> definition_command(const DefinitionName& name,
                                            const std::optional<std::string>& text) {
  if (name.kind == DefinitionKind::kSetting) return {"CONFIG", "SET", name.name, text.value_or("")};
  if (name.kind == DefinitionKind::kLibrary) {
    if (!text) return {"FUNCTION", "DELETE", name.name};
    return {"FUNCTION", "LOAD", "REPLACE", *text};
  }
  if (!text) return {"ACL", "DELUSER", name.name};
  std::vector<std::string> words = {"ACL", "SETUSER", name.name, "reset"};
  std::istringstream rules(*text);
  for (std::string rule; rules >> rule;) words.push_back(rule);
  return words;
}

}  // namespace ram::cli
