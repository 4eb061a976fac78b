// Reads the definitions (cli/client/definitions.h) of a running shard, and changes them.
//
// Blocking; thread-safe. An error is kInvalid if trying again cannot help.
#pragma once

#include <string>
#include <vector>

#include "base/shard_rows.h"
#include "cli/client/definitions.h"
#include "cli/client/resp_client.h"
#include "cli/client/shard_client.h"
#include "ram/status.h"

namespace ram::cli {

// ACL LIST shows `default` with the passwords of the node's --password-file. A copy of that line
// would store them, and editing the file would no longer revoke them.
struct ShardDefinitions {
  Definitions listed;
  std::string stored_default;  // the rules without those passwords; empty if they were not read

  // Like `listed`, but `default` has its stored rules.
  Definitions stored() const;
  // Whether both are known to have different password files.
  bool has_other_password_file(const ShardDefinitions& other) const;
};

// Adds those of one kind to `found`.
Status read_definitions(RespClient& node, DefinitionKind kind, ShardDefinitions& found);
// Requires the `own` row of a leader's report. A waiting child cannot list its libraries.
Result<ShardDefinitions> read_definitions(const ShardClient& client, const ShardRow& shard,
                                          bool with_libraries = true);

// Makes one shard's definitions equal to `wanted`. Settings and `default` stay unless it has them.
struct DefinitionsCopy {
  ShardRow shard;  // the `own` row of its leader's report
  ShardDefinitions current;
  Definitions wanted;     // with the stored rules of `default`, not those of ACL LIST
  bool is_lost = false;   // the shard has no `self`, and each change must expect that

  // Fails if the user of `client` could not finish its work after the copy.
  Status check_not_locked_out(const ShardClient& client) const;
  // Adds a line for each change that it has made to `done`, as in "deleted user app".
  Status apply(const ShardClient& client, std::vector<std::string>& done) const;
};

DefinitionName own_user(const ShardClient& client);
DefinitionName default_user();

}  // namespace ram::cli
