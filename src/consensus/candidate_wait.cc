#include "consensus/candidate_wait.h"

#include <cstddef>

namespace ram::consensus {

void CandidateWait::review(NodeId self, const Configuration& members,
                           FunctionRef<bool(NodeId)> is_connected) {
  size_t connected = 0;
  size_t possible_votes = 0;
  for (const Server& server : members.servers) {
    if (server.role != Role::kVoter || (server.id != self && !is_connected(server.id))) continue;
    ++connected;
    if (!election_.refusers.contains(server.id)) ++possible_votes;
  }
  // A partition says nothing about disks, and must not delay the election after it.
  const bool is_cut_off = connected < members.majority();
  if (is_cut_off) elections_ = 0;
  // After a split vote, only the candidate with the lowest id tries again early.
  const bool goes_first = !election_.rivals.empty() && self < *election_.rivals.begin();
  election_.is_lost |= is_cut_off || (goes_first && possible_votes < members.majority());
}

uint64_t CandidateWait::stretch(uint64_t drawn_ms, uint64_t election_timeout_ms) const {
  if (election_.is_lost) return drawn_ms;
  const unsigned doublings = elections_ - std::min(elections_, kPlainElections);
  const uint64_t wait_ms = std::min((election_timeout_ms + 2 * election_.sync_ms) << doublings,
                                    election_timeout_ms << kDoublingsMax);
  return drawn_ms * wait_ms / election_timeout_ms;
}

}  // namespace ram::consensus
