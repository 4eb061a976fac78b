#include "sim/checkers/votes.h"

namespace ram::sim {

std::string Votes::look(const Place& place) {
  const consensus::Replica* replica = place.core().replica();
  if (replica == nullptr || !swarm_.non_voting.contains(place.number())) return {};
  const ClusterId cluster = place.core().cluster();
  if (joined_.try_emplace(place.id(), cluster).first->second != cluster) return {};
  const consensus::Server* self = replica->latest().find(place.id());
  const bool votes = self != nullptr && self->role == consensus::Role::kVoter;
  if (!votes && !replica->is_candidate() && !replica->is_leader()) return {};
  return place.name() + " is non-voting, and has a vote";
}

}  // namespace ram::sim
