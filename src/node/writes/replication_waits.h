// The callers that wait, as in Redis's WAIT, until a number of other members have every write that
// was visible here at the time of the call.
//
// The leader knows how much of the log each member has. Other nodes ask it, and ask again with each
// heartbeat. One answer serves all callers that wait for that entry or an earlier one.
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "base/clock.h"
#include "base/function_ref.h"
#include "base/ids.h"
#include "consensus/replica.h"
#include "node/context.h"
#include "node/peer/peer_message.h"

namespace ram::node {

class ReplicationWaits {
 public:
  using Done = std::function<void(size_t copies)>;

  // Calls `done` once, with the number of members that have the log up to `index`: when that
  // reaches `wanted`, or at the deadline. If too many callers wait already, it calls `done` at
  // once.
  void add(LogIndex index, size_t wanted, Instant deadline, Done done);
  // Asks the leader, unless that is this node.
  void ask(const Context& context) const;
  void on_answer(const CopiesAnswer& answer);

  // Call it once in each pass. It ends the waits that have enough copies.
  void turn(const consensus::Replica& replica);
  // Ends the waits that are past their deadline. Returns the next deadline, or kNever.
  Instant expire(Instant now);
  // Ends all waits, as if their deadlines had passed.
  void stop();

 private:
  struct Wait {
    LogIndex index;
    size_t wanted;
    Instant deadline;
    Done done;
    size_t reached = 0;
  };

  void end_if(FunctionRef<bool(const Wait&)> is_over);

  std::vector<Wait> waits_;  // by index
};

// How many members other than `but` have the log up to `index`. Requires: `replica` leads.
uint64_t copies_elsewhere(const consensus::Replica& replica, LogIndex index, NodeId but);

}  // namespace ram::node
