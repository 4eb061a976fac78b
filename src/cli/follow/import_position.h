// The state and progress of a live migration. The cluster stores it with each batch, as the
// position of a LoadTarget.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cli/follow/write_settings.h"

namespace ram::cli {

enum class MigrationState : uint8_t {
  kFollowing,  // the source takes the writes
  kFencing,    // a cut-over has begun, and the source may refuse writes
  kDone,       // the cluster takes the writes; no other state follows
};

// A server that a cut-over may have fenced. It is stored before the fence is set.
struct Fence {
  std::string address;
  // Recognizes the server at another address. Empty: version 0.4 has stored the fence, and
  // `before` also stands for the server's replicas.
  std::string run_id;
  WriteSettings before;
};

struct ImportPosition {
  MigrationState state = MigrationState::kFollowing;
  std::string source;            // HOST:PORT
  std::string id;                // the replication id; empty until a snapshot is loaded completely
  uint64_t offset = 0;           // after the last complete command or transaction
  std::string database = "0";    // selected at `offset`: a partial resync does not repeat SELECT
  uint64_t writes = 0;           // that were made for the command or transaction after `offset`
  std::set<std::string> tables;  // in import mode
  bool cuts_over = false;        // the loader that stores the position is a --cut-over
  std::vector<Fence> fences;
  std::optional<std::vector<std::string>> replicas;  // the last --block-replicas that was given
  std::set<std::string> seen_replicas;               // that the source has listed at any time
  std::string run_id = {};  // of the process that has sent `id`; empty: unknown
  // The earlier values of `source`, each with its `run_id`.
  std::map<std::string, std::string> former_masters = {};

  // Adds to `seen_replicas`. Replicas that are no longer listed are dropped once there are many.
  void see_replicas(const std::vector<std::string>& listed);

  // One word, with commas between its fields: the first six members, two fields that only version
  // 0.4 filled, the tables, and NAME=VALUE for the other members. Nodes read the first three.
  std::string encode() const;
  static std::optional<ImportPosition> decode(std::string_view text);
};

}  // namespace ram::cli
