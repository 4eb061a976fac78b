#include "node/report/reporter.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/hex.h"
#include "node/membership/voter_rules.h"
#include "node/memory/growth.h"
#include "node/memory/memory_limit.h"
#include "node/peer/member_description.h"
#include "node/persistence/disk_reports.h"
#include "node/persistence/persistence.h"
#include "node/report/clock_report.h"
#include "node/report/text.h"
#include "ram/version.h"

namespace ram::node {
namespace {

uint64_t whole_milliseconds(Duration duration) {
  return static_cast<uint64_t>(std::max<int64_t>(
      0, std::chrono::duration_cast<std::chrono::milliseconds>(duration).count()));
}

// A member, as its own description shows it.
std::optional<Member> describe(NodeId id, const std::string& description) {
  auto decoded = decode_description(description);
  if (!decoded) return std::nullopt;
  Member member;
  member.name = std::move(decoded->name);
  member.id = id.value;
  member.address = std::move(decoded->address);
  if (decoded->is_copy) {
    member.copy_for = std::move(decoded->shard);
  } else {
    member.client = std::move(decoded->client);
  }
  member.version = std::move(decoded->version);
  member.level = static_cast<uint64_t>(decoded->level);
  member.holds_level = decoded->holds;
  member.avoids_leading = decoded->avoid_leading;
  member.memory_bytes_max = decoded->memory_bytes_max;
  return member;
}

void report_disks(const LocalNode& node, Instant now, NodeStatus& status) {
  const DiskStatus own = disk_status_of(node, now);
  status.durable = own.is_durable;
  status.disk = {.state = own.state,
                 .start = own.is_loading ? DiskStart::kNone : own.start,
                 .loading = own.is_loading,
                 .bytes = own.bytes,
                 .syncs = own.syncs,
                 .saving = own.is_saving,
                 .last_save_failed = own.has_last_save_failed,
                 .last_save_ms = static_cast<int64_t>(own.last_save),
                 .changes_since_save = own.changes_since_save,
                 .free_bytes = own.free_bytes,
                 .damaged_files = own.damaged_files};
}

// A standby with a pending disk cannot take a stopping voter's vote. It does not report `ok` yet,
// because a deploy stops the old voters as soon as the new nodes are ready.
bool needs_disk_to_vote(const consensus::Configuration& members, const consensus::Server& member) {
  if (member.role == consensus::Role::kVoter || !may_vote(member.description)) return false;
  const auto described = decode_description(member.description);
  return described && described->disk_pending && is_durable(members);
}

const char* describe_pending_disk(const LocalNode& node) {
  if (node.has_disk()) return "its disk to be registered by the leader";
  const bool is_full = node.persistence() != nullptr && node.persistence()->is_full();
  return is_full ? "its disk to have room for a snapshot" : "its disk to save the first snapshot";
}

}  // namespace

NodeStatus Reporter::status(Instant now, bool is_called_as_shard) const {
  NodeStatus status = figures(now);
  std::vector<Finding> found = findings(now, status, is_called_as_shard);
  if (!node_.slot().has_data()) {
    found.push_back({HealthCode::kDataDropped,
                     "this node has dropped its old data to make room for a snapshot",
                     "it answers LOADING until that is complete; more memory would avoid this "
                     "(docs/operating/plan.md)"});
  }
  if (status.state == NodeState::kLeaving) {
    const bool is_last = membership_.departure().has_recovered() && status.members == 1;
    const bool lacks_quorum = node_.no_quorum(now) && node_.is_member();
    const std::string warning =
        is_last || lacks_quorum ? warning_of_last_copy(absences(now)) : std::string();
    // Such a node waits for long and refuses writes meanwhile, even as the leader.
    const bool lingers = membership_.departure().closed() &&
                         (is_last || !membership_.staying().waiting_for().empty());
    if (lingers || !warning.empty()) {
      found.push_back({lingers || !node_.leads() ? HealthCode::kLeaving : HealthCode::kElecting,
                       "this node is leaving",
                       warning.empty() ? "send its clients to another node"
                                       : warning + "; then see docs/operating/recover.md"});
    }
  }
  if (node_.is_member() && node_.no_quorum(now) && !node_.has_disk()) {
    if (const Absences absent = absences(now); absent.is_majority_gone) {
      found.push_back({HealthCode::kRestartedEmpty,
                       absent.empty + " restarted empty, so waiting cannot help",
                       "`ram recover` continues with the data of the survivors, which may lack the "
                       "last writes (docs/operating/recover.md)"});
    }
  }
  if (node_.options().server_status && node_.has_replica()) add_server_notes(now, status, found);
  judge(status, found, rejecting_voters(), advice_for_empty_voters(now));
  // No command at the living members raises the limit of a dead one. An eviction needs a quorum.
  if (memory_.is_limit_silent() && status.state == NodeState::kOk) {
    for (HealthReason& reason : status.reasons) {
      if (reason.code != HealthCode::kMemoryFull && reason.code != HealthCode::kMemoryLow) continue;
      reason.text = reason.summary + "; delete keys, or raise the limit. " +
                    advice_for_silent_limit(memory_.limit().whose);
    }
  }
  if (node_.has_replica()) report_obstacles(now, status);
  return status;
}

NodeStatus Reporter::figures(Instant now) const {
  NodeStatus status;
  status.name = node_.options().name;
  status.id = node_.id().value;
  status.version = kVersion;
  status.uptime_ms = whole_milliseconds(now - started_);
  status.memory_bytes = node_.slot().memory_bytes();
  memory_.report(node_.has_replica() ? &node_.replica().latest() : nullptr, node_.slot().current(),
                 status);
  status.reads_local = gate_.counted_local();
  status.reads_waited = reads_.counts().waited;
  status.reads_asked = reads_.counts().asked;
  status.reads_refused = reads_.counts().refused;
  status.writes = writes_done_;
  status.unplanned_elections = elections_.total();
  report_disks(node_, now, status);
  status.lease_reason = why_no_lease(now);
  status.clock_distrusted = !node_.clock_trusted();
  status.clock_guard = describe_guard(node_, gate_.witness());
  if (!node_.has_replica()) {
    status.waiting_for = membership_.joining().refusal().empty()
                             ? membership_.founding().waiting_for(now)
                             : membership_.joining().refusal();
    const std::vector<std::string> seen = membership_.founding().members_seen(now);
    if (membership_.joining().refusal().empty() && !seen.empty() &&
        membership_.founding().two_clusters(now).empty()) {
      status.waiting_for =
          "the cluster of " + seen.front() +
          " to let this node in; if that node is in state no-quorum, `ram status` there "
          "says what to do (docs/operating/recover.md)";
    }
    if (membership_.joining().refusal().empty() && seen.empty() && !membership_.may_bootstrap()) {
      status.waiting_for =
          "the shard at " + as_line(node_.options().split_from) + " to admit this node as a copy";
    }
    if (status.disk.state == DiskState::kFull) status.waiting_for = "room in its data directory";
    if (std::string awaited = membership_.restart().waiting_for(now); !awaited.empty()) {
      status.waiting_for = std::move(awaited);
    }
    if (membership_.restart().lacks_quorum(now)) status.state = NodeState::kNoQuorum;
    if (snapshots_.is_fetching()) status.waiting_for = snapshots_.describe_fetch();
    availability_.report(now, status);
    return status;
  }
  status.cluster = text_of(node_.cluster());
  if (const auto& ancestors = node_.machine().parameters().ancestors; !ancestors.empty()) {
    status.ancestor = text_of(ancestors.front());
  }
  status.level = static_cast<uint64_t>(node_.machine().level());
  status.level_waits_for = level_.what_level_waits_for();
  status.term = node_.replica().term().value;
  // A follower may learn of a commit from the leader's stable index before its Raft replica does.
  status.commit =
      std::max({node_.replica().commit(), node_.applied(), node_.leader_watch().told_commit()})
          .value;
  status.stable = node_.stable().value;
  const Instant lease_end = node_.leases().lease_end();
  status.lease = now < lease_end;
  if (status.lease) status.lease_ms = whole_milliseconds(lease_end - now);
  status.complete_until_ms = static_cast<int64_t>(node_.complete_until(now));
  if (node_.freshness().shown_until() != lease::kNoLease) {
    status.age_ms = static_cast<int64_t>(whole_milliseconds(now - node_.freshness().shown_until()));
  }
  status.applied = node_.applied().value;
  status.revision = node_.machine().revision().value;
  status.expired_keys = node_.machine().expired_keys();
  status.expired_fields = node_.machine().expired_fields();
  const consensus::Configuration& members = node_.replica().latest();
  report_delays(now, status);
  status.members = members.servers.size();
  status.voters = members.voters();
  report_health(status);
  if (const consensus::Server* server =
          members.find(node_.no_quorum(now) ? NodeId() : node_.leader())) {
    if (const auto description = decode_description(server->description)) {
      status.leader = description->name;
    }
  }
  const consensus::Server* self = members.find(node_.id());
  const bool votes = self != nullptr && self->role == consensus::Role::kVoter;
  const bool awaits_vote = self != nullptr && !has_its_role_ && promotion_is_near(*self);
  const bool awaits_disk = self != nullptr && !has_its_role_ && needs_disk_to_vote(members, *self);
  if (node_.leads()) {
    status.role = NodeRole::kLeader;
  } else if (votes) {
    status.role = NodeRole::kFollower;
  } else {
    status.role = self != nullptr ? NodeRole::kStandby : NodeRole::kJoining;
  }
  if (membership_.departure().begun()) {
    status.state = NodeState::kLeaving;
    status.waiting_for = why_not_gone(now);
  } else if (membership_.restart().is_survivor()) {
    status.state = NodeState::kNoQuorum;
    status.waiting_for = membership_.restart().waiting_for(now);
  } else if (node_.no_quorum(now) && node_.is_member()) {
    status.state = NodeState::kNoQuorum;
    status.waiting_for = "a leader: " + why_no_quorum(now);
  } else if (node_.no_quorum(now)) {
    // This node's addition to the configuration is uncommitted, and may have been undone.
    status.waiting_for = membership_.joining().refusal().empty()
                             ? "a leader that lets this node in: " + why_no_quorum(now)
                             : membership_.joining().refusal();
  } else if (awaits_disk && !node_.replica().installing()) {
    status.waits_for_disk = true;
    status.waiting_for = describe_pending_disk(node_);
  } else if (awaits_vote && !node_.replica().installing() &&
             node_.leader_watch().told_commit() >
                 LogIndex(node_.applied().value + kRecordsInFlightMax)) {
    status.waiting_for = "what it missed, " +
                         std::to_string(node_.leader_watch().told_commit() - node_.applied()) +
                         " entries of the log";
  } else if (self == nullptr || awaits_vote) {
    status.waiting_for = membership_.joining().refusal().empty()
                             ? "promotion: the leader lets this node in"
                             : membership_.joining().refusal();
  } else if (!node_.leader() || !node_.leader_watch().is_heard_since_snapshot(node_.replica()) ||
             (node_.leads() && !node_.replica().barrier_committed())) {
    status.waiting_for = "a leader";
  } else if (node_.replica().installing()) {
    status.waiting_for =
        snapshots_.is_fetching() ? snapshots_.describe_fetch() : "a snapshot, from another member";
  } else if (!node_.leads() && node_.applied() < node_.leader_watch().missed_up_to()) {
    status.waiting_for = "what it missed, " +
                         std::to_string(node_.leader_watch().missed_up_to() - node_.applied()) +
                         " entries of the log";
  } else if (!node_.is_described()) {
    if (incarnation_of(*self) == node_.incarnation()) {
      status.waiting_for =
          why_no_room(*self, node_.options().fitting_bytes, members, node_.slot().current());
    }
    if (status.waiting_for.empty())
      status.waiting_for = "the leader to register this node's restart";
  } else if (node_.awaits_raise()) {
    status.waiting_for = level_.what_raise_waits_for();
  } else {
    status.state = NodeState::kOk;
    status.waiting_for = node_.round_trips().advice(now, node_.replica(), node_.leases().times());
    if (members.voters() == 2) {
      status.waiting_for = "a third voter: with two, the loss of either stops the cluster";
    }
  }
  // Unlike a voter between two leaders, it refuses commands, so health checks must fail.
  if (status.state == NodeState::kJoining && !node_.may_serve()) {
    status.role = NodeRole::kJoining;
  }
  availability_.report(now, status);
  return status;
}

// What a node that is leaving or stopping waits for. Requires: a replica.
std::string Reporter::why_not_gone(Instant now) const {
  const std::string& voters = membership_.staying().waiting_for();
  if (!voters.empty()) return voters;
  if (node_.no_quorum(now) && node_.is_member()) return "a leader: " + why_no_quorum(now);
  if (node_.replica().latest().servers.size() == 1 &&
      (membership_.departure().has_recovered() || !node_.has_disk())) {
    const std::string warning = warning_of_last_copy({});
    return "another node to join and take the data" + (warning.empty() ? "" : "; " + warning);
  }
  if (node_.leads()) return "another member to take over";
  if (membership_.departure().stays_member()) return "its last writes";
  const auto is_missing = [this](const consensus::Server& voter) {
    return !is_reachable(voter.id);
  };
  if (count_voters(node_.replica().latest(), is_missing) == 0) {
    return "the leader to remove this node";
  }
  return "the leader to remove this node, which may have to wait until the unreachable voters are "
         "back or removed (--evict-after)";
}

NoLease Reporter::why_no_lease(Instant now) const {
  if (!node_.has_replica()) return NoLease::kJoining;
  if (!node_.leases().times().on) return NoLease::kOff;
  if (now < node_.leases().lease_end()) return NoLease::kHolds;
  if (!node_.clock_trusted()) return NoLease::kClock;
  if (node_.replica().installing()) return NoLease::kInstalling;
  if (node_.replica().latest().find(node_.id()) == nullptr) return NoLease::kJoining;
  if (!node_.leader() || node_.no_quorum(now)) return NoLease::kNoLeader;
  if (!node_.leads() && node_.options().no_read_lease) return NoLease::kNotAsked;
  if (!node_.leases().is_guarded()) return NoLease::kClock;
  if (!node_.leads()) {
    const MemberStatus* const leader = view_.leaders_status_of(now, node_.leader());
    const bool grants_none = leader != nullptr && leader->lease_reason == NoLease::kClock;
    return grants_none ? NoLease::kLeaderHasNone : NoLease::kNotGranted;
  }
  return node_.replica().barrier_committed() ? NoLease::kNoMajority : NoLease::kNotReady;
}

// Requires: this node leads, and `member` is another.
NoLease Reporter::why_no_lease(Instant now, NodeId member) const {
  const lease::LeaderLease& leader = node_.leases().leader();
  if (!node_.leases().times().on) return NoLease::kOff;
  if (leader.leased(now, member)) return NoLease::kHolds;
  if (!leader.has_entered(member) || membership_.admission().silent(now, member))
    return NoLease::kSilent;
  if (!leader.wants_lease(member)) return NoLease::kNotAsked;
  if (!node_.leases().ready(now)) return NoLease::kLeaderHasNone;
  if (leader.lags(member)) return NoLease::kLags;
  if (leader.readmitted_in(now, member) > Duration::zero()) return NoLease::kReadmission;
  return leader.match(member) < node_.stable() ? NoLease::kBehind : NoLease::kNotGranted;
}

void Reporter::report_delays(Instant now, NodeStatus& status) const {
  status.reservations = grants_.totals().granted;
  status.reservations_expired = grants_.totals().expired;
  status.reserved_ms = whole_milliseconds(grants_.totals().length);
  if (!node_.leads()) return;
  const lease::LeaderLease& leader = node_.leases().leader();
  Duration delays{};
  uint64_t longest_ms = 0;
  for (const consensus::Server& server : node_.replica().latest().servers) {
    const auto name = [&server] {
      const auto description = decode_description(server.description);
      return description ? description->name : std::string();
    };
    delays += leader.delayed_by(server.id);
    if (server.id == leader.waiting_for()) status.delayed_by = name();
    const uint64_t held_ms = whole_milliseconds(grants_.recently_held_by(now, server.id));
    status.recently_reserved_ms += held_ms;
    if (held_ms > longest_ms) status.reserved_by = name();
    longest_ms = std::max(longest_ms, held_ms);
  }
  status.delayed_ms = whole_milliseconds(delays);
  // A joiner is best identified by its address.
  const NodeId slow = snapshots_.backpressure().slowed_by();
  if (slow && status.delayed_by.empty()) status.delayed_by = node_.peers().address_of(slow);
}

// True for a standby that gets a vote as soon as it has caught up (Admission::promote).
bool Reporter::promotion_is_near(const consensus::Server& member) const {
  const consensus::Configuration& members = node_.replica().latest();
  if (member.role == consensus::Role::kVoter || !may_vote(member.description) ||
      members.voters() >= node_.machine().parameters().voters_max) {
    return false;
  }
  // A pending disk is about to be ready.
  const auto described = decode_description(member.description);
  if (described && !described->disk_pending && !disks_allow_promotion(members, member)) {
    return false;
  }
  size_t standbys = 0;
  bool voter_is_unreachable = false;
  for (const consensus::Server& server : members.servers) {
    const bool unreachable = view_.unreachable_since(server.id).has_value();
    if (server.role == consensus::Role::kVoter) {
      voter_is_unreachable |= unreachable;
    } else if (!unreachable && may_vote(server.description)) {
      ++standbys;
    }
  }
  // A second voter would only add a node whose loss stops the cluster, so two are promoted
  // together.
  if (members.voters() == 1) return standbys >= 2;
  return members.voters() % 2 == 0 || !voter_is_unreachable;
}

// A follower shows the others as its leader reports them, and as up while it knows nothing else.
MemberState Reporter::state_of(Instant now, const consensus::Server& member) const {
  if (member.id == node_.id()) {
    if (membership_.departure().begun()) return MemberState::kLeaving;
    return node_.replica().installing() ? MemberState::kCatchingUp : MemberState::kUp;
  }
  if (view_.unreachable_since(member.id)) return MemberState::kSilent;
  if (!node_.leads()) {
    if (view_.is_catching_up(now, member.id)) return MemberState::kCatchingUp;
    const MemberStatus* const reported = view_.leaders_status_of(now, member.id);
    const bool applies = reported != nullptr && reported->state != MemberState::kSilent;
    return applies ? reported->state : MemberState::kUp;
  }
  if (membership_.admission().leaving(member.id)) return MemberState::kLeaving;
  if (availability_.is_stalled(now, member.id) || availability_.needs_snapshot(member.id) ||
      availability_.is_behind(now, member.id)) {
    return MemberState::kCatchingUp;
  }
  const bool has_all = node_.replica().match(member.id) >= node_.replica().barrier();
  return has_all && !promotion_is_near(member) ? MemberState::kUp : MemberState::kCatchingUp;
}

// The member's own part of its status. An unreachable member serves nobody and refuses no write.
MemberStatus Reporter::self_reported(NodeId member) const {
  MemberStatus status{.id = member};
  if (member == node_.id()) {
    if (node_.replica().installing()) status.state = MemberState::kCatchingUp;
    status.memory_full = memory_pressure_.full();
    if (node_.options().server_status) status.server = node_.options().server_status();
  } else if (const MemberStatus* const last = view_.status_of(member)) {
    const bool reachable = !view_.unreachable_since(member);
    status.memory_full = reachable && last->memory_full;
    status.server = last->server;
    if (status.server && !reachable) status.server = ServerStatus{.http = status.server->http};
  }
  return status;
}

void Reporter::report_health(NodeStatus& status) const {
  status.memory_full = memory_pressure_.full();
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (!view_.unreachable_since(server.id)) {
      const MemberStatus* const reported = view_.status_of(server.id);
      if (reported != nullptr && reported->memory_full) status.memory_full = true;
    } else if (server.role == consensus::Role::kVoter) {
      const auto description = decode_description(server.description);
      if (description) status.unreachable_voters.push_back(description->name);
    }
  }
}

