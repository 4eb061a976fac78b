// Live migration: `ram load --follow`, `--cut-over` and `--abort`
// (docs/operating/migrate-from-redis.md).
//
// The loader is a replica of the source. All of its state is in the cluster, so any step can be
// repeated by another process, which stops the earlier one. Main thread only.
#pragma once

#include <chrono>
#include <string>

#include "cli/client/credentials.h"
#include "cli/follow/source_control.h"

namespace ram::cli {

struct MigrationOptions {
  std::string source;  // HOST:PORT
  SourceControl::Connect connect_to_source;
  std::string address;  // of any node
  Credentials credentials;
  bool cuts_over = false;
  bool writers_stopped = false;  // so the source needs no fence
  bool partial = false;
  std::chrono::milliseconds max_lag{};  // at which the cut-over may start
  std::string abort_command;            // for the user to type
};

// These return an ExitCode.
int follow_source(const MigrationOptions& options);
int abort_migration(const MigrationOptions& options);

}  // namespace ram::cli
