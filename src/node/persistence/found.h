// What a node found in its data directory.
//
// A value.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/level.h"
#include "node/core_options.h"
#include "node/peer/peer_message.h"
#include "node/persistence/disk_status.h"

namespace ram::node {

struct Found {
  std::string directory;
  DiskStatus::Start start = DiskStatus::Start::kEmpty;  // kResumed: the id may be kept
  ClusterId cluster;                                    // none: no data, or none that is readable
  std::vector<ClusterId> ancestors;                     // from which it was recovered
  NodeId member;
  bool has_state = false;            // a replica can start from it
  Level level = kLevelStoredMin;     // the highest of that state and of its log
  consensus::Configuration members;  // the latest that is readable
  std::string address;               // its own, in the latest that has it; empty: none has
  WallMs last_write{};
  std::optional<FoundingNote> bootstrap;  // the last step that was saved
  Former heir;                            // as passed to Persistence::give_up_id()
  std::string damage;                     // the file, the offset and the cause
  bool is_copy = false;                   // the data is that of the shard of --split-from
  std::string wrong_shard;                // why this node may not use the data with its --shard
};

}  // namespace ram::node
