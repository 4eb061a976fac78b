#include "lease/election_wait.h"

#include <algorithm>

namespace ram::lease {

Duration Quiet::since(Instant now) const {
  if (last_ == Instant::min()) return kForever;
  return std::clamp(now - last_, Duration::zero(), kForever);
}

void ElectionWait::on_vote(Instant now, Term term, NodeId voter, bool granted, Duration quiet,
                           bool is_described) {
  if (term < term_) return;
  if (term > term_) votes_.clear();
  term_ = term;
  Vote& vote = votes_[voter];
  vote.entered = vote.entered || is_described;
  if (!granted) return;
  vote.granted = true;
  // At least quiet/(1+epsilon) of D has passed on the old leader's clock, and the rest takes at
  // most 1+epsilon times as long on ours.
  const Duration remainder = full_wait(now) - std::clamp(quiet, Duration::zero(), kForever);
  vote.end = std::max(vote.end, now + remainder);
}

Duration ElectionWait::full_wait(Instant now) const {
  return times_.stretched(now < long_leases_end_ ? times_.lease : times_.shortened().lease);
}

void ElectionWait::on_short_pace(Instant now) {
  if (long_leases_end_ == kNever) long_leases_end_ = now + times_.stretched(times_.lease);
}

void ElectionWait::doubt_clock(Instant now) {
  long_leases_end_ = std::max(long_leases_end_, now + times_.stretched(times_.lease));
  for (auto& [_, vote] : votes_) vote.end = now + times_.stretched(times_.lease);
}

Instant ElectionWait::end(Instant now, Term term, NodeId self, const Quiet& own,
                          std::span<const NodeId> voters) const {
  if (!times_.on) return now;
  const Duration wait = full_wait(now);
  if (term != term_ && voters.size() > 1) return now + wait;
  size_t counted = 0;
  Instant end = now;
  for (const NodeId voter : voters) {
    if (voter == self) {
      ++counted;
      if (own.last() != Instant::min()) end = std::max(end, own.last() + wait);
      continue;
    }
    const auto vote = votes_.find(voter);
    if (vote == votes_.end() || !vote->second.granted) continue;
    ++counted;
    end = std::max(end, vote->second.end);
  }
  // The engine may count a vote that we know nothing of.
  if (counted < voters.size() / 2 + 1) return now + wait;
  return std::min(end, now + wait);
}

std::vector<NodeId> ElectionWait::entered(Term term) const {
  std::vector<NodeId> members;
  if (term != term_) return members;
  for (const auto& [voter, vote] : votes_) {
    if (vote.entered) members.push_back(voter);
  }
  return members;
}

}  // namespace ram::lease
