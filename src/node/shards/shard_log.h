// Reads the table `shards` as this node has applied it, and logs changes to it as the leader.
//
// All methods but stop() require a replica. One thread.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "base/shard_rows.h"
#include "node/local_node.h"
#include "node/membership/silence_marks.h"

namespace ram::node {

class ShardLog {
 public:
  // Appends a record at once and returns its index, or drops it.
  using Append = std::function<std::optional<LogIndex>(Instant now, SharedBytes record)>;

  // The references outlive this object.
  ShardLog(LocalNode& node, const SilenceMarks& marks, Append append)
      : node_(node), marks_(marks), append_(std::move(append)) {}

  const ShardTable& table() const { return node_.machine().shards(); }
  ShardState state() const { return node_.machine().served().state; }
  // Requires: the state is not kNone.
  const ShardSelf& self() const;
  // Requires: the state is kStopped or kGranted.
  const ShardSplit& split() const;
  bool is_in_doubt() const { return state() == ShardState::kNone || state() == ShardState::kDoubt; }
  bool has_started() const { return !is_in_doubt() && state() != ShardState::kWaiting; }
  ShardRow own_row() const;

  // This node leads, and has applied the entries of all earlier leaders.
  bool leads() const;
  // This node leads, and has also applied its own changes.
  bool may_propose() const { return leads() && proposals_.empty(); }
  // Logs a change that is based on the currently applied `self` row. The change may be lost.
  void propose(Instant now, std::optional<ShardSelf> next, ShardMap rows = {});
  // `done` may be null. OK: the change has taken effect.
  void submit(Instant now, const SetShard& change, Instant deadline, FenceDone done);

  // A `set shard` record was applied.
  void on_applied(LogIndex index, Term term, bool had_effect);
  // Call it with each heartbeat.
  void expire(Instant now);
  // The leader has changed, or this node stops.
  void stop();

 private:
  struct Proposed {
    LogIndex index;
    Term term;
    Instant deadline;
    FenceDone done;

    void end(const Status& status);
  };

  LocalNode& node_;
  const SilenceMarks& marks_;
  const Append append_;
  std::deque<Proposed> proposals_;
};

// The error of a request that names an older `self`.
Status shard_has_changed();

}  // namespace ram::node
