#include "node/report/cluster_view.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "node/peer/member_description.h"
#include "node/report/rejections.h"

namespace ram::node {

bool answers_leader(const PeerMessage& message) {
  if (const auto* const raft = std::get_if<RaftMessage>(&message)) {
    return std::holds_alternative<consensus::AppendEntriesResult>(raft->message);
  }
  if (const auto* const report = std::get_if<StatusReport>(&message)) {
    return report->kind == StatusReport::Kind::kAnswer;
  }
  return std::holds_alternative<Pong>(message) || std::holds_alternative<ProgressAnswer>(message);
}

// ---- incoming messages ----

void ClusterView::on_contact(const Context& context, NodeId from, const PeerMessage& message) {
  const auto* const query = std::get_if<MembershipQuery>(&message);
  const bool is_farewell = query != nullptr && query->leaving != Leaving::kNo;
  const bool is_sign_of_life = !context.replica.is_leader() || answers_leader(message);
  if (!is_farewell && !is_sign_of_life) return;
  const auto found = members_.find(from);
  if (found == members_.end()) return;
  Known& known = found->second;
  if (is_farewell) {
    const consensus::Server* const server = context.replica.latest().find(from);
    if (server != nullptr) known.stopped_as = incarnation_of(*server);
  }
  if (!is_sign_of_life) return;
  known.quiet_since = context.now;
  known.heard = true;
  if (context.now >= leaders_report_until_ || from == context.replica.leader()) {
    known.unreachable_since.reset();
  }
}

void ClusterView::on_crash(Instant now, NodeId member) {
  Known& known = members_[member];
  known.has_crashed = true;
  if (!known.unreachable_since) known.unreachable_since = now;
}

void ClusterView::on_no_crash(NodeId member) {
  const auto found = members_.find(member);
  if (found != members_.end()) found->second.has_crashed = false;
}

void ClusterView::on_report(const Context& context, NodeId from, const StatusReport& report,
                            const MemberStatus& own) {
  const consensus::Replica& replica = context.replica;
  const bool of_leader = report.kind == StatusReport::Kind::kFromLeader &&
                         from == replica.leader() && report.term == replica.term();
  follow_members(context);
  if (of_leader) {
    leaders_report_until_ = context.now + context.timeouts.silence;
    for (auto& [id, known] : members_) known.from_leader = false;
  }
  std::erase_if(catching_up_until_, [&](const auto& one) { return one.second <= context.now; });
  for (const MemberStatus& status : report.members) {
    // A member that lacks entries does not know that, so its own "up" clears nothing.
    const bool speaks_for_itself = status.id == from && (context.now >= leaders_report_until_ ||
                                                         status.state == MemberState::kCatchingUp);
    if (of_leader || speaks_for_itself) {
      catching_up_until_.erase(status.id);
      if (status.state == MemberState::kCatchingUp) {
        catching_up_until_[status.id] = context.now + context.timeouts.leaderless_silence;
      }
    }
    const auto found = members_.find(status.id);
    if (found == members_.end()) continue;
    Known& known = found->second;
    if (!of_leader) {
      // A member speaks only for itself.
      if (status.id != from) continue;
      if (!known.status) known.status = MemberStatus{.id = from};
      known.status->memory_full = status.memory_full;
      known.status->server = status.server;
      continue;
    }
    known.status = status;
    known.from_leader = true;
    if (status.state != MemberState::kSilent && !known.has_crashed) {
      known.unreachable_since.reset();
    } else if (!known.unreachable_since) {
      known.unreachable_since = context.now - context.timeouts.silence;
    }
  }
  if (report.kind != StatusReport::Kind::kAnswer) {
    context.peers.post_to(from, StatusReport{StatusReport::Kind::kAnswer, replica.term(), {own}});
  }
}

// ---- verdicts ----

void ClusterView::update(const Context& context, Duration silence, bool no_quorum) {
  const consensus::Replica& replica = context.replica;
  follow_members(context);
  discount_pause(context);
  watch_leader(context, silence);
  if (replica.is_leader() && std::exchange(led_in_, replica.term()) != replica.term()) {
    leaders_report_until_ = {};
    for (auto& [id, known] : members_) {
      known.quiet_since = context.now;
      known.heard = known.from_leader = false;
    }
  }
  expect_answers(context, no_quorum);
  warn_of_absences(context);
}

void ClusterView::expect_answers(const Context& context, bool no_quorum) {
  const consensus::Replica& replica = context.replica;
  // A member that was not probed owes no answer yet.
  for (const consensus::Server& server : replica.latest().servers) {
    if (!context.peers.needs_link(server) && server.id != replica.id() &&
        server.id != watched_leader_) {
      members_[server.id].quiet_since = context.now;
    }
  }
  // Only a member's probes are answered.
  const bool probes = no_quorum && replica.latest().find(replica.id()) != nullptr;
  if (!replica.is_leader() && !probes) return;
  // Without a leader, a running voter also asks for votes within two election timeouts.
  const Duration patience =
      replica.is_leader() ? context.timeouts.silence : context.timeouts.leaderless_silence;
  for (auto& [id, known] : members_) expect(context.now, patience, known);
}

void ClusterView::warn_of_absences(const Context& context) {
  const consensus::Configuration& latest = context.replica.latest();
  for (auto& [id, known] : members_) {
    const bool is_absent = known.unreachable_since.has_value();
    const bool was_noted = std::exchange(known.is_absence_noted, is_absent);
    if (!is_absent) continue;
    const consensus::Server& server = *latest.find(id);
    if (!context.peers.needs_link(server)) continue;
    // Only a link shows whether an absent member is running, and followers have none to each other.
    context.peers.connect(context.peers.address_of(id), Lane::kControl);
    // A crash has a warning of its own.
    if (was_noted || known.has_crashed) continue;
    const auto described = decode_description(server.description);
    // The members stop talking to a node that has left.
    const bool is_member = latest.find(context.replica.id()) != nullptr;
    if (!described || !is_member || known.stopped_as == incarnation_of(server)) continue;
    const std::string advice =
        advice_for_silent_node(described->name, context.peers.rejection(described->address), "");
    context.log.warning(described->name + " at " + described->address + " is unreachable" +
                        (advice.empty()
                             ? ", and did not announce a stop; check that node and the network"
                             : "; " + advice));
  }
}

void ClusterView::follow_members(const Context& context) {
  const consensus::Configuration& latest = context.replica.latest();
  std::erase_if(members_, [&](const auto& member) { return latest.find(member.first) == nullptr; });
  for (const consensus::Server& server : latest.servers) {
    if (server.id == context.replica.id()) continue;
    members_.try_emplace(server.id, Known{.quiet_since = context.now});
  }
}

void ClusterView::discount_pause(const Context& context) {
  const Instant before = std::exchange(updated_, context.now);
  if (before >= context.now) return;
  const Duration pause = context.now - before - context.timeouts.own_pause;
  if (pause <= Duration::zero()) return;
  for (auto& [id, known] : members_) {
    known.quiet_since = std::min(known.quiet_since + pause, context.now);
  }
}

void ClusterView::watch_leader(const Context& context, Duration silence) {
  const NodeId leader = silence < context.timeouts.silence ? context.replica.leader() : NodeId();
  if (const auto found = members_.find(watched_leader_); found != members_.end()) {
    // An election can end a little before this node's own timeout. A leader that hands over has
    // been heard a moment ago.
    const bool replaced = leader && leader != watched_leader_;
    const Duration patience =
        replaced ? context.timeouts.replaced_leader_silence : context.timeouts.silence;
    expect(context.now, patience, found->second);
    if (found->second.unreachable_since) watched_leader_ = NodeId();
  }
  if (leader) watched_leader_ = leader;
}

void ClusterView::expect(Instant now, Duration patience, Known& known) {
  if (known.unreachable_since || now - known.quiet_since < patience) return;
  known.unreachable_since = now - patience;
}

// ---- outgoing messages ----

void ClusterView::report(const Context& context, bool states_changed,
                         const std::function<std::vector<MemberStatus>()>& members) {
  if (members_.empty() || (context.now < next_report_ && !states_changed)) return;
  next_report_ = context.now + context.timeouts.report_interval;
  StatusReport report{StatusReport::Kind::kFromLeader, context.replica.term(), members()};
  // A new leader knows nothing yet about a member that it has not heard.
  std::erase_if(report.members, [this](const MemberStatus& status) {
    const auto found = members_.find(status.id);
    return found != members_.end() && !found->second.heard && !found->second.unreachable_since;
  });
  send_to_all(context, report);
}

void ClusterView::probe(const Context& context, const MemberStatus& own) {
  if (context.now < next_probe_) return;
  next_probe_ = context.now + context.timeouts.report_interval;
  send_to_all(context, {StatusReport::Kind::kProbe, context.replica.term(), {own}});
}

void ClusterView::send_to_all(const Context& context, const StatusReport& report) const {
  const PeerMessage message = report;
  for (const auto& [id, known] : members_) {
    const consensus::Server* const server = context.replica.latest().find(id);
    if (server != nullptr && context.peers.needs_link(*server)) context.peers.post_to(id, message);
  }
}

// ---- queries ----

std::optional<Instant> ClusterView::unreachable_since(NodeId member) const {
  const auto found = members_.find(member);
  return found == members_.end() ? std::nullopt : found->second.unreachable_since;
}

const MemberStatus* ClusterView::status_of(NodeId member) const {
  const auto found = members_.find(member);
  if (found == members_.end()) return nullptr;
  const std::optional<MemberStatus>& status = found->second.status;
  return status ? &*status : nullptr;
}

bool ClusterView::is_catching_up(Instant now, NodeId member) const {
  const auto found = catching_up_until_.find(member);
  return found != catching_up_until_.end() && now < found->second;
}

const MemberStatus* ClusterView::leaders_status_of(Instant now, NodeId member) const {
  const auto found = members_.find(member);
  const bool current = now < leaders_report_until_ && found != members_.end();
  return current && found->second.from_leader ? status_of(member) : nullptr;
}

}  // namespace ram::node
