// Keeps a node from starving when several nodes keep writing the same keys, in a cluster below
// level 2. From that level on, reservations do this (script_reservations.h).
//
// A node that is further from the leader than others can lose every conflict. It then asks for a
// turn, in a system table, and the others let it go first for a few milliseconds. This is only a
// hint: correctness never depends on it.
//
// Use it only on the thread of one worker.
#pragma once

#include <cstdint>
#include <string>

#include "base/clock.h"
#include "ram/attempt.h"
#include "ram/node.h"

namespace ram::resp {

class ScriptTurns {
 public:
  // `name` must be unique. `node` and `clock` outlive this.
  ScriptTurns(Node& node, const Clock& clock, uint64_t name)
      : node_(node), clock_(clock), name_(std::to_string(name)) {}

  // Call it before an attempt. Waits for a short time while another worker has the turn.
  void give_way();
  // Call it after a conflict. `times` is the number of conflicts so far.
  void on_conflict_count(uint32_t times);
  // If this worker has asked for a turn, adds a write to `attempt` that ends it, and returns true.
  bool take(Attempt& attempt) const;
  void on_done() { is_asked_ = false; }

 private:
  Node& node_;
  const Clock& clock_;
  const std::string name_;
  bool is_asked_ = false;
  uint64_t waited_for_ = 0;  // the revision of a turn that was waited out, and is ignored now
};

}  // namespace ram::resp
