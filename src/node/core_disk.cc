// How a NodeCore uses its data directory (persistence/persistence.h).

#include <algorithm>
#include <string>
#include <utility>

#include "node/core_inside.h"
#include "node/persistence/persistence.h"

namespace ram::node {

bool NodeCore::Inside::is_frozen() const {
  return persistence_ && persistence_->freezes_node();
}

bool NodeCore::Inside::turn_disk(Instant now) {
  persistence_->poll(now);
  if (!is_frozen()) {
    turn_restart(now);
    if (!membership_.spent()) return true;
  } else if (node_.has_replica() && persistence_->failure().ok()) {
    persistence_->connect_replica(now);
    persistence_->save_snapshots(now);
  }
  persistence_->start_jobs(now);
  give_back();
  return false;
}

void NodeCore::Inside::start_from_disk(Instant now) {
  LoadedState loaded = persistence_->take_loaded();
  remains_.add(node_.replace_machine(std::move(loaded.machine)));
  node_.slot().set_time(time_known());
  node_.slot().set_wall(node_.machine().time(), node_.machine().elapsed());
  listeners_.prepare_to_enter();
  node_.slot().replace(std::move(loaded.store));
  node_.set_applied(node_.machine().applied(), loaded.applied_term);
  node_.raise_stable(std::max(node_.applied(), loaded.raft.token.index));
  gate_.publish_applied(node_.applied());
  become_member(node_.machine().parameters());
  forget_above(node_.applied());  // of an earlier incarnation in this process
  node_.leader_watch().restart(now);
  node_.replica().restart(now, std::move(loaded.raft),
                          persistence_->is_logging() ? persistence_.get() : nullptr);
  listeners_.set_replaying(true);
  apply_up_to(node_.stable());
  listeners_.set_replaying(false);
  node_.log().info("loaded " + persistence_->found().directory + " up to log index " +
                   std::to_string(node_.log_end().last.value));
}

void NodeCore::Inside::wait_for_syncs(bool local, size_t others, Instant deadline, SyncsDone done) {
  next_call_deadline_ = std::min(next_call_deadline_, deadline);
  disk_reports_.wait(local, others, deadline, std::move(done));
  node_.wake();
}

void NodeCore::wait_for_syncs(Instant /*now*/, bool local, size_t others, Instant deadline,
                              SyncsDone done) {
  inside_->wait_for_syncs(local, others, deadline, std::move(done));
}

void NodeCore::save(FenceDone done) {
  if (Persistence* const disk = inside_->node().persistence()) return disk->save(std::move(done));
  done(Status::invalid("this node has no data directory; start it with --data-dir"));
}

DiskStatus NodeCore::disk_status(Instant now) const {
  return disk_status_of(inside_->node(), now);
}

Status NodeCore::failure() const {
  const Persistence* const disk = inside_->node().persistence();
  return disk != nullptr ? disk->failure() : Status();
}

}  // namespace ram::node
