// A hash of what all shards of a deployment should have alike: the users, the function libraries,
// notify-keyspace-events and the eviction policy. Shards of different versions compare it, so
// docs/formats/peer.md fixes how it is computed.
//
// One thread.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "node/local_node.h"
#include "ram/options.h"

namespace ram::node {

class DefinitionsDigest {
 public:
  // Requires: a replica. It reads the users and libraries only if they may have changed.
  uint64_t of(const LocalNode& node, WhenFull policy);

 private:
  std::optional<std::pair<Revision, Revision>> changed_;  // of the two tables, as of `rows_`
  uint64_t rows_ = 0;
};

}  // namespace ram::node
