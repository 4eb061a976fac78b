// What an operator asks of a shard's leader, and what that leader reports.
//
// Plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "base/shard_rows.h"

namespace ram {

// The shard that a node belongs to. These fields are not in NodeOptions, because a program cannot
// embed a node of a shard.
struct ShardFlags {
  std::string name;  // empty: unsharded
  std::vector<std::string> split_from;
};

// A node that copies this shard's data, in order to become a node of another shard.
struct ShardCopy {
  std::string shard;
  std::string name;
  std::string waits_for;    // empty: it can be a founder now
  std::string client = {};  // the address that it will advertise
};

// A shard that has sent a hint, or a waiting child that has asked for its grant.
struct ShardCaller {
  ClusterId deployment;
  ShardRow row;
  bool is_waiting = false;
};

// What the leader of another cluster has reported about itself. It does so even if it is in doubt
// or has no data.
struct ShardCall {
  ClusterId deployment;  // 0 without `self`
  ShardRow row;
  ShardState state = ShardState::kNone;  // as served; kNone without `self`
  std::string called;                    // the shard that it means to reach; empty: any
  bool is_rival = false;  // it serves in another deployment, and has called this shard by its name

  bool operator==(const ShardCall&) const = default;
};

// Without `is_rival`, which the receiver decides.
void encode_shard_call(Writer& writer, const ShardCall& call);
ShardCall decode_shard_call(Reader& reader);

struct ShardReport {
  ClusterId cluster;
  ShardTable table;       // `self` has its stored state, also after a recovery
  bool in_doubt = false;  // also without `self`
  // Without `self`, its name is that of --shard, and its first slot and split id are 0.
  ShardRow own;
  std::vector<ShardCaller> callers;  // one for each split id
  Duration listened{};               // how long this node has been the leader; 0 if it is not
  std::vector<ShardCopy> copies;
  std::string why_cancelled;          // why the last split was cancelled, if this node cancelled it
  std::vector<ShardCall> calls = {};  // of the last kShardCallLifetime, one for each cluster
  // This node has no shard's data in memory or on disk, and is not receiving any.
  bool has_no_data = false;
};

struct ShardRequest {
  enum class Kind : uint8_t {
    kInit,   // gives a cluster without `self` this name and all slots
    kSplit,  // logs STOP
    kSet,    // logs `change`
  };
  Kind kind = Kind::kSet;
  // The request fails unless this and `change.expected` are still as in the report.
  ClusterId cluster;
  SetShard change;
  std::string name;    // kInit, kSplit
  uint16_t first = 0;  // kSplit: the child's first slot
  size_t nodes = 3;    // kSplit: the fewest founders
};

// A leader has heard all running shards after this long.
inline constexpr Duration kShardListenTime = std::chrono::seconds(2);
inline constexpr Duration kShardHintInterval = kShardListenTime / 2;  // and that of calls
inline constexpr Duration kShardCallLifetime = std::chrono::seconds(10);

}  // namespace ram
