#include "node/local_node.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>

#include "base/check.h"
#include "consensus/entry_log.h"
#include "machine/record.h"
#include "node/memory/bounds.h"
#include "node/shards/copies.h"

namespace ram::node {

LocalNode::LocalNode(CoreOptions options, store::StoreSlot& slot, const Clock& clock,
                     Network& network, Log& log, lease::Evidence evidence)
    : options_(std::move(options)),
      has_own_guard_(evidence != lease::Evidence::kNone),
      slot_(slot),
      clock_(clock),
      log_(log),
      random_(options_.seed),
      peers_(options_.id, network),
      timeouts_(options_.parameters.failover_after) {
  share_memory(options_.memory_bytes_max);
}

bool LocalNode::share_memory(size_t limit) {
  if (!options_.share_memory || std::exchange(shares_memory_limit_, limit) == limit) return false;
  shares_ = options_.share_memory(limit);
  options_.limits = limits_within(configured_limits_, shares_);
  return true;
}

void LocalNode::on_resize(size_t fitting_bytes) {
  options_.fitting_bytes = fitting_bytes;
  shares_memory_limit_.reset();
}

void LocalNode::resume_as(NodeId member, uint64_t starts) {
  RAM_CHECK(!replica_);
  RAM_CHECK(starts_ == 0);
  RAM_CHECK(starts > 0);
  id_ = member;
  starts_ = starts;
  has_disk_ = true;
  is_described_ = false;
  peers_.resume_as(member, starts);
}

void LocalNode::set_described() {
  RAM_CHECK(replica_ != nullptr);
  RAM_CHECK(!is_described_);
  is_described_ = true;
}

void LocalNode::enter(const machine::Parameters& parameters, consensus::Transport& transport,
                      consensus::StateMachine& listener, ReadGate& gate) {
  cluster_ = parameters.cluster;
  timeouts_ = Timeouts(parameters.failover_after);
  parameters_ = parameters;
  if (options_.on_enter) options_.on_enter(parameters);
  replica_ = std::make_unique<consensus::Replica>(
      id_, replica_options(), static_cast<uint32_t>(random_.next()), transport, listener);
  peers_.enter(cluster_, *replica_, timeouts_);
  gate.set_cluster(cluster_);
  const lease::Times times = options_.lease_times.value_or(lease::times_of(
      parameters.leases, parameters.failover_after, parameters.clock_drift_permille));
  const bool trusted = clock_trusted();  // asks the previous Leases, if any
  leases_.reset();                       // closes the read gate
  leases_ = std::make_unique<Leases>(id_, times, gate, trusted, options_.kernel);
  if (!is_described_) leases_->resume(clock_.now());
  if (is_copy() || options_.no_read_lease) leases_->release(clock_.now());  // no write waits for it
}

bool LocalNode::is_copy() const {
  return machine_ && machine_->shards().self ? is_copy_in(machine_->shards(), options_)
                                             : joins_parent_;
}

consensus::ReplicaOptions LocalNode::replica_options() const {
  consensus::ReplicaOptions options;
  options.election_timeout = timeouts_.election;
  options.heartbeat = timeouts_.heartbeat;
  options.heartbeat_gap_min = timeouts_.heartbeat_gap_min;
  options.resend_after = timeouts_.resend_message;
  options.own_pause = timeouts_.own_pause;
  options.install_timeout = timeouts_.snapshot_offer;
  options.inflight_bytes_max = options_.limits.replication_bytes;
  options.message_entries_max = options_.limits.message_entries;
  options.message_bytes_max = kMessageBytesMax;
  return options;
}

size_t LocalNode::state_bytes() const {
  const store::Store& store = slot_.current();
  return store.memory_bytes() - store.limbo_bytes();
}

LocalNode::LogEnd LocalNode::log_end() const {
  if (!slot_.has_data()) return {};
  if (replica_->installing()) return {applied_term_, applied_};
  return {std::max(replica_->term_at(replica_->last()), applied_term_),
          std::max(replica_->last(), applied_)};
}

// Requires: this node has a state machine, and the log that follows it.
Level LocalNode::level_in_log() const {
  Level level = machine_->level();
  const consensus::EntryLog& log = replica_->log();
  for (LogIndex index = applied_.next(); level < kLevelOfThis && index <= log.last(); ++index) {
    const consensus::LogEntry& entry = log.at(index);
    if (entry.kind != consensus::EntryKind::kRecord) continue;
    level = std::max(level, machine::RecordReader(entry.payload.view()).header().level);
  }
  return level;
}

// While a snapshot is being installed, the log that the lease vouched for is gone. The applied data
// remains, so the time up to which that was complete still counts.
Instant LocalNode::has_all_until(Instant now) const {
  if (!slot_.has_data()) return lease::kNoLease;
  const Instant complete = leases_->complete_until(now);
  return std::max(
      complete, replica_->installing() ? freshness_.shown_until() : freshness_.shown_by_barrier());
}

WallMs LocalNode::complete_until(Instant now) const {
  const Instant complete = has_all_until(now);
  if (complete == lease::kNoLease) return WallMs(0);
  return WallMs(static_cast<int64_t>(clock_.wall()) -
                std::chrono::duration_cast<std::chrono::milliseconds>(
                    std::max(now - complete, Duration::zero()))
                    .count());
}

}  // namespace ram::node
