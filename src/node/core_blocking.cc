// NodeCore's implementation of Waiters::Port, which blocking calls use (blocking/waiters.h).

#include <memory>
#include <utility>

#include "node/node_core.h"

namespace ram::node {

bool NodeCore::is_leaving() const {
  return membership_.departure().closed();
}

uint64_t NodeCore::last_arrival() const {
  return own_.last_arrival();
}

bool NodeCore::has_unsent_writes(uint64_t arrival) const {
  return own_.has_waiting(arrival);
}

void NodeCore::submit_pop(Instant now, HeadroomBuffer transaction, uint64_t series,
                          WriteDone done) {
  const auto write = std::make_shared<SingleWrite>(std::move(transaction), kNever, std::move(done));
  write->allow_oom = true;
  write->queueing.goes_ahead = true;
  write->series = series;
  submit(now, write);
}

void NodeCore::submit_repair(HeadroomBuffer transaction, WriteDone done) {
  // A refused repair is submitted again in the same pass, so waking for it would spin.
  node_.wake_if(disk_reports_.write_refusal().ok() && !node_.no_quorum(next_heartbeat_));
  own_.add(std::move(transaction), kNever, std::move(done), /*allow_oom=*/true,
           /*is_reserved=*/false, {.goes_ahead = true});
}

void NodeCore::read_barrier(Instant now, Instant deadline, bool needs_quorum, FenceDone done) {
  fence(now, deadline, needs_quorum ? Trust::kQuorum : Trust::kLeader, std::move(done));
}

}  // namespace ram::node
