// Who waits until so many other members have what was visible here when he asked.
//
// A leader knows what each has. Others ask it, again with each heartbeat; its answer is good for
// all who asked for that entry or an earlier one.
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

  // Calls `done` once: when `wanted` members have the log up to `index`, or at the deadline, with
  // how many do. Too many wait: at once.
  void add(LogIndex index, size_t wanted, Instant deadline, Done done);
  // Asks the leader, unless that is this node.
  void ask(const Context& context) const;
  void on_answer(const CopiesAnswer& answer);

  // Once in each pass: ends those who have enough.
  void turn(const consensus::Replica& replica);
  // Ends those who are past their deadline; returns the next one, or kNever.
  Instant expire(Instant now);
  // As if all were past it.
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

// How many members have the log up to `index`, without `but`. Requires: `replica` leads.
uint64_t copies_elsewhere(const consensus::Replica& replica, LogIndex index, NodeId but);

}  // namespace ram::node
