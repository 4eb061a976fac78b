// The messages between nodes of different shards (docs/internals/shards.md). They name no
// destination.
//
// Values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/shard_admin.h"
#include "base/shard_rows.h"
#include "ram/node_status.h"

namespace ram::node {

// From the leader of a shard that has started.
struct ShardHint {
  static constexpr uint8_t kKind = 53;
  ClusterId deployment;
  bool is_reply = false;
  ShardRow sender;
  ShardMap map;
};

// A node of a waiting child asks its parent about the split.
struct SplitQuestion {
  static constexpr uint8_t kKind = 54;
  ClusterId deployment;
  std::string parent;
  ShardRow child;
  Revision revision;      // of the child's `self`
  bool is_ready = false;  // the sender leads the child
};

// The answer to a SplitQuestion.
struct SplitAnswer {
  static constexpr uint8_t kKind = 55;
  ClusterId split_id;
  Revision revision;        // of the question
  bool is_granted = false;  // otherwise the split was cancelled
};

// A node with --split-from asks whether its shard has started.
struct ShardProbe {
  static constexpr uint8_t kKind = 56;
  std::string name;
};

// From any member but a copy.
struct ShardProbeAnswer {
  static constexpr uint8_t kKind = 57;
  std::string name;
  bool has_started = false;
};

// A PUBLISH that the sender took.
struct ShardPublish {
  static constexpr uint8_t kKind = 58;
  ClusterId deployment;
  uint64_t number = 0;  // rises within the sender's incarnation
  std::string channel;
  std::string message;
};

inline constexpr size_t kShardHealthReasonBytesMax = 1'024;

// From the leader of any shard, even in doubt or without data. It is for reports only.
struct ShardCallMessage {
  static constexpr uint8_t kKind = 61;
  ShardCall call;
  std::optional<uint64_t> digest;  // shards/definitions_digest.h; none without `self`
  Term term;
  Health health = Health::kOk;
  std::string health_reason;
  std::vector<OtherShard::Node> nodes;
};

}  // namespace ram::node
