// Which standby the leader promotes, and which voter it demotes.

#include <algorithm>
#include <vector>

#include "node/membership/admission.h"
#include "node/membership/admission_helpers.h"
#include "node/membership/pair.h"
#include "node/membership/voter_rules.h"
#include "node/peer/member_description.h"

namespace ram::node {

using consensus::Configuration;
using consensus::Replica;
using consensus::Role;
using consensus::Server;

// A leaving voter got a successor, and then crashed and resumed as an ordinary member.
NodeId Admission::surplus_voter(Instant now, const Replica& replica) const {
  const Configuration& members = replica.latest();
  if (members.voters() <= rules_.voters_max || is_pair(members)) return {};
  const bool all_stay = std::ranges::all_of(members.servers, [&](const Server& server) {
    if (server.role != Role::kVoter) return true;
    return !leaving(server.id) && may_vote(server.description) &&
           (server.id == replica.id() || (was_heard(server.id) && !stalled(now, server.id)));
  });
  if (!all_stay) return {};
  // Voters without a disk go first. Among equals the newest does, and the leader last.
  for (const bool with_disk : {false, true}) {
    NodeId found;
    for (const Server& server : members.servers) {
      if (server.role != Role::kVoter || has_disk(server.description) != with_disk) continue;
      if (avoids_leading(server.description)) return server.id;  // it is probably far away
      if (!found || server.id != replica.id()) found = server.id;
    }
    if (found) return found;
  }
  return {};
}

// A standby that gets a vote when one is free and it has caught up.
bool Admission::could_vote(Instant now, const Server& server) const {
  return server.role == Role::kStandby && !stalled(now, server.id) && !leaving(server.id) &&
         may_vote(server.description);
}

std::vector<NodeId> Admission::current_standbys(Instant now, const Replica& replica) const {
  std::vector<NodeId> current;
  for (const Server& server : replica.latest().servers) {
    if (!could_vote(now, server)) continue;
    if (keeps_up(server.id, replica)) current.push_back(server.id);
  }
  std::stable_partition(current.begin(), current.end(), [&](NodeId id) {
    return !avoids_leading(replica.latest().find(id)->description);
  });
  std::stable_partition(current.begin(), current.end(), [&](NodeId id) {
    return has_disk(replica.latest().find(id)->description);
  });
  return current;
}

NodeId Admission::next_voter(Instant now, const Replica& replica, const Configuration& members,
                             bool replaces_last_voter) const {
  for (const NodeId id : current_standbys(now, replica)) {
    const Server& server = *members.find(id);
    if (server.role == Role::kVoter) continue;
    if (disks_allow_promotion(members, server, replaces_last_voter)) return id;
  }
  return {};
}

bool Admission::may_lose_vote_unasked(Instant now, const Server& server,
                                      const Replica& replica) const {
  if (server.role != Role::kVoter) return true;
  const Configuration& members = replica.latest();
  const std::vector<NodeId> standbys = current_standbys(now, replica);
  const bool has_successor = !standbys.empty() && members.voters() <= rules_.voters_max &&
                             has_disk(members.find(standbys.front())->description);
  return disks_allow_demotion(members, server, has_successor, rules_.disk_voters_kept);
}

std::optional<Configuration> Admission::promote(Instant now, const Replica& replica) const {
  const Configuration& members = replica.latest();
  // A non-voting node that has recovered the cluster leads only until it can hand over.
  const Server* self = members.find(replica.id());
  const bool needs_successor =
      members.voters() == 1 && self != nullptr && !may_vote(self->description);
  if (members.voters() >= rules_.voters_max && !needs_successor) return {};
  const NodeId standby = next_voter(now, replica, members, needs_successor);
  if (!standby) return {};
  Configuration next = with_role(members, standby, Role::kVoter);
  // With two voters the loss of either stops the cluster: from one, go on to three. But a voter
  // that returns under its name will probably do so after a crash too, and a pair then heals.
  const bool restores_pair =
      is_pair(next) && rules_.has_voted(described_name(members.find(standby)->description));
  if (members.voters() == 1 && !needs_successor && !restores_pair &&
      !next_voter(now, replica, next, /*replaces_last_voter=*/false))
    return {};
  // With an even number it takes one more to decide, and nothing is won: not while one of them is
  // away, or receives a state, and cannot.
  const bool takes_one_more = members.voters() % 2 == 1;
  const bool all_can = std::ranges::all_of(members.servers, [&](const Server& server) {
    return server.role != Role::kVoter || server.id == replica.id() || keeps_up(server.id, replica);
  });
  if (takes_one_more && !all_can) return {};
  return next;
}

// Whether the others tolerate as many failures without that vote, or have a successor for it.
bool Admission::can_spare_vote(const Configuration& members, NodeId voter) const {
  const Server* server = members.find(voter);
  if (server == nullptr || server->role != Role::kVoter || !has_disk(server->description)) {
    return false;
  }
  const size_t voters = members.voters();
  return voters > kDiskVotersMin && (voters % 2 == 0 || voters > rules_.voters_max) &&
         disks_allow_demotion(members, *server, /*has_successor=*/false, rules_.disk_voters_kept);
}

bool Admission::can_succeed(const Configuration& members, const Server& standby,
                            NodeId voter) const {
  return standby.id != voter && standby.role == Role::kStandby && may_vote(standby.description) &&
         has_disk(standby.description) && members.voters() <= rules_.voters_max &&
         can_spare_vote(with_role(members, standby.id, Role::kVoter), voter);
}

// The voter still answers, so its successor is promoted first. In the other order, a successor that
// is stopped a moment later would leave the cluster with too few voters.
std::optional<Configuration> Admission::pass_on_vote(Instant now, const Replica& replica) const {
  const Configuration& members = replica.latest();
  for (const auto& [id, leaver] : leaving_) {
    if (id == replica.id() || leaver.when != Leaving::kSoon) continue;
    if (can_spare_vote(members, id)) {
      Configuration next = with_role(members, id, Role::kStandby);
      if (has_live_majority(now, next, replica.id())) return next;
    } else if (answers(now, id) && !leaver.is_released) {
      for (const NodeId standby : current_standbys(now, replica)) {
        if (answers(now, standby) && can_succeed(members, *members.find(standby), id)) {
          return with_role(members, standby, Role::kVoter);
        }
      }
    }
  }
  return {};
}

// An unreachable voter loses its vote before a standby gets it. In this order no step needs an
// answer from more of the reachable nodes than before: three voters and then two both need two,
// whereas four would need three. Without a standby, an odd number of voters gains only if two of
// them lose their votes: five with two dead tolerate no failure, and three tolerate one. A
// leaving voter gains in any case: of three with one dead, it can go only after that demotion.
std::optional<Configuration> Admission::demote(Instant now, const Replica& replica) const {
  const Configuration& members = replica.latest();
  // A voter that is leaving may have to wait for this, and has little time.
  const bool is_urgent = has_leaving_voter(members);
  const auto is_dead_voter = [&](const Server& server) {
    return server.role == Role::kVoter && server.id != replica.id() &&
           (stalled_for(now, server.id) >= rules_.demote_after ||
            (is_urgent && stalled(now, server.id)));
  };
  const auto gains_without = [&](const Server& server) {
    return members.voters() % 2 == 0 || is_urgent ||
           std::ranges::count_if(members.servers, is_dead_voter) >= 2 ||
           next_voter(now, replica, with_role(members, server.id, Role::kStandby),
                      /*replaces_last_voter=*/false);
  };
  for (const Server& server : members.servers) {
    if (server.role != Role::kVoter || server.id == replica.id()) continue;
    if (may_vote(server.description)) {
      if (!is_dead_voter(server) || members.voters() < 3 || !gains_without(server)) continue;
      if (!may_lose_vote_unasked(now, server, replica)) continue;
    }
    Configuration next = with_role(members, server.id, Role::kStandby);
    if (has_live_majority(now, next, replica.id())) return next;
  }
  return {};
}

}  // namespace ram::node
