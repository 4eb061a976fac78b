// Plans the repair of a shard in doubt. Such a shard may have forgotten a split, so it keeps only
// the slots that no other shard has started to serve. Its new epoch supersedes any shard within
// those slots that the repair has not found.
//
// The caller does the step that plan_repair() returns, notes the result in its RepairInput, and
// calls again. After any failed request it starts over with a new report. All requests are
// conditional, so a repair may be killed, repeated, or run twice at once.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/shard_admin.h"
#include "node/shards/restore_plan.h"
#include "ram/status.h"

namespace ram::node {

struct RepairInput {
  ShardReport own;                   // from the leader of the shard to repair
  std::vector<std::string> without;  // shards that need not answer
  bool accept_loss = false;
  // From the leaders of other clusters, each after a read barrier, and taken after `own`.
  std::vector<ShardReport> answers;
  std::vector<ShardRow> asked;
  std::vector<ClusterId> fenced;
  // Read before the answers. It orders this repair after those that no answer remembers.
  WallMs time{};
  // The next two list shards of `asked` whose leader has not answered.
  std::vector<ShardRow> empty;    // all members have answered, with has_no_data()
  std::vector<ShardRow> refused;  // a node has refused the login, the command or TLS
  bool has_definitions = false;
  std::optional<Restore> restore;  // implies `accept_loss`
};

struct RepairStep {
  enum class Kind : uint8_t {
    kDone,    // the shard is not in doubt
    kListen,  // start over after a pause
    kAsk,     // add `shard` to `asked`, and the report of its leader, if any, to `answers`
    kFence,   // send `request` to the leader of `shard`, and add `request.cluster` to `fenced`
    kSend,    // send `request` to the own leader, and start over
    // The next two are only for a shard without `self`, and each of their writes must be
    // conditional on `self` still being absent.
    // Make the shard's definitions equal to those that all `sources` share, deleting any others.
    // Without sources, take those of the dump. Then set `has_definitions`.
    kDefine,
    // Send `request` to the own leader, so that no key gets a revision that a
    // client may have kept. Load the dump's keys of `slots`, set `loaded_into` and `loaded` in the
    // Restore, and start over.
    kLoad,
  };
  Kind kind = Kind::kDone;
  ShardRow shard;
  ShardRequest request;
  ShardMap sources;
  SlotRange slots;
};

// An error tells the operator what to do first. kUnavailable: a shard has not answered.
Result<RepairStep> plan_repair(const RepairInput& input);

// Whether `node` is the report of a node of `shard` without data.
inline bool has_no_data(const ShardReport& node, const std::string& shard) {
  return node.has_no_data && node.own.name == shard;
}

// Plans `ram shard repair --also` for a shard that is not in doubt. Returns the requests for the
// leaders of `one` and of `other` that give each the row of the other.
Result<std::pair<ShardRequest, ShardRequest>> plan_introduction(const ShardReport& one,
                                                                const ShardReport& other);

}  // namespace ram::node
