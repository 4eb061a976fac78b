// What the blocking calls of a NodeCore need of it (blocking/waiters.h).

#include <utility>

#include "node/core_inside.h"

namespace ram::node {

bool NodeCore::Inside::is_leaving() const {
  return membership_.departure().closed();
}

void NodeCore::Inside::submit_pop(Instant now, HeadroomBuffer transaction, uint64_t series,
                                  WriteDone done) {
  submit(now, std::move(transaction), kNever, std::move(done), /*allow_oom=*/true, {}, {}, series);
}

void NodeCore::Inside::submit_repair(HeadroomBuffer transaction, WriteDone done) {
  node_.wake();
  own_.add(std::move(transaction), kNever, std::move(done), /*allow_oom=*/true);
}

void NodeCore::Inside::read_barrier(Instant now, Instant deadline, bool needs_quorum,
                                    FenceDone done) {
  fence(now, deadline, needs_quorum ? Trust::kQuorum : Trust::kLeader, std::move(done));
}

Waiters& NodeCore::waiters() {
  return inside_->waiters();
}

}  // namespace ram::node
