// Checks that a non-voting node has no vote in any configuration that it holds, unless it has
// recovered the cluster. The finale checks that it gives that vote up again.
#pragma once

#include <map>
#include <string>

#include "base/ids.h"
#include "sim/place.h"
#include "sim/swarm.h"

namespace ram::sim {

class Votes {
 public:
  explicit Votes(const Swarm& swarm) : swarm_(swarm) {}

  // Call after each pass of the process at `place`. Returns what is wrong, or an empty string.
  std::string look(const Place& place);

 private:
  const Swarm& swarm_;
  std::map<NodeId, ClusterId> joined_;  // only a recovery changes an incarnation's cluster
};

}  // namespace ram::sim
