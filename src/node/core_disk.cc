// How a NodeCore uses its data directory (persistence/persistence.h).

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "node/membership/fixed_options.h"
#include "node/node_core.h"

namespace ram::node {

void NodeCore::start_from_disk(Instant now) {
  RAM_CHECK(!node_.has_replica());
  RAM_CHECK(!membership_.restart().is_withheld());
  LoadedState loaded = persistence_->take_loaded();
  remains_.add(node_.replace_machine(std::move(loaded.machine)));
  node_.slot().set_time(time_known());
  node_.slot().set_wall(node_.machine().stamps().last, node_.machine().elapsed());
  listeners_.prepare_to_enter();
  node_.slot().replace(std::move(loaded.store));
  node_.set_applied(node_.machine().applied(), loaded.applied_term);
  node_.raise_stable(std::max(node_.applied(), loaded.raft.token.index));
  gate_.publish_applied(node_.applied());
  const Found& found = persistence_->found();
  const bool is_alone = node_.starts() != 0 && found.members.servers.size() == 1 &&
                        found.members.find(node_.id()) != nullptr;
  become_member(parameters_to_resume_with(node_, loaded.raft, is_alone));
  forget_above(node_.applied());  // left by an earlier incarnation in this process
  node_.leader_watch().restart(now);
  node_.replica().restart(now, std::move(loaded.raft),
                          persistence_->is_logging() ? persistence_.get() : nullptr,
                          node_.draw_random());
  listeners_.set_replaying(true);
  is_replaying_ = true;
  apply_up_to(node_.stable());
  is_replaying_ = false;
  listeners_.set_replaying(false);
  node_.log().info("loaded " + persistence_->found().directory + " up to log index " +
                   std::to_string(node_.log_end().last.value));
}

void NodeCore::wait_for_syncs(bool local, size_t others, Instant deadline, SyncsDone done) {
  next_call_deadline_ = std::min(next_call_deadline_, deadline);
  disk_reports_.wait(local, others, deadline, std::move(done));
  node_.wake();
}

void NodeCore::save(FenceDone done) {
  if (persistence_) return persistence_->save(std::move(done));
  done(Status::invalid("this node has no data directory; start it with --data-dir"));
}

}  // namespace ram::node
