// Live migration: `ram load --follow`, `--cut-over` and `--abort`
// (docs/operating/migrate-from-redis.md).
//
// The loader is a replica of the source. All of its state is in the cluster (import_position.h), so
// any step can be repeated by another process, which stops the earlier one. Main thread only.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/client/credentials.h"
#include "cli/follow/source_control.h"

namespace ram::cli {

struct MigrationOptions {
  std::string source;  // HOST:PORT
  SourceControl::Connect connect_to_source;
  bool has_plain_password = false;  // connect_to_source sends a password without TLS
  // The replicas to fence. Not set: those that the migration has stored, or else all.
  std::optional<std::vector<std::string>> replicas;
  std::string address;  // of any node
  Credentials credentials;
  bool cuts_over = false;
  bool writers_stopped = false;  // so the source needs no fence
  bool partial = false;
  std::chrono::milliseconds max_lag{};  // at which the cut-over may start
  // For the user to type.
  std::string cut_over_command;
  std::string abort_command;
  std::string copy_command;   // without --follow
  std::string users_command;  // loads the users of a file named FILE
  std::function<std::string(const std::string& master)> command_after_failover;
};

// These return an ExitCode.
int follow_source(const MigrationOptions& options);
int abort_migration(const MigrationOptions& options);

}  // namespace ram::cli
