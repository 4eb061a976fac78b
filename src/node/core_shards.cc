// How a NodeCore drives the parts in shards/, and how a founder forks (docs/internals/shards.md).

#include <optional>
#include <string>
#include <utility>

#include "consensus/configuration_codec.h"
#include "consensus/saved_state.h"
#include "machine/record.h"
#include "node/node_core.h"
#include "node/peer/member_description.h"
#include "node/shards/copies.h"

namespace ram::node {
namespace {

// Connects in advance, so that no handshake delays the child shard's first election.
void connect_future_founders(LocalNode& node) {
  for (const consensus::Server& server : node.replica().latest().servers) {
    const std::optional<MemberDescription> member = decode_description(server.description);
    if (!member || server.id == node.id() || member->shard != node.options().shard) continue;
    node.peers().connect(member->address, Lane::kControl);
    node.peers().connect(member->address, Lane::kLog);
  }
}

bool is_listed_founder(const LocalNode& node) {
  return node.is_copy() && founders_of(node.machine()).find(node.id()) != nullptr;
}

}  // namespace

// A shard record is never held back, because STOP describes the members as they are now.
std::optional<LogIndex> NodeCore::append_shard_record(Instant now, SharedBytes record) {
  if (!node_.leads() || membership_.is_handing_over()) return std::nullopt;
  machine::stamp_record(record, node_.clock().wall(), count_time());
  return node_.replica().submit(now, std::move(record));
}

void NodeCore::beat_shards(Instant now) {
  shard_log_.expire(now);
  hints_.beat(now);
  if (shard_log_.table().self || !node_.options().shard.empty()) contacts_.beat(now);
  if (!shard_log_.table().self) return;
  are_shards_due_ = true;
  if (node_.is_copy()) connect_future_founders(node_);
}

bool NodeCore::on_shard_record(LogIndex index, Term term, Revision before) {
  are_shards_due_ = true;
  const uint64_t rise = node_.machine().revision() - before;
  shard_log_.on_applied(index, term, rise != 0);
  if (persistence_) persistence_->snapshots().skip_revisions(rise);
  has_served_ = has_served_ || term == raised_in_;
  must_fork_ = shard_log_.state() == ShardState::kStopped &&
               shard_log_.table().self_revision > before && is_listed_founder(node_);
  return must_fork_ || stop_if_wrong_shard();
}

// Stops a node whose --shard does not match its data, because it joined or resumed before it knew
// of the split. Otherwise it would answer reads of keys that have moved.
bool NodeCore::stop_if_wrong_shard() {
  const bool is_recovering = node_.machine().parameters().cluster != node_.cluster();
  std::string why = why_wrong_shard(shard_log_.table(), node_.options().shard);
  if (why.empty() || node_.is_copy() || is_recovering) return false;
  if (persistence_) {
    persistence_->on_wrong_shard(std::move(why));
  } else {
    membership_.discard_data(why);
  }
  return true;
}

void NodeCore::on_shard_snapshot() {
  if (stop_if_wrong_shard() || !node_.is_copy()) return;
  if (!shard_log_.table().self) {
    membership_.discard_data("the snapshot is older than `ram shard init`");
  } else if (is_listed_founder(node_)) {
    membership_.discard_data("this copy has missed the start of its split");
  }
}

void NodeCore::turn_shards(Instant now) {
  if (membership_.spent()) return;
  if (std::exchange(must_fork_, false)) fork_child(now);
  if (node_.leads()) raise_revision_to_clock(now);  // it may have waited for a record
  split_.turn(now);
  hints_.turn(now);
  are_shards_due_ = shard_log_.state() == ShardState::kWaiting || split_.next_deadline() != kNever;
}

// Every founder continues its log with the same entry after STOP: the child's first configuration.
// On disk, that entry is the fork record. Every vote and acknowledgement in the child shard is
// synced after it.
void NodeCore::fork_child(Instant now) {
  const LogIndex stop = node_.applied();
  const LogIndex first = stop.next();
  consensus::SavedState child;
  child.term = node_.replica().term();
  child.voted_for = node_.replica().voted_for();
  child.token = {first, node_.applied_term(), founders_of(node_.machine()), first};
  child.log.restart_after(first);
  const bool is_logging = persistence_ && persistence_->is_logging();
  if (is_logging) {
    persistence_->save_fork(first, {child.token.term, consensus::EntryKind::kChange,
                                    consensus::encode(child.token.configuration)});
  }

  snapshots_.abandon("this node has moved to another shard");
  reads_.fail_all(Status::unavailable("this node has moved to another shard; try again"));
  forget_above(stop);
  outbox_.discard();
  silence_marks_ = {};
  node_.full_until().clear();
  node_.freshness().restart();
  remains_.add(node_.replica().take_log());

  listeners_.prepare_to_enter();
  node_.machine().fork();
  node_.machine().apply_barrier(first);
  node_.set_applied(first, child.token.term);
  node_.set_stable(first);
  gate_.publish_applied(first);
  become_member(node_.machine().parameters());
  membership_.on_forked();
  node_.leader_watch().restart(now);
  node_.replica().restart(now, std::move(child), is_logging ? persistence_.get() : nullptr);
  node_.leases().follow(now, node_.replica());
  report_quorum(now);
  follow_leadership(now);
  split_.on_forked(now);
  node_.wake();
}

NodeStatus NodeCore::status(Instant now) const {
  NodeStatus status = reporter_.status(now, !hints_.callers().empty());
  if (node_.has_replica()) contacts_.report(now, status);
  report_memory(status);
  status.clock_stalls = clock_report_.stalls();
  return status;
}

ShardReport NodeCore::shard_report(Instant now) const {
  ShardReport report;
  if (!node_.has_replica()) {
    report.has_no_data = membership_.restart().is_over() && !snapshots_.is_fetching();
    if (report.has_no_data) report.own.name = node_.options().shard;
    return report;
  }
  report = shard_requests_.report(now);
  report.calls = contacts_.calls(now);
  // Only the leader can tell, because a follower may merely be behind.
  report.has_no_data = !report.table.self && shard_log_.leads();
  report.why_cancelled = split_.why_cancelled();
  return report;
}

void NodeCore::shard_admin(Instant now, ShardRequest request, Instant deadline, FenceDone done) {
  if (const Status status = refusal(now); !status.ok()) return done(status);
  shard_requests_.run(now, std::move(request), deadline, std::move(done));
}

}  // namespace ram::node
