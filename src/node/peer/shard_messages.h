// The messages between nodes of different shards (docs/internals/shards.md), and their bytes. They
// name no destination, and only nodes of level 3 read them.
//
// Values; pure functions.
#pragma once

#include <cstdint>
#include <string>

#include "base/codec.h"
#include "base/ids.h"
#include "base/shard_rows.h"

namespace ram::node {

// From the leader of a shard that has started. body := deployment:u64,u64 reply:u8 row map
struct ShardHint {
  ClusterId deployment;
  bool is_reply = false;
  ShardRow sender;
  ShardMap map;
};

// A node of a waiting child asks its parent about the split.
// body := deployment:u64,u64 parent:text row revision ready:u8
struct SplitQuestion {
  ClusterId deployment;
  std::string parent;
  ShardRow child;
  Revision revision;      // of the child's `self`
  bool is_ready = false;  // the sender leads the child
};

// body := split:u64,u64 revision granted:u8
struct SplitAnswer {
  ClusterId split_id;
  Revision revision;        // of the question
  bool is_granted = false;  // otherwise the split was cancelled
};

// A node with --split-from asks whether its shard has started. body := name:text
struct ShardProbe {
  std::string name;
};

// From any member but a copy. body := name:text started:u8
struct ShardProbeAnswer {
  std::string name;
  bool has_started = false;
};

// A PUBLISH that the sender took. body := deployment:u64,u64 number channel:text message:text
struct ShardPublish {
  ClusterId deployment;
  uint64_t number = 0;  // rises within the sender's incarnation
  std::string channel;
  std::string message;
};

namespace wire {

void write(Writer& out, const ShardHint& hint);
void write(Writer& out, const SplitQuestion& question);
void write(Writer& out, const SplitAnswer& answer);
void write(Writer& out, const ShardProbe& probe);
void write(Writer& out, const ShardProbeAnswer& answer);
void write(Writer& out, const ShardPublish& publish);

}  // namespace wire
}  // namespace ram::node
