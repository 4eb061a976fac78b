// The removal of a member or of its vote, from the decision of its leader until the change is made.
//
// The change is committed by those that remain. One of them may have died a moment ago: the cluster
// would be lost then, with a member that only wanted to go. So a majority of them answers something
// that was sent after the decision, first; who is slower than four election timeouts is asked anew.
//
// One thread.
#pragma once

#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/ids.h"
#include "node/context.h"
#include "node/reads/fences.h"

namespace ram::node {

class Removal {
 public:
  // Whom it is about; none: nobody.
  NodeId member() const { return decided_ ? decided_->member : NodeId(); }
  // `member` is to go, and `rest` to remain. True: the change may be made, and this is over.
  bool rest_is_there(const Context& context, NodeId member, const consensus::Configuration& rest,
                     FenceRounds& rounds) {
    if (!decided_ || decided_->member != member ||
        context.now - decided_->since >= context.timeouts.removal) {
      decided_ = {member, rounds.announce(), context.now};
    }
    if (!rounds.confirmed(decided_->round, rest, context.replica.id())) return false;
    decided_.reset();
    return true;
  }
  // Nobody is to go.
  void drop() { decided_.reset(); }

  // Whether a change of the members may be due before the next heartbeat: somebody asked for one,
  // or one of those that remain has answered.
  void hurry() { hurries_ = true; }
  void on_answer() { hurries_ |= decided_.has_value(); }
  bool take_hurry() { return std::exchange(hurries_, false); }

 private:
  struct Decided {
    NodeId member;
    Round round;  // that those who remain are to echo
    Instant since;
  };

  std::optional<Decided> decided_;
  bool hurries_ = false;
};

}  // namespace ram::node
