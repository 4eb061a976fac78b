// Rebuilds the data of a directory without a node, for `ram dump --data-dir`: the snapshot, and
// then the whole log, as a recovery keeps it.
//
// After damage, a key may be missing or out of date, but it never gets a value that it did not
// have. So a transaction that follows a loss is applied only if its result cannot depend on what is
// lost: it overwrites its keys, or all keys that it names are known to be current. The one
// exception is a write that was refused because its user changed within the lost entries.
//
// Blocks. One thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/cluster_time.h"
#include "base/ids.h"
#include "disk/file_system.h"
#include "machine/wall_stamps.h"
#include "ram/status.h"
#include "store/store_slot.h"

namespace ram::node {

struct Rescued {
  std::unique_ptr<store::StoreSlot> slot = nullptr;
  machine::WallStamps stamps;
  ElapsedMs cluster_time{0};  // of the last write
  // What is damaged and what is missing, a line each. Empty: the data is whole.
  std::vector<std::string> problems = {};
  // What else the operator should know, such as the flushes that `before` can undo.
  std::vector<std::string> notes = {};
};

// `has_damaged_files`: `files` shows those named *.damaged, which have no manifest.
// With `before`, which is not 0, the data has exactly the log's writes of lower revisions.
//
// Errors: kInvalid with a whole message, if no data is readable, it is of a newer version, or the
// files do not have that state.
Result<Rescued> rescue(disk::FileSystem& files, bool has_damaged_files,
                       std::optional<Revision> before = std::nullopt);

}  // namespace ram::node
