// What a dump says about its shards: their slots, and their definitions (docs/formats/dump.md).
//
// A dump has the first shard's users and libraries as commands. Settings, and whatever differs in
// another shard, are in ECHO lines that precede those commands.
//
// Accepts any commands. Not thread-safe.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/shard_rows.h"
#include "cli/client/definitions.h"
#include "resp/protocol/args.h"

namespace ram::cli {

using DefinitionChange = std::pair<DefinitionName, std::optional<std::string>>;

// The word of the ECHO for one change, and its inverse.
std::string definition_echo(const DefinitionChange& change);
std::optional<DefinitionChange> parse_definition_echo(std::string_view word);

// The user or library that a command of a dump defines, if any. `words` are without RAM.IN.
std::optional<DefinitionChange> definition_in(resp::Words words);

class DumpedShards {
 public:
  // Reads the next command of the dump, without its RAM.IN. Returns the command that `shard` runs
  // in its place, which is valid until the next call. It is empty if the shard runs none.
  resp::Words step(resp::Words words, const std::string& shard = "");

  // The name and the slots of each shard. Empty for the dump of an unsharded cluster.
  const ShardMap& rows() const { return rows_; }
  bool has_slots(SlotRange range) const;
  // Its own if the dump has that shard, and otherwise the first shard's users and libraries.
  Definitions definitions_of(const std::string& shard) const;
  // Whether the dump was written without the right to list some users.
  bool lacks_users() const { return lacks_users_; }
  // The libraries, and perhaps users, that none of `shards` gets. Each is as in "user app of shard
  // b".
  std::vector<std::string> dropped_by(const std::vector<std::string>& shards,
                                      bool with_users) const;

 private:
  void add_row(std::string_view title);

  ShardMap rows_;
  Definitions first_;
  std::map<std::string, DefinitionChanges> changes_;  // by shard
  bool lacks_users_ = false;
  std::vector<std::string> command_;
  std::vector<std::string_view> words_;  // of command_
};

}  // namespace ram::cli
