// Makes a dump (docs/formats/dump.md) from the data directory of a stopped node.
//
// Blocking; not thread-safe.
#pragma once

#include <optional>
#include <string>

#include "cli/backup/dump_shards.h"
#include "node/persistence/rescue.h"
#include "ram/status.h"

namespace ram::cli {

// Reads the directory into memory. With `damaged`, it reads the files *.damaged instead.
Result<node::Rescued> read_directory(const std::string& path, bool damaged,
                                     std::optional<Revision> before);

// May add to the problems of `data`.
Status dump_directory(node::Rescued& data, const DumpOutput& output);

}  // namespace ram::cli
