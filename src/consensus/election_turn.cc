#include "consensus/election_turn.h"

#include <algorithm>
#include <utility>

namespace ram::consensus {

void ElectionTurn::on_own_pause(Instant now, Duration gap) {
  // Repeated pauses while the leader is silent count for more of the silence, because this node ran
  // in between and heard nothing. Otherwise a CPU quota would double the time until its turn.
  const bool is_repeated = std::exchange(has_paused_, true) && gap < pace_.pre_vote_silence;
  silent_since_ += gap - std::min(gap, (is_repeated ? 2 : 1) * pace_.own_pause);
  if (gap < pace_.pre_vote_silence) return;
  // The leader may be applying the same long transaction, and may need longer for it.
  not_before_ = std::max(not_before_, now + std::min(gap, 2 * pace_.first_turn));
}

void ElectionTurn::on_leader_dead(Instant now) {
  silent_since_ = std::min(silent_since_, now - pace_.first_turn);
  not_before_ = Instant::min();
}

void ElectionTurn::on_pre_vote_granted(Instant now, NodeId candidate) {
  // The candidate may not hear its answers, so the others line up behind it, a step apart. On a
  // slower link, its request for votes still arrives before the answers to this node's turn.
  const int64_t rank = rank_of(self_);
  const bool ranks_later = rank_of(candidate) < rank;
  if (state_ == State::kWaiting) {
    not_before_ = std::max(not_before_, now + (ranks_later ? rank : rank + 1) * pace_.turn_step);
  }
  if (state_ == State::kAsking && ranks_later) state_ = State::kYielded;
}

void ElectionTurn::on_shorter_candidate(Instant now) {
  // With more than three voters, several would start at once and split the vote.
  if (members_.voters() != 3) return;
  const Duration own_turn = pace_.first_turn + rank_of(self_) * pace_.turn_step;
  silent_since_ = std::min(silent_since_, now - own_turn);
}

bool ElectionTurn::take(Instant now) {
  if (now < deadline()) return false;
  rank_ = rank_of(self_);
  if (now < deadline()) return false;
  state_ = State::kAsking;
  return true;
}

// The leader and non-voters rank last.
int64_t ElectionTurn::rank_of(NodeId voter) const {
  enum class Group : uint8_t { kWilling, kAvoiding, kMarked };
  const auto group_of = [this](const Server& server) {
    if (std::ranges::find(marked_, server.id) != marked_.end()) return Group::kMarked;
    const bool avoids = avoids_leading_ != nullptr && avoids_leading_(server.description);
    return avoids ? Group::kAvoiding : Group::kWilling;
  };
  int64_t rank = 0;
  for (const Group group : {Group::kWilling, Group::kAvoiding, Group::kMarked}) {
    for (const Server& server : members_.servers) {
      if (server.role != Role::kVoter || server.id == leader_) continue;
      if (group_of(server) != group) continue;
      if (server.id == voter) return rank;
      ++rank;
    }
  }
  return rank;
}

}  // namespace ram::consensus
