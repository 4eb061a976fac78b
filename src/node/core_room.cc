// How a NodeCore stays within its memory (docs/internals/memory.md).

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "consensus/entry_log.h"
#include "node/memory/bounds.h"
#include "node/node_core.h"

namespace ram::node {

void NodeCore::renew_shares() {
  if (!node_.share_memory(memory_.own_limit(node_.slot().current()))) return;
  own_.set_limits(node_.options().limits);
  snapshots_.backpressure().set_limits(node_.options().limits);
}

// A smaller room cannot wait for a claim on the log. At worst, that transfer starts again.
void NodeCore::on_resize(size_t fitting_bytes) {
  const bool has_shrunk = fitting_bytes < node_.options().fitting_bytes;
  node_.on_resize(fitting_bytes);
  if (has_shrunk) renew_shares();
}

void NodeCore::follow_shares(Instant now) {
  // A claim on the log keeps the bounds that it began with.
  const bool is_claimed = node_.has_replica() && claimed_log(now) != LogClaims::kNobody;
  if (!is_claimed) renew_shares();
  const MemoryShares& shares = node_.shares();
  listeners_.bound_history(shares.history);
  compactor_.set_ceiling(shares.data);
  memory_.set_shares(shares);
  end_large_dumps();
}

// A dump keeps old versions of the data alive. It is aborted well before those would make
// MemoryGate refuse writes, unless they fit into half of the memory that is free below the limit.
void NodeCore::end_large_dumps() {
  const size_t limit = memory_.limit().bytes;
  const size_t free = limit - std::min(limit, node_.state_bytes());
  node_.slot().end_views([&](size_t kept) {
    const size_t most = std::max(old_versions_max(node_, kept) / 4 * 3, free / 2);
    if (kept <= most) return Status();
    return Status::unavailable("writes during the dump have replaced more than " +
                               std::to_string(most >> 20U) +
                               " MiB of the data that it still needs; read faster, use a nearby "
                               "node or one with more memory, or dump when there are fewer writes");
  });
}

size_t NodeCore::loading_bytes() const {
  return snapshots_.arriving_bytes() + (persistence_ ? persistence_->loaded_bytes() : 0);
}

// A record that is in both the log and the watch history is counted as log.
void NodeCore::report_memory(NodeStatus& status) const {
  status.memory_data_bytes = node_.slot().held_bytes() + loading_bytes();
  status.memory_history_bytes = listeners_.history_bytes();
  if (!node_.has_replica()) return;
  const consensus::EntryLog& log = node_.replica().log();
  status.memory_log_bytes = log.bytes() + log.size() * kLogEntryOverheadBytes;
  status.memory_history_bytes -= std::min(listeners_.history_pinned_record_bytes(), log.bytes());
}

bool NodeCore::make_room_for_load(Instant now) {
  if (membership_.spent() || snapshots_.has_arrived()) return true;
  const size_t loaded = loading_bytes();
  if (loading_room_.must_drop(loaded)) drop_data();
  const bool must_wait = loading_room_.must_wait(now, loaded);
  snapshots_.pace_fetch(now, must_wait || (persistence_ && persistence_->snapshots().is_crowded()));
  return !must_wait;
}

void NodeCore::drop_data() {
  node_.log().warning("this node has dropped its old data, because the " +
                      std::string(snapshots_.is_fetching() ? "snapshot that it receives"
                                                           : "data directory that it loads") +
                      " does not fit beside it; it answers LOADING until that is complete");
  snapshots_.stop_sending("this node has dropped its data");
  node_.slot().end_views([](size_t /*kept*/) { return store::no_data(); });
  const store::Store& old = node_.slot().current();
  auto kept = std::make_unique<store::Store>(old.hash_seed());
  if (node_.has_machine()) {
    listeners_.on_state(node_.cluster(), node_.machine().revision());
    remains_.add(node_.replace_machine(node_.machine().without_data(*kept)));
  }
  keep_definitions(old, *kept);
  node_.slot().replace(std::move(kept));
  node_.wake();
}

// Requires: this member has dropped its data.
void NodeCore::beat_without_data(Instant now) {
  if (node_.leader()) {
    node_.peers().post_to(node_.leader(), DataDropped{node_.replica().term()});
  }
  // Another follower may still be sending the snapshot, which an election could need.
  const bool is_stranded =
      node_.no_quorum(now) && now - snapshots_.last_served_at() >= node_.timeouts().no_quorum;
  if (is_stranded && node_.has_disk()) membership_.load_directory_again();
}

}  // namespace ram::node
