// The removal of a member or of its vote, from the leader's decision until the change is made.
//
// The remaining members must commit the change. If one of them has just died, a graceful leave
// could cost the cluster its quorum. So a majority of them must first echo a round that was sent
// after the decision. A majority must also have the entries that were committed by then, or writes
// would stop until it has caught up. If that takes four election timeouts, a new round starts.
//
// One thread.
#pragma once

#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/ids.h"
#include "node/context.h"
#include "node/membership/obstacle.h"
#include "node/reads/fences.h"

namespace ram::node {

class Removal {
 public:
  // The member that is being removed, or none.
  NodeId member() const { return decided_ ? decided_->member : NodeId(); }
  // `member` is to be removed, and `rest` remains; none: another change leads to `rest`. Returns
  // true, and resets this object, once the change may be made.
  bool has_remaining_quorum(const Context& context, NodeId member,
                            const consensus::Configuration& rest, FenceRounds& rounds) {
    if (!decided_ || decided_->member != member ||
        context.now - decided_->since >= context.timeouts.removal) {
      decided_ = {member, rounds.announce(), context.now, context.replica.commit()};
    }
    if (!rounds.confirmed(decided_->round, rest, context.replica.id())) return false;
    const auto has_caught_up = [&](const consensus::Server& voter) {
      return voter.id == context.replica.id() ||
             context.replica.match(voter.id) >= decided_->commit;
    };
    if (count_voters(rest, has_caught_up) < rest.majority()) return false;
    decided_.reset();
    return true;
  }
  // Cancels the removal.
  void drop() { decided_.reset(); }

  // These track whether a membership change may be due before the next heartbeat, because one was
  // requested or a remaining member has answered.
  void hurry() { hurries_ = true; }
  void on_answer() { hurries_ |= decided_.has_value(); }
  bool take_hurry() { return std::exchange(hurries_, false); }

 private:
  struct Decided {
    NodeId member;
    Round round;  // the remaining members must echo it
    Instant since;
    LogIndex commit;
  };

  std::optional<Decided> decided_;
  bool hurries_ = false;
};

}  // namespace ram::node
