// Finds out whether a failover has replaced the source of a migration.
//
// The source cannot tell: Sentinel demotes a replaced master only after about ten seconds, and
// until then it takes writes and no longer lists the promoted replica. So this asks every replica
// that the migration has seen, and may log in to.
//
// Blocking; not thread-safe.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cli/follow/follow.h"
#include "cli/follow/import_position.h"
#include "cli/follow/source_control.h"
#include "ram/status.h"

namespace ram::cli {

// Whether `other`, which was a replica of `source`, has a history that has replaced the source's.
bool has_replaced(const SourceState& other, const SourceState& source);

class SuccessorSearch {
 public:
  explicit SuccessorSearch(const MigrationOptions& options) : options_(options) {}

  // Fails with kInvalid if the source was replaced. `source` is not OK if it does not answer.
  Status check(const Result<SourceState>& source, const ImportPosition& position);
  // The same without the servers of silent(), each of which may cost a timeout.
  Status check_quickly(const Result<SourceState>& source, const ImportPosition& position);
  // The same on the connections of the last check.
  Status check_again(const SourceState& source);
  // HOST:PORT of the new master, if the last check has failed. Otherwise empty.
  const std::string& found() const { return found_; }
  // The addresses that have not answered, since check() began.
  const std::set<std::string>& silent() const { return silent_; }

 private:
  const MigrationOptions& options_;
  std::vector<SourceControl> servers_;
  std::set<std::string> silent_;
  std::string found_;
};

}  // namespace ram::cli
