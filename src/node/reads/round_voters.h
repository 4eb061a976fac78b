// Chooses the voters that the leader asks to echo a round (fences.h).
//
// A majority is enough, and each further voter costs a ping and a pong. So one round is a *race*:
// it goes to all voters, and those that complete its majority are *chosen*. The next rounds go only
// to them. A new race begins when the choice is kChoiceLifetime old, or when a round is overdue. A
// dead or slow voter loses that race, so it delays reads only once.
//
// Only cost and latency depend on this: every echo counts, whoever was asked.
//
// One thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "consensus/configuration.h"

namespace ram::node {

class RoundVoters {
 public:
  static constexpr Duration kChoiceLifetime = std::chrono::milliseconds(100);
  // A round is overdue after twice the time that the race took, plus this. With less, the loop
  // would set its timer twice for each round.
  static constexpr Duration kPatienceMin = std::chrono::milliseconds(2);

  // Returns when `round` is overdue, or kNever if it goes to all voters.
  Instant on_begin(Instant now, Round round);
  // Drops the choice. `round` and all later ones go to all voters, until a majority has echoed it.
  void race(Instant now, Round round);
  // Sends `round` to all voters, and keeps the choice.
  void send_to_all(Round round) { for_all_ = round; }
  void on_echo(NodeId member, Round round);
  // Ends the race if enough voters have echoed it. Requires: the leader is one of the voters.
  void choose(Instant now, const consensus::Configuration& configuration);

  // The latest round that every voter must be asked to echo.
  Round for_all() const { return for_all_; }
  bool is_chosen(NodeId voter) const { return std::ranges::count(chosen_, voter) > 0; }

 private:
  struct Race {
    Round round;
    Instant begun;
    std::vector<NodeId> echoed = {};  // in the order of arrival
  };

  Round for_all_;
  std::optional<Race> race_;
  std::vector<NodeId> chosen_;
  Instant chosen_until_ = Instant::min();
  Duration patience_{};
};

}  // namespace ram::node
