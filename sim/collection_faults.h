// Bugs that the simulator injects between its clients and a node, to see that the checkers of
// collections and blocking calls catch them.
#pragma once

namespace ram::sim {

struct CollectionFaults {
  bool skips_read_gate = false;  // a read under a lease ignores the pending writes of its keys
  bool pops_twice = false;       // a pop of a list takes effect twice, and is answered once
  bool skips_pop_guard = false;  // a guarded pop runs like a plain one
  bool undoes_partly = false;    // a step that fails keeps the effect of its first command
  bool skips_pending = false;    // a group read does not note its entries as pending
  // Of blocking calls:
  bool serves_what_it_saw = false;  // it gets the element that was first when its pop was sent
  bool skips_repair = false;        // a cancelled call does not push its elements back
  bool times_out_locally = false;   // it trusts its node's store without a read barrier
  bool ignores_queue = false;       // it does not wait for earlier calls
  bool tries_out_of_turn = false;   // a single try skips queues that have waiters
};

}  // namespace ram::sim