Rejections Reporter::rejecting_voters() const {
  Rejections found;
  if (!node_.has_replica()) return found;
  for (const consensus::Server& server : node_.replica().latest().servers) {
    // A node that has heard no leader since its start has no verdict on the others yet.
    const bool is_unheard =
        !node_.leader() && server.id != node_.id() && !node_.peers().last_heard(server.id);
    if (server.role != consensus::Role::kVoter || (is_reachable(server.id) && !is_unheard))
      continue;
    if (const auto description = decode_description(server.description)) {
      found.add(description->name, node_.peers().rejection(description->address));
    }
  }
  return found;
}

Instant Reporter::last_heard(NodeId member) const {
  return node_.peers().last_heard(member).value_or(started_);
}

void Reporter::look_at_members(Instant now) {
  view_.update(node_.context(now), node_.silence(now), node_.no_quorum(now));
  memory_pressure_.update(now, {data_bytes(node_.slot().current()), memory_.limit().bytes},
                          memory_.policy() != WhenFull::kRefuse, own_.refused_for_memory());
  const consensus::Server* self = node_.replica().latest().find(node_.id());
  has_its_role_ =
      self != nullptr && (has_its_role_ || !(promotion_is_near(*self) ||
                                             needs_disk_to_vote(node_.replica().latest(), *self)));
  std::map<NodeId, MemberState> states;
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (membership_.admission().has_crashed(server.id)) {
      view_.on_crash(now, server.id);
    } else {
      view_.on_no_crash(server.id);
    }
    states.emplace(server.id, state_of(now, server));
  }
  look_for_server_notes(now);
  log_last_copy(now);
  if (resources_.take_turn(now)) share_resources(now);
  const bool changed = state_times_.look(now, states);
  if (node_.leader_watch().leads(node_.replica())) {
    view_.report(node_.context(now), changed, [&] { return member_statuses(now); });
  } else if (!node_.leader() || node_.silence(now) >= node_.timeouts().silence) {
    view_.probe(node_.context(now), self_reported(node_.id()));
  }
}

