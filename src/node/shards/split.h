// A split from STOP to START or CANCEL, on both sides (docs/internals/shards.md). The child asks,
// and the parent's log decides.
//
// One thread.
#pragma once

#include <map>
#include <string>

#include "node/local_node.h"
#include "node/membership/membership.h"
#include "node/reads/fences.h"
#include "node/shards/hints.h"
#include "node/shards/shard_log.h"

namespace ram::node {

class Split {
 public:
  // The references outlive this object.
  Split(LocalNode& node, ShardLog& log, ShardHints& hints, Membership& membership,
        FenceAsker& barriers)
      : node_(node), log_(log), hints_(hints), membership_(membership), barriers_(barriers) {}

  // This node has become a member of the child.
  void on_forked(Instant now);
  // Call it after each heartbeat, message and change of the table, and in each pass of a waiting
  // child. Requires: a replica.
  void turn(Instant now);
  Instant next_deadline() const { return next_campaign_; }
  const std::string& why_cancelled() const { return why_cancelled_; }

  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const SplitQuestion& question);
  void on_message(Instant now, const Peer& from, const Heading& heading, const SplitAnswer& answer);

 private:
  void log_state();

  // As the child.
  void campaign(Instant now);
  void ask_parent(Instant now);
  void start(Instant now);

  // As the parent.
  bool is_undecided(const SplitQuestion& question) const;
  void decide(Instant now);
  void cancel(Instant now);
  void send_answer(const std::string& address, const SplitQuestion& question);

  LocalNode& node_;
  ShardLog& log_;
  ShardHints& hints_;
  Membership& membership_;
  FenceAsker& barriers_;

  ShardState logged_state_ = ShardState::kNone;
  Revision self_revision_;
  Instant self_since_{};  // when this node applied that revision

  Term forked_in_;
  Instant next_campaign_ = kNever;
  Duration campaign_gap_{};
  Instant next_question_{};
  bool was_ready_ = false;

  std::map<std::string, SplitQuestion> questions_;  // by address
  std::string why_cancelled_;
};

}  // namespace ram::node
