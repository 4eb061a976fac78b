#include "node/reads/round_voters.h"

#include <utility>

namespace ram::node {

Instant RoundVoters::on_begin(Instant now, Round round) {
  if (race_) {
    for_all_ = round;
  } else if (now >= chosen_until_) {
    race(now, round);
  }
  return race_ ? kNever : now + patience_;
}

void RoundVoters::race(Instant now, Round round) {
  for_all_ = round;
  race_ = Race{round, now};
  chosen_.clear();
}

void RoundVoters::on_echo(NodeId member, Round round) {
  if (race_ && round >= race_->round && std::ranges::count(race_->echoed, member) == 0) {
    race_->echoed.push_back(member);
  }
}

void RoundVoters::choose(Instant now, const consensus::Configuration& configuration) {
  if (!race_) return;
  std::erase_if(race_->echoed, [&configuration](NodeId member) {
    const consensus::Server* const server = configuration.find(member);
    return server == nullptr || server->role != consensus::Role::kVoter;
  });
  const size_t needed = configuration.majority() - 1;
  if (race_->echoed.size() < needed) return;
  chosen_ = std::move(race_->echoed);
  chosen_.resize(needed);
  chosen_until_ = now + kChoiceLifetime;
  patience_ = 2 * (now - race_->begun) + kPatienceMin;
  race_.reset();
}

}  // namespace ram::node