// A node without a server measures nothing, but as the leader it passes on what the others tell it.
void Reporter::share_resources(Instant now) {
  if (node_.options().server_status) {
    const ServerStatus server = node_.options().server_status();
    const DiskStatus disk = disk_status_of(node_, now);
    resources_.update(
        now, {node_.id(), server.resident_bytes, server.cpu_percent, disk.bytes, disk.free_bytes});
  }
  const std::vector<consensus::Server>& servers = node_.replica().latest().servers;
  ResourceReport report;
  for (const consensus::Server& server : servers) {
    const Resources* const known = resources_.of(server.id);
    if (known != nullptr && (node_.leads() || server.id == node_.id())) {
      report.members.push_back(*known);
    }
  }
  if (report.members.empty()) return;
  for (const consensus::Server& server : servers) {
    if (server.id != node_.id() && (node_.leads() || server.id == node_.leader())) {
      node_.peers().post_to(server.id, report);
    }
  }
}

void Reporter::on_message(Instant now, const Peer& from, const Heading& heading,
                          const ResourceReport& report) {
  if (!node_.accepts_from_member(from, heading)) return;
  for (const Resources& told : report.members) {
    // Only the leader speaks for others.
    if (told.member == node_.id() || (told.member != from.id && from.id != node_.leader()))
      continue;
    if (node_.replica().latest().find(told.member) != nullptr) resources_.update(now, told);
  }
}

