// What happens to a small cluster, one procedure after the other: rollouts, scaling and troubles.
//
// No procedure repairs a cluster. One that has lost its quorum waits until all its nodes restart.
//
// One thread.
#pragma once

#include <cstddef>

#include "sim/run.h"
#include "sim/small/site.h"
#include "sim/small/supervisor.h"
#include "sim/small/troubles.h"
#include "sim/small/wait_checker.h"

namespace ram::sim::small {

// All methods run the world.
class Procedures {
 public:
  // All three outlive this object.
  Procedures(Site& site, Supervisor& supervisor, RunCounters& counters);

  // Starts the first nodes, and runs the opening.
  void install();
  // Runs one random procedure.
  void act();
  // Waits until all nodes serve, or else checks why they do not. Returns whether they serve.
  bool settle();

 private:
  void open();
  void run_one();
  void start_all();
  void restart_all();
  void roll(bool lacks_memory);
  void roll_with_surge();
  void replace_last_copy();
  void keep_voters(size_t count);
  void scale();
  void form_pair();
  // False: the rollout stops.
  bool await(const Unit& unit);
  size_t count_may_vote() const;

  Site& site_;
  Supervisor& supervisor_;
  RunCounters& counters_;
  Random random_;
  Troubles troubles_{site_, supervisor_, counters_};
  WaitChecker wait_checker_{site_, counters_};
};

}  // namespace ram::sim::small
