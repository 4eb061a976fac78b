// The file of `ram serve --bootstrap-from`: a dump of ram, or an RDB or append-only file of Redis.
//
// Blocking; thread-safe.
#pragma once

#include <cstdint>
#include <string>

#include "base/function_ref.h"
#include "cli/client/definitions.h"
#include "cli/load/load_sink.h"
#include "cli/load/load_survey.h"
#include "ram/status.h"

namespace ram::cli {

struct BootstrapFile {
  std::string path;
  // Of two files, the one whose time sorts later is more recent. It has no blanks. Empty: the file
  // is missing.
  std::string time;
  Survey survey;
};

// Checks that all of `path` can be loaded, which takes two passes. Errors: kInvalid.
Result<BootstrapFile> check_bootstrap_file(const std::string& path);

struct FedFile {
  uint64_t keys = 0;  // 0 for an append-only file
  uint64_t expired_keys = 0;
  Definitions settings;  // those that CONFIG SET had stored in an unsharded cluster
};

// Passes the commands to `sink`, which is flushed afterwards. `warn` gets what the operator should
// know. Errors: those of the sink; kInvalid if the file has changed since its check.
Result<FedFile> feed_bootstrap_file(const BootstrapFile& file, LoadSink& sink,
                                    FunctionRef<void(const std::string&)> warn);

}  // namespace ram::cli
