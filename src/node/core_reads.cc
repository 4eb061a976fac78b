// What readers of this node must wait for, and those that wait (docs/internals/read-leases.md R2,
// R8.1).

#include <algorithm>
#include <utility>

#include "consensus/entry_log.h"
#include "node/core_inside.h"

namespace ram::node {

void NodeCore::Inside::fence(Instant now, Instant deadline, Trust trust, FenceDone done) {
  if (const Status status = refusal(now); !status.ok()) return reads_.refuse(status, done);
  node_.wake();
  next_call_deadline_ = std::min(next_call_deadline_, deadline);
  reads_.ask(deadline, trust == Trust::kQuorum, std::move(done));
}

void NodeCore::Inside::wait_applied(Instant now, LogIndex index, Instant deadline, FenceDone done) {
  if (const Status status = refusal(now); !status.ok()) return reads_.refuse(status, done);
  index = std::min(index, std::max(node_.replica().last(), node_.replica().log().offset()));
  if (index > node_.applied()) {
    node_.wake();
    next_call_deadline_ = std::min(next_call_deadline_, deadline);
  }
  reads_.wait(index, node_.applied(), deadline, std::move(done));
}

// The log's entries from `from` on are new.
void NodeCore::Inside::stage(LogIndex from) {
  if (from <= touched_.last()) {
    forget_above(from.previous());
    own_.doubt();  // ours may have been among what was there
  }
  if (node_.leases().times().on) {
    touched_.note(node_.replica().log(), from, node_.slot().current());
  } else {
    touched_.pass_over(node_.replica().log());
  }
}

// What was in the log above `last` is not any more.
void NodeCore::Inside::forget_above(LogIndex last) {
  touched_.forget_above(last);
  reads_.forget_above(last);
}

}  // namespace ram::node
