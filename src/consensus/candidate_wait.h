// How long a candidate waits for votes. A voter answers only after it has synced its vote, so a
// fixed wait would fail for ever on slow disks (docs/internals/libraft.md section 7). This decides
// only when an election is repeated, never who wins.
//
// One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>

#include "base/function_ref.h"
#include "base/ids.h"
#include "consensus/configuration.h"
#include "consensus/engine.h"

namespace ram::consensus {

class CandidateWait {
 public:
  // This node has passed its pre-vote, and has voted for itself in a new term.
  void on_election(EngineTime now) {
    elections_ = std::min(elections_ + 1, kPlainElections + kDoublingsMax);
    election_ = {.began = now};
  }
  void on_vote_synced(EngineTime now) { election_.sync_ms = now - election_.began; }
  void on_refusal(NodeId voter) { election_.refusers.insert(voter); }
  // Another candidate asks for votes in the same term.
  void on_rival(NodeId rival) { election_.rivals.insert(rival); }
  void on_leader() { elections_ = 0; }

  // Goes back to the ordinary wait if no late vote can decide this election.
  void review(NodeId self, const Configuration& members, FunctionRef<bool(NodeId)> is_connected);
  // The wait that replaces `drawn_ms`, the engine's random one. The random part grows too, or two
  // candidates with slow disks would always collide.
  uint64_t stretch(uint64_t drawn_ms, uint64_t election_timeout_ms) const;

 private:
  static constexpr unsigned kPlainElections = 2;
  static constexpr unsigned kDoublingsMax = 5;

  struct Election {
    EngineTime began = 0;
    uint64_t sync_ms = 0;
    std::set<NodeId> refusers = {};
    std::set<NodeId> rivals = {};
    bool is_lost = false;
  };

  unsigned elections_ = 0;  // since this node last heard from a leader
  Election election_;
};

}  // namespace ram::consensus
