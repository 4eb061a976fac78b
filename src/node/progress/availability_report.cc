// The leader's findings, as it sends them to the other nodes, and as `health` shows them.

#include <algorithm>
#include <optional>
#include <utility>

#include "node/peer/member_description.h"
#include "node/progress/availability.h"
#include "node/report/text.h"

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
    case Impairment::Kind::kWritesWait:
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
    if (progress.blocked_for() >= patience) {
      add(Kind::kStalled, id);
    } else if (now < member.slow_until && member.unleased_for > Duration()) {
      add(Kind::kSlow, id);
    } else if (has_vote(id) && member.unleased_for >= timeouts.delay_window) {
      add(Kind::kNoLease, id);
    }
  }
  if (const NodeId receiver = backpressure_.slowed_by()) add(Kind::kBackpressure, receiver);
  for (const NodeId receiver : led_.outpaced) add(Kind::kOutpaced, receiver);
  if (led_.probe.origin) add(Kind::kWritesWait, led_.probe.origin);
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
  const bool writes_wait =
      std::ranges::count(told.impairments, Impairment::Kind::kWritesWait, &Impairment::kind) > 0;
  if (writes_wait && node_.accepts_from_member(from, heading) && leads() &&
      told.term == led_.term) {
    on_writes_wait(now, from.id);
  }
  const bool is_from_leader = node_.accepts(heading) && !node_.leads() &&
                              from.id == node_.leader() && told.term == node_.replica().term();
  // A joiner knows no leader yet.
  if (!is_from_leader && (node_.is_member() || heading.destination != node_.id())) return;
  if (is_from_leader) backoffs_.adopt(told.backoffs, node_.leases().times());
  if (is_from_leader && writes_wait) send_padding();
  impairments_ = told.impairments;
  impairments_until_ = now + node_.timeouts().election_max;
}

bool Availability::is_stalled(Instant now, NodeId member) const {
  return now < impairments_until_ && std::ranges::any_of(impairments_, [&](const Impairment& one) {
           return one.kind == Impairment::Kind::kStalled && one.node == member;
         });
}

bool Availability::is_heard(Instant now, NodeId member, Duration patience) const {
  const std::optional<Instant> heard = node_.peers().last_heard(member);
  return heard && now - *heard < patience;
}

std::string Availability::why_no_leader(
    Instant now, FunctionRef<bool(const consensus::Server&)> installs) const {
  const consensus::Configuration& latest = node_.replica().latest();
  std::vector<std::string> names;
  std::vector<std::string> receivers;
  bool has_disks = false;
  for (const consensus::Server& server : latest.servers) {
    const bool is_connected =
        server.id == node_.id() || is_heard(now, server.id, node_.timeouts().leaderless_silence);
    if (server.role != consensus::Role::kVoter || !is_connected) continue;
    if (installs(server)) receivers.push_back(name_of(server.id));
    names.push_back(name_of(server.id));
    has_disks |= has_disk(server.description);
  }
  if (names.size() < latest.majority()) return {};
  const std::string connected = "a majority of the voters is connected (" + as_line(names) + ")";
  // A snapshot's index is committed, so some voter of any majority can send it.
  if (names.size() - receivers.size() < latest.majority()) {
    return connected + ", but " + as_line(receivers) + " cannot vote until " +
           (receivers.size() == 1 ? "it has its snapshot" : "they have their snapshots") +
           "; wait, and restart no node that is running";
  }
  return connected + ", but has not elected a leader yet; " +
         (has_disks ? "each vote waits for a sync, so check their disks, and then their links"
                    : "check the links between them, in both directions");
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
          .append(
              "fewer writes: the link to this node is slower than the writes; give it a faster "
              "link, or give all nodes more memory for a longer log");
    }
    if (!node_.has_replica()) continue;
    std::string reason = health_reason_for(impairment, has_vote(impairment.node));
    if (!reason.empty()) status.impairments.push_back(std::move(reason));
  }
}

}  // namespace ram::node
