// Whose turn it is, when nodes want the same keys all the time.
//
// A node whose attempts are outrun again and again, since it is further from the leader than
// others, says so in a table of the system's own; the others then let it go ahead for some
// milliseconds. It is a hint, on which nothing rests.
//
// The thread of one worker.
#pragma once

#include <cstdint>
#include <string>

#include "base/clock.h"
#include "ram/attempt.h"
#include "ram/node.h"

namespace ram::resp {

class ScriptTurns {
 public:
  // `name` is that of no other. Node and clock outlive this.
  ScriptTurns(Node& node, const Clock& clock, uint64_t name)
      : node_(node), clock_(clock), name_(std::to_string(name)) {}

  // Before an attempt: waits while it is another's turn, but not for long.
  void give_way();
  // An attempt was outrun, for the so-manieth time.
  void on_outrun(uint32_t times);
  // Has the turn end with what `attempt` does, if there is one. Returns whether there is.
  bool take(Attempt& attempt) const;
  void on_done() { is_asked_ = false; }

 private:
  Node& node_;
  const Clock& clock_;
  const std::string name_;
  bool is_asked_ = false;
  uint64_t waited_for_ = 0;  // the revision of a turn: once is enough
};

}  // namespace ram::resp
