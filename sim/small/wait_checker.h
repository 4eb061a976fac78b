// Checks the nodes that do not serve although all has been calm for a while.
//
// Such a node must have an obstacle, and must name it: too little memory, a name that is in use, or
// the voters that are missing.
//
// One thread.
#pragma once

#include <string>

#include "sim/run.h"
#include "sim/small/site.h"

namespace ram::sim::small {

// After this much calm, each node that can serve does.
Duration settling_time(const Site& site);

class WaitChecker {
 public:
  // Both outlive this object.
  WaitChecker(Site& site, RunCounters& counters) : site_(site), counters_(counters) {}

  // Requires: the site has been calm for settling_time().
  void check();

 private:
  // A member whose cluster has a quorum, and which `process` is with or lists; null: none.
  const Process* way_in(const Process& process) const;
  // Returns what `text` fails to say, or an empty string.
  std::string what_is_missing(const Process& process, const std::string& text) const;

  Site& site_;
  RunCounters& counters_;
};

}  // namespace ram::sim::small
