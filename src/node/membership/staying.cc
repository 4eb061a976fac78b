#include "node/membership/staying.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "node/peer/member_description.h"

namespace ram::node {
namespace {

// The leader relays with each heartbeat for as long as it lacks a direct link to `voter`. Messages
// to the leader show nothing, because they keep a route for a while after the leader has left it.
bool needs_this_relay(LocalNode& node, Instant now, NodeId voter) {
  return voter != node.leader() &&
         node.peers().has_relayed_to(voter, now - node.timeouts().missed_heartbeats);
}

}  // namespace

void Staying::on_announcement(Instant now, NodeId member) {
  std::erase_if(announced_, [this](const auto& entry) {
    return node_.replica().latest().find(entry.first) == nullptr;
  });
  Announcements& known = announced_.try_emplace(member, Announcements{now, now}).first->second;
  if (now - known.last >= node_.timeouts().silence) known.first = now;
  known.last = now;
}

// A report has the distance from the end of the leader's log, which is not before any commit.
void Staying::on_report(const Heading& heading, const StatusReport& report) {
  if (node_.options().stay_max <= Duration::zero() || !node_.accepts(heading) ||
      report.kind != StatusReport::Kind::kFromLeader || report.term != node_.replica().term()) {
    return;
  }
  const uint64_t commit = known_commit().value;
  acknowledged_.clear();
  for (const MemberStatus& member : report.members) {
    acknowledged_[member.id] = LogIndex(commit - std::min(commit, member.lag));
  }
}

LogIndex Staying::known_commit() const {
  return std::max(node_.replica().commit(), node_.leader_watch().told_commit());
}

// Followers do not otherwise hear each other. A probe is never relayed: only direct messages count
// as heard, and two followers that answer each other through a third would keep doing so.
void Staying::probe() {
  if (node_.options().stay_max <= Duration::zero()) return;
  const StatusReport question{StatusReport::Kind::kProbe, node_.replica().term(), {}};
  for (const consensus::Server& server : node_.replica().latest().servers) {
    const std::string address = node_.peers().address_of(server.id);
    if (server.id != node_.id() && !address.empty()) {
      node_.peers().post(address, server.id, question);
    }
  }
}

Staying::Verdict Staying::turn(Instant now) {
  const Duration limit = node_.options().stay_max;
  if (limit <= Duration::zero()) return Verdict::kMayGo;
  if (since_ == kNever) {
    since_ = now;
    commit_at_stop_ = known_commit();
    next_log_ = now + node_.timeouts().silence;
  }
  // Only the next leader's report shows whom that leader reaches.
  if (node_.leads() || !node_.leader()) acknowledged_.clear();
  waiting_for_ = why_needed(now, node_.replica().latest());
  if (waiting_for_.empty()) waiting_for_ = why_needed(now, node_.replica().committed());
  // The rest of the time is for the last sync.
  if (now - since_ >= limit - std::min(limit / 4, node_.timeouts().silence)) {
    if (!waiting_for_.empty()) {
      node_.log().warning("--leave-timeout is over, so this node stops while it waits for " +
                          std::exchange(waiting_for_, {}) +
                          "; the cluster serves again when a voter is back");
    }
    return Verdict::kTimeIsUp;
  }
  if (waiting_for_.empty()) return Verdict::kMayGo;
  if (now >= next_log_ && waiting_for_ != logged_) {
    logged_ = waiting_for_;
    next_log_ = now + node_.timeouts().no_quorum;
    node_.log().warning("this node keeps voting, up to --leave-timeout, and waits for " +
                        waiting_for_);
  }
  return Verdict::kStays;
}

// That no obstacle is known does not show this: a leader needs a second to find one.
bool Staying::has_caught_up(NodeId voter) const {
  if (voter == node_.leader()) return true;
  if (node_.leads()) return node_.replica().match(voter) >= commit_at_stop_;
  const auto found = acknowledged_.find(voter);
  return found != acknowledged_.end() && found->second >= commit_at_stop_;
}

// Whether this node cannot stand in for a voter whose disk is full.
bool Staying::do_full_disks_stop_writes(Instant now) const {
  const consensus::Configuration& members = node_.replica().latest();
  const auto has_room = [&](const consensus::Server& voter) {
    return obstacle_of_(now, voter) != Obstacle::kDiskFull;
  };
  const consensus::Server* const self = members.find(node_.id());
  return (self != nullptr && !has_room(*self)) ||
         count_voters(members, has_room) < members.majority();
}

// As well as this node can. A volume that grows only at a restart must not wait for the others.
bool Staying::can_acknowledge(Instant now, const consensus::Server& voter) const {
  const Obstacle obstacle = obstacle_of_(now, voter);
  if (obstacle == Obstacle::kDiskFull) return do_full_disks_stop_writes(now);
  return (obstacle == Obstacle::kNone || obstacle == Obstacle::kDiskSlow) &&
         has_caught_up(voter.id);
}

// Whether it answers this node's probes, and can acknowledge the writes that reach it.
bool Staying::is_up(Instant now, const consensus::Server& voter) const {
  const Duration missed_heartbeats = node_.timeouts().missed_heartbeats;
  const Instant heard = node_.peers().last_heard(voter.id).value_or(Instant::min());
  // The leader may yet refuse a voter that has restarted, as for a directory that was rolled back.
  const bool is_registered =
      node_.peers().incarnations().incarnation_of(voter.id) == incarnation_of(voter);
  // A stop that began together with this node's has been announced by then.
  return is_registered && heard >= since_ + missed_heartbeats && now - heard < missed_heartbeats &&
         can_acknowledge(now, voter);
}

Staying::Voter Staying::state_of(Instant now, const consensus::Server& voter) const {
  const Timeouts& timeouts = node_.timeouts();
  const Obstacle obstacle = obstacle_of_(now, voter);
  const Instant heard = node_.peers().last_heard(voter.id).value_or(Instant::min());
  // A voter that only stalls must not be taken for dead, because this node would then exit.
  if (now - std::max(heard, since_) >= timeouts.no_quorum) return Voter::kDown;
  if (heard < since_ && obstacle == Obstacle::kUnreachable) return Voter::kDown;
  const bool acknowledges = is_up(now, voter) && !needs_this_relay(node_, now, voter.id);
  const auto found = announced_.find(voter.id);
  if (found == announced_.end() || heard > found->second.last + timeouts.silence) {
    return acknowledges ? Voter::kFit : Voter::kUnfit;
  }
  // Of several that stop, the lowest ids stay. A voter without the option would be gone by now.
  const bool stays =
      acknowledges && voter.id < node_.id() && has_disk(voter.description) &&
      found->second.last - std::max(found->second.first, since_) > timeouts.no_quorum;
  return stays ? Voter::kStaying : Voter::kStopping;
}

std::string Staying::why_needed(Instant now, const consensus::Configuration& members) const {
  const consensus::Server* const self = members.find(node_.id());
  if (self == nullptr || self->role != consensus::Role::kVoter) return {};
  size_t running = 1;
  size_t reliable = 0;
  bool does_any_remain = false;
  std::string down;
  std::string relayed;
  for (const consensus::Server& server : members.servers) {
    if (server.role != consensus::Role::kVoter || server.id == node_.id()) continue;
    const Voter state = state_of(now, server);
    if (state != Voter::kDown) ++running;
    does_any_remain |= state == Voter::kFit || state == Voter::kUnfit;
    if (state == Voter::kFit || state == Voter::kStaying) {
      ++reliable;
    } else if (const auto described = decode_description(server.description)) {
      // The leader also tries a relay to a dead voter.
      const bool lacks_link = is_up(now, server) && needs_this_relay(node_, now, server.id);
      std::string& names = lacks_link ? relayed : down;
      names.append(names.empty() ? "" : ", ").append(described->name);
    }
  }
  if (!does_any_remain || reliable >= members.majority() || running < members.majority()) return {};
  std::string needs = down.empty() ? "" : down + " to be up";
  if (!relayed.empty()) {
    needs += (needs.empty() ? "" : ", or ") + relayed + " to have a direct link to the leader";
  }
  return (needs.empty() ? "another voter" : needs) +
         ", because the other voters have no quorum without this one";
}

}  // namespace ram::node
