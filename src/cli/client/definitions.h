// The definitions of a shard: its users, its function libraries, and the settings that apply to all
// its nodes. Each shard has its own.
//
// Values and pure functions.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace ram::cli {

enum class DefinitionKind : uint8_t { kLibrary, kSetting, kUser };
inline constexpr DefinitionKind kDefinitionKinds[] = {
    DefinitionKind::kLibrary, DefinitionKind::kSetting, DefinitionKind::kUser};

// "library", "setting" or "user".
std::string_view definition_kind_name(DefinitionKind kind);

struct DefinitionName {
  DefinitionKind kind = DefinitionKind::kUser;
  std::string name;

  // As in "user app".
  std::string text() const { return std::string(definition_kind_name(kind)) + " " + name; }
  auto operator<=>(const DefinitionName&) const = default;  // NOLINT(modernize-use-nullptr)
};

// The source of each library, the value of each setting, and the rules of each user.
using Definitions = std::map<DefinitionName, std::string>;
// No text means that the definition is deleted.
using DefinitionChanges = std::map<DefinitionName, std::optional<std::string>>;

// The changes that turn `from` into `to`.
DefinitionChanges changes_between(const Definitions& from, const Definitions& to);

// The definitions that are equal in all of `shards`. Adds the names of the others to `differing`.
Definitions common_definitions(const std::vector<Definitions>& shards,
                               std::set<DefinitionName>& differing);

// The command that makes one change. Requires: a setting has a text.
std::vector<std::string> definition_command(const DefinitionName& name,
                                            const std::optional<std::string>& text);

}  // namespace ram::cli
