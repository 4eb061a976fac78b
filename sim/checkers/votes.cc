#include "sim/checkers/votes.h"

#include <algorithm>

#include "node/peer/member_description.h"

namespace ram::sim {
namespace {

size_t disks_with(consensus::Role role, const consensus::Configuration& members) {
  return static_cast<size_t>(
      std::ranges::count_if(members.servers, [role](const consensus::Server& server) {
        return server.role == role && node::has_disk(server.description);
      }));
}

bool has_disk_majority(const consensus::Configuration& members) {
  return 2 * disks_with(consensus::Role::kVoter, members) > members.voters();
}

// Judges the uncommitted change that `leader` has made.
std::string check_role_change(const Place& leader, size_t keep_voters) {
  const consensus::Configuration& before = leader.core().replica()->committed();
  const consensus::Configuration& after = leader.core().replica()->latest();
  for (const consensus::Server& server : after.servers) {
    const consensus::Server* const was = before.find(server.id);
    if (was == nullptr || was->role == server.role) continue;
    const auto described = node::decode_description(server.description);
    if (!described || described->non_voting) continue;
    const bool promotes = server.role == consensus::Role::kVoter;
    if (promotes && described->disk_pending) return " promotes a node whose disk is pending";
    const bool needs_successor =
        !node::may_vote(before.find(leader.member())->description) ||
        leader.core().status(leader.clock().now()).state == NodeState::kLeaving;
    if (!has_disk_majority(before) || (promotes && needs_successor)) continue;
    if (!has_disk_majority(after)) return " moves a vote, and the cluster is no longer durable";
    if (promotes && !described->disk && after.voters() != 3)
      return " promotes a node without a disk";
    if (!promotes && described->disk && disks_with(consensus::Role::kStandby, before) == 0 &&
        disks_with(consensus::Role::kVoter, after) < std::min<size_t>(3, after.voters())) {
      return " demotes one of three voters with disks, and no standby can take over";
    }
    const size_t kept = disks_with(consensus::Role::kVoter, after);
    if (!promotes && kept == after.voters() && described->disk && kept < keep_voters &&
        disks_with(consensus::Role::kStandby, before) == 0) {
      return " leaves fewer voters than --keep-voters, and no standby can take over";
    }
  }
  return {};
}

}  // namespace

bool has_useless_votes(size_t voters, size_t living) {
  // The best subset is that of the living. It tolerates more if its quorum is smaller.
  return living / 2 < voters / 2;
}

std::string Votes::look(const Place& place) {
  const consensus::Replica* replica = place.core().replica();
  if (replica != nullptr && !swarm_.disks.empty() && replica->barrier_committed() &&
      replica->changing()) {
    if (const std::string wrong = check_role_change(place, swarm_.keep_voters); !wrong.empty())
      return place.name() + wrong;
  }
  if (replica == nullptr || !swarm_.non_voting.contains(place.number())) return {};
  const ClusterId cluster = place.core().cluster();
  if (joined_.try_emplace(place.member(), cluster).first->second != cluster) return {};
  const consensus::Server* self = replica->latest().find(place.member());
  const bool votes = self != nullptr && self->role == consensus::Role::kVoter;
  if (!votes && !replica->is_candidate() && !replica->is_leader()) return {};
  return place.name() + " is non-voting, and has a vote";
}

}  // namespace ram::sim