// Requires: this node leads.
std::vector<MemberStatus> Reporter::member_statuses(Instant now) const {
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

void Reporter::on_message(Instant now, const Peer& from, const Heading& heading,
                          const StatusReport& report) {
  if (!node_.accepts_from_member(from, heading)) return;
  view_.on_report(node_.context(now), from.id, report, self_reported(node_.id()));
}

std::vector<Member> Reporter::members(Instant now) const {
  std::vector<Member> members;
  if (!node_.has_replica()) return members;
  for (const consensus::Server& server : node_.replica().latest().servers) {
    std::optional<Member> described = describe(server.id, server.description);
    if (!described) continue;
    Member& member = *described;
    // That may be the original of a copy, to which no client may be sent.
    if (!node_.peers().may_call(member.address)) member.client.clear();
    if (const std::optional<size_t> set =
            limit_set_by(incarnation_of(server), node_.slot().current())) {
      member.memory_bytes_max = *set == SIZE_MAX ? 0 : *set;
    }
    member.voter = server.role == consensus::Role::kVoter;
    member.leader = server.id == node_.leader() && !node_.no_quorum(now);
    member.state = state_of(now, server);
    member.disk = disk_state_of(node_, server, now);
    member.since_ms =
        whole_milliseconds(now - view_.unreachable_since(server.id).value_or(
                                     state_times_.since(now, server.id, member.state)));
    member.recently_reserved_ms = whole_milliseconds(grants_.recently_held_by(now, server.id));
    if (server.id == node_.id()) {
      member.lease_reason = why_no_lease(now);
      member.lease = now < node_.leases().lease_end();
      if (member.lease) member.lease_ms = whole_milliseconds(node_.leases().lease_end() - now);
    }
    if (node_.leads() && server.id != node_.id()) {
      const lease::LeaderLease& leader = node_.leases().leader();
      member.lease_reason = why_no_lease(now, server.id);
      member.lease = leader.leased(now, server.id);
      member.lease_ms = whole_milliseconds(leader.leased_for(now, server.id));
      member.readmit_ms = whole_milliseconds(leader.readmitted_in(now, server.id));
      member.delayed_ms = whole_milliseconds(leader.delayed_by(server.id));
      member.delaying_ms = whole_milliseconds(leader.delaying(now, server.id));
      const LogIndex match = node_.replica().match(server.id);
      member.lag = node_.replica().last() > match ? node_.replica().last() - match : 0;
    } else if (const MemberStatus* const reported = view_.leaders_status_of(now, server.id)) {
      member.lag = reported->lag;
      member.lease_reason = reported->lease_reason;
      member.lease = reported->lease_reason == NoLease::kHolds;
      member.lease_ms = reported->lease_ms;
      member.delayed_ms = reported->delayed_ms;
    }
    member.server = self_reported(server.id).server;
    if (const Resources* const used = resources_.of(server.id);
        used != nullptr && member.server && member.state != MemberState::kSilent) {
      member.server->resident_bytes = used->resident_bytes;
      member.server->cpu_percent = used->cpu_percent;
      member.disk_bytes = used->disk_bytes;
      member.disk_free_bytes = used->disk_free_bytes;
    }
    members.push_back(std::move(member));
  }
  if (node_.leads()) add_candidates(now, members);
  return members;
}

void Reporter::add_candidates(Instant now, std::vector<Member>& members) const {
  for (Admission::Candidate& candidate : membership_.admission().candidates(node_.replica())) {
    std::optional<Member> described = describe(candidate.id, candidate.description);
    if (!described) continue;
    Member& member = *described;
    member.state = MemberState::kJoining;
    member.disk =
        disk_state_of(node_, {candidate.id, candidate.description, consensus::Role::kStandby}, now);
    member.lease_reason = NoLease::kJoining;
    member.since_ms = whole_milliseconds(now - candidate.since);
    member.waiting_for = std::move(candidate.waiting_for);
    members.push_back(std::move(member));
  }
}

Digest Reporter::digest() const {
  Digest digest;
  digest.applied = node_.applied().value;
  if (node_.has_machine()) {
    digest.revision = node_.machine().revision().value;
    digest.digest = hex_of(node_.machine().digest());
  }
  return digest;
}

}  // namespace ram::node
