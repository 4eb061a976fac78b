// Whether a member may leave, stop or be evicted, and when the leader removes it.

#include <algorithm>

#include "base/check.h"
#include "base/limits.h"
#include "node/membership/admission.h"
#include "node/membership/admission_helpers.h"
#include "node/membership/pair.h"
#include "node/membership/voter_rules.h"
#include "node/peer/member_description.h"
#include "node/report/rejections.h"

namespace ram::node {

using consensus::Configuration;
using consensus::Replica;
using consensus::Role;
using consensus::Server;

namespace {

// The configuration after all standbys have registered their pending disks.
Configuration with_pending_disks(Configuration members) {
  for (Server& server : members.servers) {
    auto described = decode_description(server.description);
    if (server.role != Role::kStandby || !described || !described->disk_pending) continue;
    described->disk = true;
    server.description = encode_description(*described);
  }
  return members;
}

// Completes "because ...". A voter without a known obstacle has not answered lately.
std::string cause_and_cure(Obstacle obstacle, bool is_blocked, const std::string& name,
                           const std::string& rejection, bool may_evict) {
  const std::string or_evict = may_evict ? ", or remove it with `ram evict " + name + "`" : "";
  switch (obstacle) {
    case Obstacle::kSnapshot:
      return "voter " + name + " is receiving a snapshot; wait until `ram status` shows it as up";
    case Obstacle::kBehind:
      if (is_blocked) {
        return "voter " + name +
               " is behind, and makes no progress now; if that lasts, check its links" + or_evict;
      }
      return "voter " + name + " is catching up; wait until `ram status` shows it as up";
    case Obstacle::kDiskFull:
      return "the disk of voter " + name + " is full; free some space there";
    case Obstacle::kDiskSlow:
      return "the disk of voter " + name + " is slow; check that volume";
    case Obstacle::kNone:
    case Obstacle::kUnreachable:
      break;
  }
  return "voter " + name + " is unreachable; " +
         advice_for_silent_node(name, rejection, "start that node" + or_evict);
}

}  // namespace

void Admission::leave(Instant now, NodeId node, Leaving when) {
  joiners_.erase(node);
  refused_.erase(node);
  std::erase_if(leaving_, [&](const auto& known) {
    return now - known.second.asked > rules_.timeouts.membership_request_lifetime;
  });
  if (leaving_.size() >= kPeerLinksMax && !leaving_.contains(node)) return;  // it says so again
  Leaver& leaver = leaving_.try_emplace(node, Leaver{now, now, when}).first->second;
  leaver.asked = now;
  leaver.when = std::max(leaver.when, when);
}

bool Admission::has_leaving_voter(const Configuration& members) const {
  return std::ranges::any_of(leaving_, [&](const auto& leaver) {
    const Server* server = members.find(leaver.first);
    return leaver.second.when == Leaving::kNow && server != nullptr && server->role == Role::kVoter;
  });
}

bool Admission::could_heal_alone(const Configuration& members, NodeId member) const {
  if (!is_pair(members) || members.find(member)->role != Role::kVoter) return false;
  const auto leaver = leaving_.find(member);
  const bool has_asked = leaver != leaving_.end() && leaver->second.when == Leaving::kNow;
  return !has_asked && !rules_.is_proved_dead(member);
}

bool Admission::is_being_removed(Instant now, const Server& server) const {
  const auto found = leaving_.find(server.id);
  if (found == leaving_.end()) return false;
  const Leaver& leaver = found->second;
  // A follower does not forget old requests with each heartbeat.
  return now - leaver.asked <= rules_.timeouts.membership_request_lifetime &&
         (leaver.may_leave || leaver.when == Leaving::kNow || !has_disk(server.description));
}

std::string Admission::why_must_stay(Instant now, const Configuration& members, NodeId member,
                                     Going how, IsUp is_up) const {
  if (how == Going::kStops) {
    // A new node can see that its disk is registered, and report `ok`, before this node sees it.
    const Configuration soon = with_pending_disks(members);
    const auto is_successor = [&](const Server& server) {
      return can_succeed(soon, server, member) && is_up(server);
    };
    const bool vote_can_move =
        can_spare_vote(members, member) || std::ranges::any_of(soon.servers, is_successor);
    return vote_can_move ? "its vote can move" : "";
  }
  Configuration rest = members;
  std::erase_if(rest.servers, [&](const Server& server) {
    return server.id == member || (how == Going::kLeaves && is_being_removed(now, server));
  });
  const auto is_down = [&](const Server& server) {
    return server.role == Role::kVoter && !is_up(server);
  };
  const auto missing = std::ranges::find_if(rest.servers, is_down);
  if (missing == rest.servers.end()) return {};
  // Only a leader knows this. At any other node, all members are silent.
  const auto is_blocked = [&](const Server& s) { return stalled(now, s.id) && !silent(now, s.id); };
  size_t up = count_voters(rest, is_up);
  size_t down = rest.voters() - up;
  if (how == Going::kLeaves) {
    // While it waits for its removal, let_go() promotes a successor, and demote() takes votes away.
    const auto successors = std::ranges::count_if(rest.servers, [&](const Server& server) {
      return server.role == Role::kStandby && is_up(server) && may_vote(server.description) &&
             disks_allow_promotion(members, server);
    });
    up += std::min(static_cast<size_t>(successors), members.voters() - rest.voters());
    const auto is_dead = [&](const Server& server) {
      const Obstacle obstacle = rules_.obstacle_of(now, server);
      return is_down(server) &&
             (obstacle == Obstacle::kNone || obstacle == Obstacle::kUnreachable ||
              (obstacle == Obstacle::kBehind && is_blocked(server)));
    };
    const auto can_lose_vote = [&](const Server& server) {
      return is_dead(server) && disks_allow_demotion(members, server, /*has_successor=*/false,
                                                     rules_.disk_voters_kept);
    };
    // The rules for disks may allow no second demotion.
    const auto is_diskless = [&](const Server& s) {
      return is_dead(s) && !has_disk(s.description);
    };
    down -= std::max<size_t>(count_voters(rest, is_diskless),
                             std::ranges::any_of(rest.servers, can_lose_vote) ? 1 : 0);
  }
  if (up > down) return {};
  return "the cluster would lose its quorum, because " +
         cause_and_cure(rules_.obstacle_of(now, *missing), is_blocked(*missing),
                        described_name(missing->description),
                        rules_.rejection_at(described_address(missing->description)),
                        /*may_evict=*/how == Going::kLeaves) +
         ", and try again";
}

bool Admission::may_have_to_stay(Instant now, const Configuration& members, NodeId voter) const {
  const auto may_be_up = [](const Server& /*standby*/) { return true; };
  return !why_must_stay(now, members, voter, Going::kStops, may_be_up).empty();
}

bool Admission::release(Instant now, NodeId voter, const Replica& replica) {
  const auto is_up = [&](const Server& standby) { return could_vote(now, standby); };
  if (replica.changing()) return false;
  if (!why_must_stay(now, replica.latest(), voter, Going::kStops, is_up).empty()) return false;
  if (const auto leaver = leaving_.find(voter); leaver != leaving_.end()) {
    leaver->second.is_released = true;
  }
  return true;
}

// It is refused for a voter that is known to have an obstacle, and permitted for those that were up
// after the question. So a voter that has just died counts for neither.
std::optional<std::string> Admission::permit_leave(Instant now, NodeId member,
                                                   const Replica& replica,
                                                   FunctionRef<Instant(NodeId)> echo_of) {
  const Timeouts& timeouts = rules_.timeouts;
  std::erase_if(asks_to_leave_, [&](const auto& asks) {
    return now - asks.second.since > timeouts.membership_request_lifetime;
  });
  const LeaveQuestion question =
      asks_to_leave_.try_emplace(member, LeaveQuestion{now, replica.commit()}).first->second;
  const Instant asked = question.since;
  const Configuration& members = replica.latest();
  // Nodes whose disks are equally bad could not be replaced if those counted against each other.
  const Server* const going = members.find(member);
  const Obstacle own = going != nullptr ? rules_.obstacle_of(now, *going) : Obstacle::kNone;
  const bool has_bad_disk = own == Obstacle::kDiskFull || own == Obstacle::kDiskSlow;
  const auto may_be_up = [&](const Server& server) {
    const Obstacle obstacle = rules_.obstacle_of(now, server);
    if (obstacle == Obstacle::kNone) return true;
    // A disk that has stopped altogether does count.
    const bool is_current = server.id == replica.id() ||
                            replica.match(server.id) >= replica.commit() ||
                            keeps_up(server.id, replica);
    return has_bad_disk && obstacle == own && is_current;
  };
  const auto has_answered = [&](const Server& server) {
    if (rules_.obstacle_of(now, server) == Obstacle::kUnreachable) return false;
    return server.id == replica.id() ||
           (was_heard(server.id) && last_heard(server.id) - asked > timeouts.heartbeat);
  };
  const auto is_up = [&](const Server& server) {
    if (!has_answered(server) || !may_be_up(server)) return false;
    if (leaving(server.id)) return false;
    // A message can arrive long after its sender has died. Only an echo shows when it was sent.
    if (server.id != replica.id() && echo_of(server.id) < asked) return false;
    if (server.role != Role::kVoter) return keeps_up(server.id, replica);
    // It takes a second to find that a voter is behind, and a new leader starts that anew.
    return server.id == replica.id() ||
           replica.match(server.id) >= std::max(replica.barrier(), question.commit);
  };
  // If this lasts, the member notices that there is no quorum, and then needs no permission.
  if (count_voters(members, has_answered) < members.majority()) return std::nullopt;
  std::string why = why_must_stay(now, members, member, Going::kLeaves, may_be_up);
  if (why.empty()) {
    if (!why_must_stay(now, members, member, Going::kLeaves, is_up).empty()) return std::nullopt;
    leave(now, member, Leaving::kSoon);
    if (const auto leaver = leaving_.find(member); leaver != leaving_.end()) {
      leaver->second.may_leave = true;
    }
  }
  asks_to_leave_.erase(member);
  return why;
}

std::string Admission::evict(Instant now, NodeId member, const Replica& replica) {
  RAM_CHECK(replica.is_leader());
  const Server* server = replica.latest().find(member);
  if (server == nullptr) return {};  // it is gone
  const std::string name = described_name(server->description);
  if (member == replica.id()) {
    return name + " leads the cluster; `ram leave` at that node removes it";
  }
  if (!stalled(now, member)) {
    // Who leads since a moment ago does not know yet; it is asked again.
    if (!heard_.contains(member)) return {};
    evicted_.erase(member);
    return name + " is alive, heard " + milliseconds_text(now - last_heard(member)) +
           " ago; `ram leave` at that node removes it";
  }
  if (could_heal_alone(replica.latest(), member)) {
    return name +
           " is one of two voters, and could continue alone if it is only cut off; restart it, or "
           "if it is gone for good, run `ram recover` here";
  }
  // An accepted eviction goes on when the majority is back, so its repeats must not be refused.
  const auto is_up = [&](const Server& s) {
    return s.id == replica.id() || (answers(now, s.id) && !is_catching_up(now, s));
  };
  std::string why = why_must_stay(now, replica.latest(), member, Going::kEvicted, is_up);
  if (!evicted_.contains(member) && !why.empty()) return why;
  evicted_[member] = now;
  return {};
}

// The change is committed by those that remain: a majority of them must be there, heard within
// three heartbeats, and since this node leads. Were one of them dead, and not yet missed, the
// cluster would be lost with a voter that only wanted to go.
std::optional<Configuration> Admission::without(Instant now, NodeId member,
                                                const Replica& replica) const {
  if (member == replica.id() || could_heal_alone(replica.latest(), member)) return {};
  Configuration next = replica.latest();
  std::erase_if(next.servers, [member](const Server& server) { return server.id == member; });
  if (!has_live_majority(now, next, replica.id())) return {};
  return next;
}

// A voter is let go when another has taken its place, if one can. (A leader that leaves is never
// let go by itself, but where it alone has a vote it needs somebody to hand over to.)
std::optional<Configuration> Admission::let_go(Instant now, const Replica& replica) const {
  const Configuration& members = replica.latest();
  const auto staying =
      std::count_if(members.servers.begin(), members.servers.end(),
                    [&](const Server& s) { return s.role == Role::kVoter && !leaving(s.id); });
  for (const auto& [id, leaver] : leaving_) {
    const Server* server = members.find(id);
    if (server == nullptr) continue;
    if (leaver.when != Leaving::kNow && (id != replica.id() || staying > 0)) continue;
    if (server->role == Role::kVoter && static_cast<size_t>(staying) < rules_.voters_max) {
      const NodeId successor = next_voter(now, replica, members, staying == 0);
      if (successor) return with_role(members, successor, Role::kVoter);
      // One that is alive may become current yet; but nobody is held up for it for long.
      const bool coming =
          std::ranges::any_of(members.servers, [&](const Server& s) { return could_vote(now, s); });
      if (coming && now - leaver.first < rules_.timeouts.successor) continue;
    }
    if (auto next = without(now, id, replica)) return next;
  }
  return {};
}

bool Admission::is_given_up(Instant now, const Server& server, const Replica& replica) const {
  if (dismissed_.contains(server.id)) return true;
  if (server.id == replica.id() || !stalled(now, server.id)) return false;
  if (evicted_.contains(server.id)) return true;
  const Duration silence = stalled_for(now, server.id);
  const bool is_overdue =
      silence >= rules_.evict_after ||
      (long_silent_.contains(server.id) && !was_heard(server.id)) ||
      (newcomers_.contains(server.id) && silence >= rules_.timeouts.lost_joiner);
  return is_overdue && may_lose_vote_unasked(now, server, replica);
}

std::optional<Configuration> Admission::give_up(Instant now, const Replica& replica) const {
  for (const Server& server : replica.latest().servers) {
    if (!is_given_up(now, server, replica)) continue;
    if (auto next = without(now, server.id, replica)) return next;
  }
  return {};
}

}  // namespace ram::node
