#include "node/persistence/disk_reports.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <string>
#include <utility>

#include "base/reason.h"
#include "node/membership/voter_rules.h"
#include "node/peer/member_description.h"
#include "node/persistence/persistence.h"

namespace ram::node {
namespace {

bool is_own_disk_full(const LocalNode& node) {
  return node.persistence() != nullptr && node.persistence()->is_full();
}

bool is_own_log_nearly_blocked(const LocalNode& node) {
  return node.persistence() != nullptr && node.persistence()->is_nearly_blocked();
}

bool is_full(const DiskReport& report) {
  return report.state == DiskReport::State::kFull ||
         report.state == DiskReport::State::kNearlyBlocked;
}

std::string slow_disk_text(const LocalNode& node) {
  const auto limit = std::chrono::floor<std::chrono::seconds>(node.timeouts().disk_slow);
  return " is slow: a write has waited for more than " + std::to_string(limit.count()) +
         " s; check that volume, or replace the node";
}

}  // namespace

DiskStatus disk_status_of(const LocalNode& node, Instant /*now*/) {
  DiskStatus status = node.persistence() != nullptr ? node.persistence()->status() : DiskStatus();
  status.is_durable = node.has_replica() && is_durable(node.replica().committed());
  return status;
}

DiskStatus::State disk_state_of(const LocalNode& node, const consensus::Server& member,
                                Instant now) {
  if (member.id == node.id()) return disk_status_of(node, now).state;
  const auto full = node.full_until().find(member.id);
  if (full != node.full_until().end() && now < full->second) return DiskStatus::State::kFull;
  const auto described = decode_description(member.description);
  if (described && described->disk_pending) return DiskStatus::State::kPending;
  return described && described->disk ? DiskStatus::State::kOk : DiskStatus::State::kOff;
}

std::vector<std::string> slow_disk_reasons(const LocalNode& node, Instant now) {
  std::vector<std::string> reasons;
  for (const auto& [id, until] : node.slow_until()) {
    const consensus::Server* const server = node.replica().latest().find(id);
    if (now >= until || server == nullptr || server->role != consensus::Role::kVoter) continue;
    if (const auto description = decode_description(server->description)) {
      reasons.push_back("the disk of " + description->name + slow_disk_text(node));
    }
  }
  return reasons;
}

std::string full_disk_advice(const LocalNode& node, bool is_own) {
  if (is_own) return node.persistence()->full_advice();
  // Only that node knows its free space. A snapshot is no larger than the data.
  const disk::Sizes sizes;
  const uint64_t most = node.state_bytes() + sizes.segment_bytes + sizes.reserve_bytes;
  return "free some space there, up to " + std::to_string((most >> 20U) + 1) +
         " MiB, or delete keys, many with each command, possibly most of them: `ram status` on "
         "that node has both sizes";
}

// ---- full and slow disks ----

DiskReport::State DiskReports::own_state() const {
  if (is_own_log_nearly_blocked(node_)) return DiskReport::State::kNearlyBlocked;
  if (is_own_disk_full(node_)) return DiskReport::State::kFull;
  if (waited_ >= node_.timeouts().disk_slow) return DiskReport::State::kSlow;
  if (waited_ >= node_.timeouts().disk_delay) return DiskReport::State::kDelayed;
  return DiskReport::State::kOk;
}

// Only the time in which this node ran counts, because it may not have seen a finished sync yet.
void DiskReports::time_own_disk(Instant now) {
  const Persistence* const disk = node_.persistence();
  if (disk == nullptr) return;
  const Timeouts& timeouts = node_.timeouts();
  const Duration gap = std::min(now - std::exchange(last_beat_, now), timeouts.own_pause);
  const bool waits = std::exchange(last_progress_, disk->last_progress()) == disk->last_progress();
  const bool was_slow = waited_ >= timeouts.disk_slow;
  waited_ = waits && !disk->is_full() ? waited_ + gap : Duration();
  if (waited_ >= timeouts.disk_slow) {
    node_.slow_until()[node_.id()] = now + timeouts.no_quorum;
    if (was_slow) return;
    node_.log().warning("the disk of " + disk->found().directory + slow_disk_text(node_));
  } else if (was_slow && !waits) {
    node_.log().info("the disk has finished the write that was overdue");
  }
}

bool DiskReports::has_better_disk(NodeId member) const {
  if (node_.slow_until().contains(member)) return false;
  // As long as this leader takes records, the others commit them without its disk.
  return !delayed_until_.contains(member) || is_own_disk_full(node_) ||
         node_.persistence()->leader().is_holding();
}

void DiskReports::beat(Instant now, IsReachable is_reachable) {
  const consensus::Configuration& latest = node_.replica().latest();
  const auto is_gone = [&](const auto& entry) { return latest.find(entry.first) == nullptr; };
  std::erase_if(members_, is_gone);
  std::erase_if(queries_, is_gone);
  const auto has_expired = [&](const auto& entry) { return entry.second <= now; };
  std::erase_if(node_.full_until(), has_expired);
  std::erase_if(node_.slow_until(), has_expired);
  std::erase_if(delayed_until_, has_expired);
  std::erase_if(nearly_blocked_until_, has_expired);
  for (auto& [id, member] : members_) member.is_asked = false;

  time_own_disk(now);
  const DiskReport report{{}, own_state()};
  if (std::exchange(was_full_, is_full(report)) || report.state != DiskReport::State::kOk) {
    for (const consensus::Server& server : latest.servers) {
      if (server.id != node_.id()) node_.peers().post_to(server.id, report);
    }
  }
  const bool is_any_full = was_full_ || !node_.full_until().empty();
  write_refusal_ = is_any_full ? find_write_refusal(now, is_reachable) : Status();
  needs_large_deletes_ = is_any_full && needs_nearly_blocked_log(is_reachable);
}

bool DiskReports::have_full_disks_changed() {
  size_t count = node_.full_until().size() + nearly_blocked_until_.size();
  if (is_own_disk_full(node_)) count += is_own_log_nearly_blocked(node_) ? 2 : 1;
  return count != std::exchange(full_disks_, count);
}

bool DiskReports::needs_nearly_blocked_log(IsReachable is_reachable) const {
  if (is_own_log_nearly_blocked(node_)) return true;
  const consensus::Configuration& latest = node_.replica().latest();
  const auto has_room = [&](const consensus::Server& server) {
    return server.role == consensus::Role::kVoter && is_reachable(server.id) &&
           !nearly_blocked_until_.contains(server.id);
  };
  return !nearly_blocked_until_.empty() &&
         std::cmp_less(std::ranges::count_if(latest.servers, has_room), latest.majority());
}

Status DiskReports::find_write_refusal(Instant now, IsReachable is_reachable) const {
  const consensus::Configuration& latest = node_.replica().latest();
  std::string names;
  size_t writable = 0;
  for (const consensus::Server& server : latest.servers) {
    if (server.role != consensus::Role::kVoter) continue;
    if (disk_state_of(node_, server, now) != DiskStatus::State::kFull) {
      if (is_reachable(server.id)) ++writable;
    } else if (const auto description = decode_description(server.description)) {
      names += (names.empty() ? "" : ", ") + description->name;
    }
  }
  if (names.empty() || writable >= latest.majority()) {
    // The others would commit this node's writes, but it could not learn their results.
    const Persistence* const own = node_.persistence();
    if (own == nullptr || !own->is_blocked() || node_.leads()) return {};
    names = node_.options().name;
  }
  return with_reason(
      Reason::kDisksFull,
      Status::unavailable(std::string(kDiskFullOn) + names + "; " +
                          full_disk_advice(node_, is_own_disk_full(node_)) + "; not applied"));
}

void DiskReports::on_message(Instant now, const Peer& from, const Heading& heading,
                             const DiskReport& report) {
  if (!node_.accepts_from_member(from, heading)) return;
  // A delay counts for a while after the sync, so that a run of slow syncs is one condition.
  const Instant until = now + node_.timeouts().no_quorum;
  nearly_blocked_until_.erase(from.id);
  if (report.state == DiskReport::State::kNearlyBlocked) nearly_blocked_until_[from.id] = until;
  if (is_full(report)) {
    node_.full_until()[from.id] = until;
  } else if (report.state != DiskReport::State::kOk) {
    (report.state == DiskReport::State::kSlow ? node_.slow_until() : delayed_until_)[from.id] =
        until;
  } else {
    node_.full_until().erase(from.id);
    if (!report.synced && node_.leads()) node_.replica().lost(now, from.id);  // it has room again
  }
  Synced& member = members_[from.id];
  if (report.synced > member.index) member = {.index = report.synced};
}

// ---- waiting for syncs ----

void DiskReports::wait(bool local, size_t others, Instant deadline, SyncsDone done) {
  if (waits_.size() >= kMailboxCallsMax) return done(false, 0);
  waits_.push_back({node_.applied(), local, others, deadline, std::move(done)});
}

LogIndex DiskReports::synced_here() const {
  return node_.persistence() != nullptr ? node_.persistence()->synced() : LogIndex();
}

size_t DiskReports::synced_elsewhere(LogIndex index) const {
  const auto has_it = [&](const auto& member) { return member.second.index >= index; };
  return static_cast<size_t>(std::count_if(members_.begin(), members_.end(), has_it));
}

Instant DiskReports::end_waits(Instant now) {
  if (waits_.empty()) return kNever;
  const auto is_local = [here = synced_here()](const Wait& one) {
    return here && here >= one.index;
  };
  const auto kept = std::stable_partition(waits_.begin(), waits_.end(), [&](const Wait& one) {
    return now < one.deadline &&
           ((one.local && !is_local(one)) || synced_elsewhere(one.index) < one.others);
  });
  const std::vector<Wait> over(std::make_move_iterator(kept),
                               std::make_move_iterator(waits_.end()));
  waits_.erase(kept, waits_.end());
  for (const Wait& one : over) one.done(is_local(one), synced_elsewhere(one.index));
  Instant next = kNever;
  for (const Wait& one : waits_) next = std::min(next, one.deadline);
  return next;
}

void DiskReports::serve(Instant now) {
  std::erase_if(queries_, [&](const auto& entry) {
    const auto& [asker, query] = entry;
    // An entry that is not applied yet may be another leader's.
    const bool has_entry =
        node_.applied() >= query.index || node_.replica().term_at(query.index) == query.term;
    if (!has_entry || synced_here() < query.index) return false;
    node_.peers().post_to(asker, DiskReport{query.index, own_state()});
    return true;
  });
  end_waits(now);
  if (waits_.empty()) return;
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (server.id == node_.id()) continue;
    Synced& member = members_[server.id];
    if (member.index >= waits_.back().index || std::exchange(member.is_asked, true)) continue;
    if (has_disk(server.description) && !describes_copy(server.description)) {
      node_.peers().post_to(server.id, SyncQuery{node_.applied(), node_.applied_term()});
    }
  }
}

void DiskReports::on_message(Instant /*now*/, const Peer& from, const Heading& heading,
                             const SyncQuery& query) {
  if (node_.accepts_from_member(from, heading)) queries_.try_emplace(from.id, query);
}

}  // namespace ram::node
