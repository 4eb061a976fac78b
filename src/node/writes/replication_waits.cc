#include "node/writes/replication_waits.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "node/peer/member_description.h"

namespace ram::node {

void ReplicationWaits::add(LogIndex index, size_t wanted, Instant deadline, Done done) {
  if (waits_.size() >= kMailboxCallsMax) {
    done(0);
    return;
  }
  waits_.push_back({index, wanted, deadline, std::move(done)});
}

void ReplicationWaits::ask(const Context& context) const {
  const NodeId leader = context.replica.leader();
  if (waits_.empty() || !leader || context.replica.is_leader()) return;
  context.peers.post_to(leader, CopiesRequest{waits_.front().index});
  if (waits_.back().index == waits_.front().index) return;
  context.peers.post_to(leader, CopiesRequest{waits_.back().index});
}

void ReplicationWaits::on_answer(const CopiesAnswer& answer) {
  for (Wait& wait : waits_) {
    if (wait.index > answer.index) continue;
    wait.reached = std::max(wait.reached, static_cast<size_t>(answer.count));
  }
}

void ReplicationWaits::turn(const consensus::Replica& replica) {
  if (waits_.empty()) return;
  if (replica.is_leader()) {
    for (Wait& wait : waits_) wait.reached = copies_elsewhere(replica, wait.index, replica.id());
  }
  end_if([](const Wait& wait) { return wait.reached >= wait.wanted; });
}

Instant ReplicationWaits::expire(Instant now) {
  end_if([now](const Wait& wait) { return wait.deadline <= now; });
  Instant next = kNever;
  for (const Wait& wait : waits_) next = std::min(next, wait.deadline);
  return next;
}

void ReplicationWaits::stop() {
  end_if([](const Wait&) { return true; });
}

// The callbacks run last, so they may safely call this object.
void ReplicationWaits::end_if(FunctionRef<bool(const Wait&)> is_over) {
  const auto kept = std::stable_partition(waits_.begin(), waits_.end(),
                                          [&](const Wait& wait) { return !is_over(wait); });
  const std::vector<Wait> over(std::make_move_iterator(kept),
                               std::make_move_iterator(waits_.end()));
  waits_.erase(kept, waits_.end());
  for (const Wait& wait : over) wait.done(wait.reached);
}

uint64_t copies_elsewhere(const consensus::Replica& replica, LogIndex index, NodeId but) {
  uint64_t count = 0;
  for (const consensus::Server& server : replica.latest().servers) {
    if (server.id == but) continue;
    const bool has_it = server.id == replica.id() || replica.match(server.id) >= index;
    // A copy for another shard will delete the keys of this one.
    if (has_it && !describes_copy(server.description)) ++count;
  }
  return count;
}

}  // namespace ram::node
