// A leadership transfer from this node to another voter.
//
// New records are held during the transfer, so that the target's log can catch up with this node's.
// They are held for half an election timeout plus a round trip, but never for more than a whole
// one, so that writes do not wait in vain.
//
// One thread.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/ids.h"
#include "node/context.h"

namespace ram::node {

// A voter that can take over from this leader.
struct Successor {
  NodeId id;
  int rank = 0;           // lower is better
  Duration round_trip{};  // zero if it is not known
};

class HandOver {
 public:
  // The best come first.
  using Successors = std::span<const Successor>;

  // Starts a transfer to `to`, or if that is none, to the first successor that is ready. Returns
  // false if a transfer is in progress, if no voter can take over now, or if one has just failed.
  bool begin(const Context& context, NodeId to, Successors successors);
  bool under_way() const { return under_way_.has_value(); }
  // Requires: under_way().
  void hold(SharedBytes record);
  // Call it once in each pass. If the transfer has failed, returns the held records, which the
  // caller must submit.
  std::vector<SharedBytes> turn(const Context& context, Successors successors);
  // Call it when this node has lost leadership. The held records are dropped, and their origins
  // resend them to the next leader.
  void end();

 private:
  struct UnderWay {
    NodeId to;  // none: the first voter that is ready
    Instant since;
    bool begun = false;  // Raft has started the transfer
  };

  std::optional<UnderWay> under_way_;
  std::vector<SharedBytes> held_;
  size_t held_bytes_ = 0;
  Instant next_{};  // the earliest time for the next attempt
};

}  // namespace ram::node
