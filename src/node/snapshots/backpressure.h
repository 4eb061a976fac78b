// Log retention and backpressure during snapshot transfers. The leader decides how much of the log
// to keep and how much to slow writers (log_claims.h), and all members follow its decision.
//
// The next leader needs the entries that the last one kept. So all members keep them for a while
// after a leader change.
//
// One thread.
#pragma once

#include <cstddef>

#include "base/clock.h"
#include "base/ids.h"
#include "base/limits.h"
#include "node/context.h"
#include "node/peer/peer_message.h"
#include "node/snapshots/log_claims.h"

namespace ram::node {

class Backpressure {
 public:
  explicit Backpressure(LogClaims::Rules rules) : claims_(rules) {}

  // This node has entered a cluster with a new log.
  void enter(LogClaims::Rules rules) { claims_ = LogClaims(rules); }
  void set_limits(const CoreLimits& limits) { claims_.set_limits(limits); }
  // The leader has changed or was lost. `led`: this node was the leader until now. `begins`: it is
  // the new leader.
  void on_leadership(const Context& context, bool led, bool begins);

  // ---- as the leader ----

  // Raft is sending `receiver` the snapshot token of `index`.
  void on_token(Instant now, NodeId receiver, LogIndex index) {
    claims_.on_token(now, receiver, index);
  }
  // Claims the log entries that a joiner will need after its snapshot, or needs now that it has
  // one.
  void on_joiner(const Context& context, NodeId joiner, const JoinRequest& request,
                 JoinAnswer& answer);
  // Records the progress of a transfer. Returns null if it may continue. Otherwise returns the
  // reason why the receiver would need another snapshot after this one.
  const char* reason_to_abort(const Context& context, NodeId source, const TransferReport& report);
  uint64_t progress_of(FunctionRef<bool(NodeId receiver)> counts) const {
    return claims_.progress_of(counts);
  }
  // Releases the claim of `receiver` on the log.
  void end(NodeId receiver) { claims_.end(receiver); }
  // Once in each pass.
  void turn(const Context& context, const LogClaims::Surroundings& surroundings);
  // Call it with each heartbeat. Sends the window and the retained index to the other members,
  // while either is in effect.
  void beat(const Context& context);
  // The receiver for which writers are slowed, or none.
  NodeId slowed_by() const { return slowed_ ? claims_.slowest() : NodeId(); }

  // ---- any member ----

  // Applies the window and the retained index that the current leader has sent.
  void on_pace(const Context& context, const Pace& pace);
  // How many of its own records this node may have in flight.
  size_t window(const Context& context) const;
  // A closed window still lets a record through now and then, so that no write times out. With a
  // short transfer log, only small records get through, and large ones wait.
  bool may_trickle(Instant now) const { return now >= next_trickle_; }
  void on_trickle(const Context& context, size_t bytes);
  // The first entry to keep beyond the usual retention, or LogClaims::kNobody. `leads`: this node
  // is the leader, and LeaderWatch has recorded that.
  LogIndex keep_log_from(const Context& context, bool leads) const;

 private:
  LogClaims claims_;
  size_t told_window_ = kRecordsInFlightMax;   // last sent as the leader
  LogIndex told_keep_;                         // likewise; none: usual retention
  bool slowed_ = false;                        // the slowdown has been logged
  size_t paced_window_ = kRecordsInFlightMax;  // received from the leader
  Instant paced_until_ = Instant::min();
  LogIndex kept_from_ = LogClaims::kNobody;  // for claims that the last leader knew
  Instant kept_until_ = Instant::min();
  Instant next_trickle_ = Instant::min();
};

}  // namespace ram::node
