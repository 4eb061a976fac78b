// The leader's findings, as it sends them to the other nodes, and as `health` shows them.

#include <algorithm>
#include <utility>

#include "base/slowest_link.h"
#include "node/progress/availability.h"

namespace ram::node {
namespace {

// Empty: the cluster's health does not suffer.
std::string health_reason_for(const Impairment& impairment, bool is_voter) {
  const std::string who = (is_voter ? "voter " : "") + impairment.name;
  switch (impairment.kind) {
    case Impairment::Kind::kStalled:
      return is_voter ? who + " receives no log entries" : "";
    case Impairment::Kind::kSlow:
      return who + " has slowed writes, and lost its read lease";
    case Impairment::Kind::kNoLease:
      return who + " has no read lease";
    case Impairment::Kind::kStarved:
      return "the leader " + impairment.name + " is starved of CPU time";
    case Impairment::Kind::kBackpressure:
      return "writes are slowed while " + who + " catches up";
    case Impairment::Kind::kOutpaced:
      break;
  }
  return "";
}

}  // namespace

std::vector<Impairment> Availability::find_impairments(Instant now) const {
  using Kind = Impairment::Kind;
  const Timeouts& timeouts = node_.timeouts();
  std::vector<Impairment> found;
  const auto add = [&](Kind kind, NodeId id) { found.push_back({kind, id, name_of(id)}); };
  if (is_starved()) add(Kind::kStarved, node_.id());
  const Duration patience = is_silent() ? timeouts.missed_heartbeats : timeouts.silence;
  for (const auto& [id, member] : led_.members) {
    const MemberProgress& progress = member.progress;
    // A member that does not answer is reported as unreachable.
    if (progress.unanswered_for() >= timeouts.silence) continue;
    const bool is_voter = node_.replica().latest().find(id)->role == consensus::Role::kVoter;
    if (progress.blocked_for() >= patience) {
      add(Kind::kStalled, id);
    } else if (now < member.slow_until && member.unleased_for > Duration()) {
      add(Kind::kSlow, id);
    } else if (is_voter && member.unleased_for >= timeouts.delay_window) {
      add(Kind::kNoLease, id);
    }
  }
  if (const NodeId receiver = backpressure_.slowed_by()) add(Kind::kBackpressure, receiver);
  for (const NodeId receiver : led_.outpaced) add(Kind::kOutpaced, receiver);
  return found;
}

void Availability::publish(Instant now) {
  ImpairmentReport told{led_.term, find_impairments(now), backoffs_.all()};
  const bool has_changed = std::exchange(impairments_, told.impairments) != told.impairments;
  impairments_until_ = kNever;
  const bool is_empty = told.impairments.empty() && told.backoffs.empty();
  if (!has_changed && (is_empty || now < next_report_)) return;
  next_report_ = now + node_.timeouts().report_interval;
  const PeerMessage message = std::move(told);
  for (const auto& [id, member] : led_.members) node_.peers().post_to(id, message);
  for (const NodeId receiver : led_.outpaced) {
    if (!led_.members.contains(receiver)) node_.peers().post_to(receiver, message);
  }
}

void Availability::on_message(Instant now, const Peer& from, const Heading& heading,
                              const ImpairmentReport& told) {
  const bool is_from_leader = node_.accepts(heading) && !node_.leads() &&
                              from.id == node_.leader() && told.term == node_.replica().term();
  // A joiner knows no leader yet.
  if (!is_from_leader && (node_.is_member() || heading.destination != node_.id())) return;
  if (is_from_leader) backoffs_.adopt(told.backoffs, node_.leases().times());
  impairments_ = told.impairments;
  impairments_until_ = now + node_.timeouts().election_max;
}

void Availability::watch_own_writes(const OwnRecords& own, bool may_wait) {
  const bool has_moved = std::exchange(own_applied_, own.floor()) != own.floor();
  const bool is_current = node_.applied() >= node_.leader_watch().told_commit();
  const bool waits = own.in_flight() > 0 && !has_moved && !may_wait && !node_.leads();
  if (is_current) own_writes_waited_ += node_.timeouts().heartbeat;
  if (!waits) own_writes_waited_ = {};
  const size_t bytes = own.in_flight_bytes() * node_.replica().latest().servers.size();
  are_own_writes_stuck_ = own_writes_waited_ >= node_.timeouts().no_quorum + carried_in(bytes);
}

bool Availability::is_stalled(Instant now, NodeId member) const {
  return now < impairments_until_ && std::ranges::any_of(impairments_, [&](const Impairment& one) {
           return one.kind == Impairment::Kind::kStalled && one.node == member;
         });
}

void Availability::report(Instant now, NodeStatus& status) const {
  if (are_own_writes_stuck_)
    status.impairments.push_back(status.name + " cannot send its writes to the leader");
  if (now >= impairments_until_) return;
  if (status.state == NodeState::kOk && is_stalled(now, node_.id())) {
    status.state = NodeState::kJoining;
    status.waiting_for =
        "log entries: only the leader's small messages arrive; check the MTU and the firewall";
  }
  for (const Impairment& impairment : impairments_) {
    if (impairment.kind == Impairment::Kind::kOutpaced && impairment.node == node_.id()) {
      status.waiting_for.append(status.waiting_for.empty() ? "" : "; ")
          .append("fewer writes: the link to this node is slower than the writes");
    }
    if (!node_.has_replica()) continue;
    const consensus::Server* server = node_.replica().latest().find(impairment.node);
    std::string reason =
        health_reason_for(impairment, server != nullptr && server->role == consensus::Role::kVoter);
    if (!reason.empty()) status.impairments.push_back(std::move(reason));
  }
}

}  // namespace ram::node
