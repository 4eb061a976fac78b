// The majority is lost, and an operator goes on from a survivor.
//
// Often after a partition, so many die at once that the others are no majority of any configuration
// that anyone has; a founder with a state lives on, at least, so that who comes back finds what it
// founded. The dead come back at once, later, or when all is healed. All the time an operator asks
// nodes at random to recover, sometimes two at once. It confirms that the others are dead as long
// as that is true: from when all survivors hear each other, until one has recovered and the others
// were asked in vain. After half of the losses it confirms this at a single survivor only, which
// must be enough.
//
// A node that recovers must have the operator's confirmation, have no less of the log than any
// other survivor, and keep what the survivors together promised (claims.h). What was acknowledged
// beyond that may be lost (history.h). That may be much if the only survivor was receiving a
// snapshot. One survivor recovers within some time, and only one (agreement.h).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "sim/ambush.h"
#include "sim/checkers/agreement.h"
#include "sim/checkers/claims.h"
#include "sim/faults.h"
#include "sim/place.h"
#include "sim/stage.h"
#include "sim/swarm.h"
#include "sim/workloads/history.h"
#include "sim/world.h"

namespace ram::sim {

class Loss {
 public:
  Loss(World& world, const Swarm& swarm, Faults& faults, Ambush& ambush, Agreement& agreement,
       const Claims& claims, History& history, Places& places);

  void start();
  // No majority is lost any more. What was begun goes on.
  void stop() { stopped_ = true; }
  // Call after each pass of the node at `place`, before the other checkers look at it.
  void look(const Place& place);

  struct Counters {
    uint64_t losses = 0, asked = 0;
    uint64_t to_receivers = 0;  // losses that left one alone that was receiving a state
    // Losses whose best survivor was not a member, and those of them that were targeted.
    uint64_t to_joiners = 0, to_joiners_targeted = 0;
  };
  const Counters& counters() const { return counters_; }

 private:
  using LogEnd = std::pair<Term, LogIndex>;
  // A place after its latest pass.
  struct Seen {
    NodeId id;
    ClusterId cluster;
    LogEnd log;
  };
  // What a recovery has to keep.
  struct Promise {
    Claims::Kept kept;
    LogEnd best_log;
  };

  void strike();
  // One falls behind, and then all others die, while it receives a state.
  void strike_around_a_receiver();
  // A member falls behind, another rejoins, and the rest die before it is admitted. False: the
  // cluster is not in a state for this.
  bool strike_around_a_joiner();
  // `chosen`: the nodes that are to survive; empty: some do.
  void kill(const std::vector<Place*>& chosen);
  // Nobody: no loss can be made of this.
  std::vector<Place*> draw_survivors(const std::vector<Place*>& chosen);
  bool can_find_each_other(const std::vector<Place*>& survivors) const;
  void confirm_deaths(const std::vector<Place*>& survivors, bool targeted);
  // Looks again and again; `then` also runs when the time is over.
  void when(std::function<bool()> holds, Duration at_most, std::function<void()> then);
  bool is_lost_with(const std::vector<Place*>& survivors) const;
  LogEnd log_of(const Place& place) const;
  bool may_go_on_for_all(const Place& place) const;
  void ask();
  void ask(Place& place);
  void recovered(const Place& place, const Seen& before);
  void end();
  Duration draw(Duration low, Duration high);

  World& world_;
  const Swarm& swarm_;
  Faults& faults_;
  Ambush& ambush_;
  Agreement& agreement_;
  const Claims& claims_;
  History& history_;
  Places& places_;
  Random random_, receivers_, joiners_;
  bool stopped_ = true;
  bool lost_ = false;               // and nobody has recovered
  bool others_are_dead_ = false;    // as is known
  bool confirmed_ = false;          // a node was told so
  const Place* only_at_ = nullptr;  // the only node at which the operator confirms; null: any
  Promise promise_;
  std::map<size_t, Seen> seen_;  // by place
  WorldTime give_up_{};
  std::string refusals_;
  Counters counters_;
};

}  // namespace ram::sim
