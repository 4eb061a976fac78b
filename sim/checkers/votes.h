// Checks that a non-voting node has no vote in any configuration that it holds, unless it has
// recovered the cluster. The finale checks that it gives that vote up again.
//
// Also checks that no promotion or demotion endangers a durable cluster, or passes --keep-voters.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "base/ids.h"
#include "sim/place.h"
#include "sim/swarm.h"

namespace ram::sim {

// Whether a subset of the voters would tolerate more failures than all of them do, of which only
// `living` are alive.
bool has_useless_votes(size_t voters, size_t living);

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
