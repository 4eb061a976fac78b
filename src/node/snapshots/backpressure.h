// How members keep their logs for states on their way, and slow their writers for that, as their
// leader says; and what a leader says (log_claims.h).
//
// What the last leader kept its log for is of use to the next: so all keep theirs for a while after
// it has gone.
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

  // This node is a member by another log from now on.
  void enter(LogClaims::Rules rules) { claims_ = LogClaims(rules); }
  void set_limits(const CoreLimits& limits) { claims_.set_limits(limits); }
  // Somebody else leads, or nobody, or we do. `led`: this node did until now; `begins`: it does
  // from now on.
  void on_leadership(const Context& context, bool led, bool begins);

  // ---- a leader ----

  // `receiver` is sent the engine's token of `index`.
  void on_token(Instant now, NodeId receiver, LogIndex index) {
    claims_.on_token(now, receiver, index);
  }
  // What a joiner will need, or needs now that it has a state.
  void on_joiner(const Context& context, NodeId joiner, const JoinRequest& request,
                 JoinAnswer& answer);
  // Takes note of a transfer. Null: it may go on; else the receiver would have to begin again at
  // its end.
  const char* why_in_vain(const Context& context, NodeId source, const TransferReport& report);
  // `receiver` needs nothing any more.
  void end(NodeId receiver) { claims_.end(receiver); }
  // Once in each pass.
  void turn(const Context& context, const LogClaims::Surroundings& surroundings);
  // With each heartbeat: tells the others, while there is something to tell.
  void beat(const Context& context);
  // For whom writers are slowed; none: they are not.
  NodeId slowed_by() const { return slowed_ ? claims_.slowest() : NodeId(); }

  // ---- any member ----

  // The leader of our term says so.
  void on_pace(const Context& context, const Pace& pace);
  // Records of our own that may be on their way.
  size_t window(const Context& context) const;
  // A closed window still lets a record through now and then, so that no write times out. With a
  // short transfer log it does so only for little, and large records wait.
  bool may_trickle(Instant now) const { return now >= next_trickle_; }
  void on_trickle(const Context& context, size_t bytes);
  // Beyond the usual, the log is to be kept from this entry on; LogClaims::kNobody: it is not.
  // `leads`: this node does, and took note of it.
  LogIndex keep_log_from(const Context& context, bool leads) const;

 private:
  LogClaims claims_;
  size_t told_window_ = kRecordsInFlightMax;   // by us, leading
  LogIndex told_keep_;                         // the same; none: as ever
  bool slowed_ = false;                        // and said so
  size_t paced_window_ = kRecordsInFlightMax;  // by our leader
  Instant paced_until_ = Instant::min();
  LogIndex kept_from_ = LogClaims::kNobody;  // for claims that the last leader knew
  Instant kept_until_ = Instant::min();
  Instant next_trickle_ = Instant::min();
};

}  // namespace ram::node
