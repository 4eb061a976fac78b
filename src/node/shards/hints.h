// How shards learn of each other (docs/internals/shards.md). A hint updates the map, finishes a
// split, or puts the shard in doubt.
//
// One thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/shard_admin.h"
#include "node/local_node.h"
#include "node/shards/shard_log.h"

namespace ram::node {

class ShardHints {
 public:
  // The references outlive this object.
  ShardHints(LocalNode& node, ShardLog& log) : node_(node), log_(log) {}

  // Call beat() with each heartbeat, and turn() after each hint or change of the table. Both
  // require a replica.
  void beat(Instant now);
  void turn(Instant now);
  void on_message(Instant now, const Peer& from, const Heading& heading, const ShardHint& hint);

  void note_caller(Instant now, const ShardCaller& caller);
  // The shards that have called since `since`. A shard in doubt remembers all callers.
  std::vector<ShardCaller> callers(Instant since = Instant::min()) const;
  // For how long this node has been the leader.
  Duration listened(Instant now) const;

 private:
  struct Call {
    ShardCaller caller;
    Instant at;
  };

  ShardHint own_hint(bool is_reply) const;
  void send(Instant now);
  void pass_to_leader(ShardHint hint);
  void warn_of(Instant now, const Peer& from, const ShardRow& row, const char* why);
  void log_news(Instant now, const ShardMap& heard);
  bool is_news(const ShardRow& row) const;

  LocalNode& node_;
  ShardLog& log_;
  ShardMap heard_;                   // rows received, and not yet compared with the table
  std::map<ClusterId, Call> calls_;  // by split id
  ShardRow sent_;
  Instant next_send_{};
  Instant next_warning_{};
  Instant leads_since_ = kNever;
};

}  // namespace ram::node
