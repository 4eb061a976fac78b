// When a NodeCore lets a write that changes nothing go without a commit: only if this node would
// neither refuse nor hold that commit, so that clients get the same replies.

#include <algorithm>

#include "node/node_core.h"

namespace ram::node {

bool NodeCore::refuses_or_holds_writes() const {
  return membership_.departure().closed() || membership_.is_handing_over() ||
         !disk_reports_.write_refusal().ok() || waits_for_disk() ||
         own_reservations_.pauses_writes() || leadership_.grants.since() != kNever ||
         node_.replica().installing() || node_.machine().is_stopped() || is_ending_outage();
}

bool NodeCore::keeps_no_ops(const MemoryGate& gate, size_t window) {
  // Only a commit clears this node's silence mark.
  return persistence_->is_logging() && own_.has_room(window) && !refuses_or_holds_writes() &&
         !silence_marks_.is_marked(node_.incarnation()) && no_ops_.answer_or_keep(gate);
}

void NodeCore::publish_write_limit() {
  const size_t limit = refuses_or_holds_writes() ? 0 : memory_.known_limit(node_.slot().current());
  const size_t pending = own_.waiting_bytes() + static_cast<size_t>(own_.footprint().bound);
  node_.slot().set_write_limit(limit - std::min(limit, pending));
}

}  // namespace ram::node
