// What a NodeCore reports about itself and the other members.

#include <algorithm>
#include <optional>
#include <utility>

#include "base/hex.h"
#include "node/core_inside.h"
#include "node/report/text.h"
#include "ram/version.h"

namespace ram::node {
namespace {

uint64_t whole_milliseconds(Duration duration) {
  return static_cast<uint64_t>(std::max<int64_t>(
      0, std::chrono::duration_cast<std::chrono::milliseconds>(duration).count()));
}

// What it says of itself.
std::optional<Member> describe(NodeId id, const std::string& description) {
  auto decoded = decode_description(description);
  if (!decoded) return std::nullopt;
  Member member;
  member.name = std::move(decoded->name);
  member.id = id.value;
  member.address = std::move(decoded->address);
  member.client = std::move(decoded->client);
  member.version = std::move(decoded->version);
  member.level = static_cast<uint64_t>(decoded->level);
  member.holds_level = decoded->holds;
  member.memory_bytes_max = decoded->memory_bytes_max;
  return member;
}

}  // namespace

// While a state is on its way the log that a lease spoke of is gone; what is visible is not.
Instant NodeCore::Inside::has_all_until(Instant now) const {
  const Instant complete = leases_->complete_until(now);
  return replica_->installing() ? std::max(complete, freshness_.shown_until()) : complete;
}

WallMs NodeCore::Inside::complete_until(Instant now) const {
  const Instant complete = has_all_until(now);
  if (complete == lease::kNoLease) return WallMs(0);
  return WallMs(static_cast<int64_t>(clock_.wall()) -
                static_cast<int64_t>(whole_milliseconds(now - complete)));
}

NodeStatus NodeCore::Inside::status(Instant now) const {
  NodeStatus status;
  status.name = options_.name;
  status.id = options_.id.value;
  status.version = kVersion;
  status.uptime_ms = whole_milliseconds(now - started_);
  status.memory_bytes = slot_.memory_bytes();
  memory_.report(replica_ ? &replica_->latest() : nullptr, slot_.current(), status);
  status.reads_local = gate_.counted_local();
  status.reads_waited = reads_.counts().waited;
  status.reads_asked = reads_.counts().asked;
  status.reads_refused = reads_.counts().refused;
  status.writes = writes_done_;
  status.lease_reason = why_no_lease(now);
  if (!replica_) {
    status.waiting_for =
        joining_.refusal().empty() ? founding_.waiting_for(now) : joining_.refusal();
    const std::vector<std::string> seen = founding_.members_seen(now);
    if (joining_.refusal().empty() && !seen.empty() && founding_.two_clusters(now).empty()) {
      status.waiting_for = "the cluster of " + seen.front() +
                           " to let this node in; if that node is in state no-quorum, run "
                           "`ram recover` there first (docs/operating/quorum-loss.md)";
    }
    if (fetching_.under_way()) status.waiting_for = fetching_.describe();
    return status;
  }
  status.cluster = text_of(cluster_);
  if (const auto& ancestors = machine_->parameters().ancestors; !ancestors.empty()) {
    status.ancestor = text_of(ancestors.front());
  }
  status.level = static_cast<uint64_t>(machine_->level());
  status.level_waits_for = what_level_waits_for();
  status.term = replica_->term().value;
  // The engine of a follower learns of a commit later than from the leader's stable index.
  status.commit = std::max({replica_->commit(), applied_, leader_watch_.told_commit()}).value;
  status.stable = stable_.value;
  const Instant lease_end = leases_->lease_end();
  status.lease = now < lease_end;
  if (status.lease) status.lease_ms = whole_milliseconds(lease_end - now);
  status.complete_until_ms = static_cast<int64_t>(complete_until(now));
  if (freshness_.shown_until() != lease::kNoLease) {
    status.age_ms = static_cast<int64_t>(whole_milliseconds(now - freshness_.shown_until()));
  }
  status.applied = applied_.value;
  status.revision = machine_->revision().value;
  status.expired_keys = machine_->expired_keys();
  const consensus::Configuration& members = replica_->latest();
  report_delays(status);
  status.members = members.servers.size();
  status.voters = members.voters();
  report_health(status);
  if (const consensus::Server* server = members.find(no_quorum(now) ? NodeId() : leader())) {
    if (const auto description = decode_description(server->description)) {
      status.leader = description->name;
    }
  }
  const consensus::Server* self = members.find(options_.id);
  const bool votes = self != nullptr && self->role == consensus::Role::kVoter;
  if (leads()) {
    status.role = NodeRole::kLeader;
  } else if (votes) {
    status.role = NodeRole::kFollower;
  } else {
    status.role = self != nullptr ? NodeRole::kStandby : NodeRole::kJoining;
  }
  if (departure_.begun()) {
    status.state = NodeState::kLeaving;
    status.waiting_for = leads() ? "another member to take over" : "the leader to let this node go";
  } else if (no_quorum(now) && is_member()) {
    status.state = NodeState::kNoQuorum;
    status.waiting_for = "a leader: " + why_no_quorum(now);
  } else if (no_quorum(now)) {
    // That it is among the members as it knows them may have been undone.
    status.waiting_for = joining_.refusal().empty()
                             ? "a leader that lets this node in: " + why_no_quorum(now)
                             : joining_.refusal();
  } else if (self != nullptr && !votes && standbys_will_vote() && !replica_->installing() &&
             leader_watch_.told_commit() > LogIndex(applied_.value + kRecordsInFlightMax)) {
    status.waiting_for = "what it missed, " +
                         std::to_string(leader_watch_.told_commit() - applied_) +
                         " entries of the log";
  } else if (self == nullptr || (!votes && standbys_will_vote())) {
    status.waiting_for =
        joining_.refusal().empty() ? "promotion: the leader lets this node in" : joining_.refusal();
  } else if (!leader() || (leads() && !replica_->barrier_committed())) {
    status.waiting_for = "a leader";
  } else if (replica_->installing()) {
    status.waiting_for =
        fetching_.under_way() ? fetching_.describe() : "the state, from another member";
  } else if (!leads() && applied_ < leader_watch_.missed_up_to()) {
    status.waiting_for = "what it missed, " +
                         std::to_string(leader_watch_.missed_up_to() - applied_) +
                         " entries of the log";
  } else {
    status.state = NodeState::kOk;
    if (members.voters() == 2) {
      status.waiting_for = "a third voter: with two, the loss of either stops the cluster";
    }
  }
  return status;
}

NoLease NodeCore::Inside::why_no_lease(Instant now) const {
  if (!replica_) return NoLease::kJoining;
  if (!leases_->times().on) return NoLease::kOff;
  if (now < leases_->lease_end()) return NoLease::kHolds;
  if (!leases_->clock_trusted()) return NoLease::kClock;
  if (replica_->installing()) return NoLease::kInstalling;
  if (replica_->latest().find(options_.id) == nullptr) return NoLease::kJoining;
  if (!leader() || no_quorum(now)) return NoLease::kNoLeader;
  if (!leads()) return NoLease::kNotGranted;
  return replica_->barrier_committed() ? NoLease::kNoMajority : NoLease::kNotReady;
}

// Requires: this node leads, and `member` is another.
NoLease NodeCore::Inside::why_no_lease(Instant now, NodeId member) const {
  const lease::LeaderLease& leader = leases_->leader();
  if (!leases_->times().on) return NoLease::kOff;
  if (leader.leased(now, member)) return NoLease::kHolds;
  if (!leader.has_entered(member) || admission_.silent(now, member)) return NoLease::kSilent;
  if (!leader.wants_lease(member)) return NoLease::kNotAsked;
  if (!leases_->ready(now)) return NoLease::kLeaderHasNone;
  if (leader.lags(member)) return NoLease::kLags;
  if (leader.readmitted_in(now, member) > Duration::zero()) return NoLease::kReadmission;
  return leader.match(member) < stable_ ? NoLease::kBehind : NoLease::kNotGranted;
}

void NodeCore::Inside::report_delays(NodeStatus& status) const {
  if (!leads()) return;
  const lease::LeaderLease& leader = leases_->leader();
  Duration delays{};
  for (const consensus::Server& server : replica_->latest().servers) {
    delays += leader.delayed_by(server.id);
    if (server.id != leader.waiting_for()) continue;
    if (const auto description = decode_description(server.description)) {
      status.delayed_by = description->name;
    }
  }
  status.delayed_ms = whole_milliseconds(delays);
  // Of a joiner it is the address that tells most.
  const NodeId slow = pacing_.slowed_by();
  if (slow && status.delayed_by.empty()) status.delayed_by = peers_.address_of(slow);
}

// A second voter would only be one more whose loss stops the cluster: two are promoted together.
bool NodeCore::Inside::standbys_will_vote() const {
  const consensus::Configuration& members = replica_->latest();
  return members.voters() < machine_->parameters().voters_max &&
         (members.voters() > 1 || members.servers.size() > 2);
}

// A follower shows the others as its leader reports them, and as up while it knows nothing else.
MemberState NodeCore::Inside::state_of(Instant now, const consensus::Server& member) const {
  if (member.id == options_.id) {
    return departure_.begun() ? MemberState::kLeaving : MemberState::kUp;
  }
  if (view_.unreachable_since(member.id)) return MemberState::kSilent;
  if (!leads()) {
    const MemberStatus* const reported = view_.leaders_status_of(now, member.id);
    const bool applies = reported != nullptr && reported->state != MemberState::kSilent;
    return applies ? reported->state : MemberState::kUp;
  }
  if (admission_.leaving(member.id)) return MemberState::kLeaving;
  const bool has_all = replica_->match(member.id) >= replica_->barrier();
  const bool is_to_vote = member.role != consensus::Role::kVoter && standbys_will_vote();
  return has_all && !is_to_vote ? MemberState::kUp : MemberState::kCatchingUp;
}

// The member's own part of its status. An unreachable member serves nobody and refuses no write.
MemberStatus NodeCore::Inside::self_reported(NodeId member) const {
  MemberStatus status{.id = member};
  if (member == options_.id) {
    status.memory_full = memory_pressure_.full();
    if (options_.server_status) status.server = options_.server_status();
  } else if (const MemberStatus* const last = view_.status_of(member)) {
    const bool reachable = !view_.unreachable_since(member);
    status.memory_full = reachable && last->memory_full;
    status.server = last->server;
    if (status.server && !reachable) status.server = ServerStatus{.http = status.server->http};
  }
  return status;
}

void NodeCore::Inside::report_health(NodeStatus& status) const {
  status.memory_full = memory_pressure_.full();
  for (const consensus::Server& server : replica_->latest().servers) {
    if (!view_.unreachable_since(server.id)) {
      const MemberStatus* const reported = view_.status_of(server.id);
      if (reported != nullptr && reported->memory_full) status.memory_full = true;
    } else if (server.role == consensus::Role::kVoter) {
      const auto description = decode_description(server.description);
      if (description) status.unreachable_voters.push_back(description->name);
    }
  }
}

std::string NodeCore::Inside::why_no_quorum(Instant now) const {
  std::string missing;
  for (const consensus::Server& server : replica_->latest().servers) {
    // Who is there asks for votes in each two election timeouts, or is asked.
    if (server.id == options_.id || now - last_heard(server.id) < 3 * failover_after_) continue;
    const auto description = decode_description(server.description);
    if (description) missing += (missing.empty() ? "" : ", ") + description->name;
  }
  const size_t voters = replica_->latest().voters();
  std::string line =
      voters == 1 ? "the only voter cannot be reached"
                  : "no majority of the " + std::to_string(voters) + " voters can be reached";
  if (!missing.empty()) line += ", no answer from " + missing;
  if (replica_->installing()) {
    line += "; this node was receiving a newer state, and has but the one before";
  }
  if (const WallMs complete = complete_until(now); complete != WallMs(0)) {
    line += "; this node has every write that was acknowledged until " + text_of(complete);
  }
  return line + "; if they do not come back, run `ram recover` at a survivor";
}

Instant NodeCore::Inside::last_heard(NodeId member) const {
  return peers_.last_heard(member).value_or(started_);
}

void NodeCore::Inside::look_at_members(Instant now) {
  view_.update(context(now), silence(now), no_quorum(now));
  memory_pressure_.update(now, {state_bytes(), memory_.limit().bytes},
                          options_.when_full != WhenFull::kRefuse, own_.refused_for_memory());
  std::map<NodeId, MemberState> states;
  for (const consensus::Server& server : replica_->latest().servers) {
    states.emplace(server.id, state_of(now, server));
  }
  const bool changed = state_times_.look(now, states);
  if (leader_watch_.leads(*replica_)) {
    view_.report(context(now), changed, [&] { return member_statuses(now); });
  } else if (!leader() || silence(now) >= failover_after_) {
    view_.probe(context(now), self_reported(options_.id));
  }
}

// Requires: this node leads.
std::vector<MemberStatus> NodeCore::Inside::member_statuses(Instant now) const {
  std::vector<MemberStatus> statuses;
  for (const Member& member : members(now)) {
    if (member.state == MemberState::kJoining) continue;
    MemberStatus& status = statuses.emplace_back(self_reported(NodeId(member.id)));
    status.state = member.state;
    status.lag = member.lag;
    status.lease_ms = member.lease_ms;
    status.lease_reason = member.lease_reason;
    status.delayed_ms = member.delayed_ms;
  }
  return statuses;
}

void NodeCore::Inside::on_message(Instant now, const Peer& from, const Heading& heading,
                                  const StatusReport& report) {
  if (!between_members(from, heading)) return;
  view_.on_report(context(now), from.id, report, self_reported(options_.id));
}

std::vector<Member> NodeCore::Inside::members(Instant now) const {
  std::vector<Member> members;
  if (!replica_) return members;
  for (const consensus::Server& server : replica_->latest().servers) {
    std::optional<Member> described = describe(server.id, server.description);
    if (!described) continue;
    Member& member = *described;
    if (const std::optional<size_t> set = limit_set_by(server.id, slot_.current())) {
      member.memory_bytes_max = *set == SIZE_MAX ? 0 : *set;
    }
    member.voter = server.role == consensus::Role::kVoter;
    member.leader = server.id == leader() && !no_quorum(now);
    member.state = state_of(now, server);
    member.since_ms =
        whole_milliseconds(now - view_.unreachable_since(server.id).value_or(
                                     state_times_.since(now, server.id, member.state)));
    member.own_order = machine_->level() == kLevelZero || has_own_order(server.id);
    if (server.id == options_.id) {
      member.lease_reason = why_no_lease(now);
      member.lease = now < leases_->lease_end();
      if (member.lease) member.lease_ms = whole_milliseconds(leases_->lease_end() - now);
    }
    if (leads() && server.id != options_.id) {
      const lease::LeaderLease& leader = leases_->leader();
      member.lease_reason = why_no_lease(now, server.id);
      member.lease = leader.leased(now, server.id);
      member.lease_ms = whole_milliseconds(leader.leased_for(now, server.id));
      member.readmit_ms = whole_milliseconds(leader.readmitted_in(now, server.id));
      member.delayed_ms = whole_milliseconds(leader.delayed_by(server.id));
      member.delaying_ms = whole_milliseconds(leader.delaying(now, server.id));
      const LogIndex match = replica_->match(server.id);
      member.lag = replica_->last() > match ? replica_->last() - match : 0;
    } else if (const MemberStatus* const reported = view_.leaders_status_of(now, server.id)) {
      member.lag = reported->lag;
      member.lease_reason = reported->lease_reason;
      member.lease = reported->lease_reason == NoLease::kHolds;
      member.lease_ms = reported->lease_ms;
      member.delayed_ms = reported->delayed_ms;
    }
    member.server = self_reported(server.id).server;
    members.push_back(std::move(member));
  }
  if (leads()) add_candidates(now, members);
  return members;
}

void NodeCore::Inside::add_candidates(Instant now, std::vector<Member>& members) const {
  for (Admission::Candidate& candidate : admission_.candidates(*replica_)) {
    std::optional<Member> described = describe(candidate.id, candidate.description);
    if (!described) continue;
    Member& member = *described;
    member.state = MemberState::kJoining;
    member.lease_reason = NoLease::kJoining;
    member.since_ms = whole_milliseconds(now - candidate.since);
    member.waiting_for = std::move(candidate.waiting_for);
    members.push_back(std::move(member));
  }
}

Digest NodeCore::Inside::digest() const {
  Digest digest;
  digest.applied = applied_.value;
  if (machine_) {
    digest.revision = machine_->revision().value;
    digest.digest = hex_of(machine_->digest());
  }
  return digest;
}

}  // namespace ram::node
