#include "cli/load/dumped_shards.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "resp/exec/function_bootstrap.h"
#include "resp/protocol/dump_format.h"
#include "resp/protocol/numbers.h"

namespace ram::cli {
namespace {

using resp::kDumpSets;

constexpr std::string_view kDumpLacks = "ram dump lacks ";

// Removes the text up to the first `separator` from `text`, and returns it without that.
std::string_view take_field(std::string_view& text, std::string_view separator) {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), field.size() + separator.size()));
  return field;
}

}  // namespace

std::string definition_echo(const DefinitionChange& change) {
  if (!change.second) return std::string(kDumpLacks) + change.first.text();
  return std::string(kDumpSets) + change.first.text() + " " + *change.second;
}

std::optional<DefinitionChange> parse_definition_echo(std::string_view word) {
  const bool sets = word.starts_with(kDumpSets);
  if (!sets && !word.starts_with(kDumpLacks)) return std::nullopt;
  word.remove_prefix(sets ? kDumpSets.size() : kDumpLacks.size());
  const auto* const kind =
      std::ranges::find(kDefinitionKinds, take_field(word, " "), definition_kind_name);
  if (kind == std::end(kDefinitionKinds)) return std::nullopt;
  DefinitionChange change({*kind, std::string(take_field(word, " "))}, std::nullopt);
  if (sets) change.second = word;
  return change;
}

std::optional<DefinitionChange> definition_in(resp::Words words) {
  if (words.size() < 4) return std::nullopt;
  if (words[0] == "FUNCTION" && words[1] == "LOAD") {
    const Result<std::string> name = resp::name_of_library(words.back());
    if (!name.ok()) return std::nullopt;
    return DefinitionChange({DefinitionKind::kLibrary, *name}, std::string(words.back()));
  }
  if (words[0] != "ACL" || words[1] != "SETUSER" || words[3] != "reset") return std::nullopt;
  std::string rules;
  for (const std::string_view rule : words.subspan(4)) {
    rules.append(rules.empty() ? "" : " ").append(rule);
  }
  return DefinitionChange({DefinitionKind::kUser, std::string(words[2])}, rules);
}

resp::Words DumpedShards::step(resp::Words words, const std::string& shard) {
  if (std::optional<DefinitionChange> defined = definition_in(words)) {
    first_[defined->first] = defined->second.value_or("");
    return changes_[shard].contains(defined->first) ? resp::Words() : words;
  }
  if (words.size() != 2 || words[0] != "ECHO") return words;
  lacks_users_ |= words[1] == resp::kDumpWithoutUsers;
  if (words[1].starts_with(resp::kDumpShard)) add_row(words[1].substr(resp::kDumpShard.size()));
  const std::optional<DefinitionChange> change = parse_definition_echo(words[1]);
  if (!change) return words;
  if (rows_.empty()) {  // a setting of an unsharded cluster
    first_[change->first] = change->second.value_or("");
    return words;
  }
  changes_[rows_.back().name][change->first] = change->second;
  // A load deletes nothing, and changes no setting.
  if (rows_.back().name != shard || !change->second ||
      change->first.kind == DefinitionKind::kSetting) {
    return {};
  }
  command_ = definition_command(change->first, change->second);
  words_.assign(command_.begin(), command_.end());
  return words_;
}

void DumpedShards::add_row(std::string_view title) {
  const std::string_view name = take_field(title, ", slots ");
  const uint64_t first = resp::parse_u64(take_field(title, "-")).value_or(kSlotCount);
  const uint64_t last = resp::parse_u64(title).value_or(kSlotCount);
  if (!is_shard_name(name) || first > last || last >= kSlotCount || rows_.size() >= kShardsMax ||
      find_shard(rows_, name) != nullptr) {
    return;
  }
  rows_.push_back({.name = std::string(name),
                   .first = static_cast<uint16_t>(first),
                   .end = static_cast<uint16_t>(last + 1)});
}

bool DumpedShards::has_slots(SlotRange range) const {
  for (const ShardRow& row : rows_) {
    if (SlotRange{row.first, row.end}.contains(range.first)) range.first = row.end;
  }
  return rows_.empty() || range.first >= range.end;
}

Definitions DumpedShards::definitions_of(const std::string& shard) const {
  Definitions definitions = first_;
  const auto own = changes_.find(shard);
  if (own == changes_.end()) return definitions;
  for (const auto& [name, text] : own->second) {
    definitions.erase(name);
    if (text) definitions[name] = *text;
  }
  return definitions;
}

std::vector<std::string> DumpedShards::dropped_by(const std::vector<std::string>& shards,
                                                  bool with_users) const {
  std::set<std::pair<DefinitionName, std::string>> seen;
  for (const std::string& shard : shards) {
    for (const auto& definition : definitions_of(shard)) seen.emplace(definition);
  }
  std::vector<std::string> dropped;
  for (const ShardRow& row : rows_) {
    for (const auto& [name, text] : definitions_of(row.name)) {
      const bool counts = name.kind == DefinitionKind::kLibrary ||
                          (name.kind == DefinitionKind::kUser && with_users);
      if (counts && seen.emplace(name, text).second) {
        dropped.push_back(name.text() + " of shard " + row.name);
      }
    }
  }
  return dropped;
}

}  // namespace ram::cli
