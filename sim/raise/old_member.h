// Stands in for a member that still runs a release of level 3 or 4.
//
// It takes part only in discovery (kind 7): it answers questions, and asks all other nodes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/ids.h"
#include "node/peer/peer_message.h"
#include "sim/raise/stored_cluster.h"
#include "sim/stage.h"
#include "sim/world.h"

namespace ram::sim {

class OldMember {
 public:
  // It uses the address of `place`, and the network's tap.
  OldMember(World& world, Stage& stage, const StoredCluster& stored, Place& place);
  OldMember(const OldMember&) = delete;

  Place& place() const { return place_; }
  // False at first: it is behind a partition, or has been stopped.
  // Requires: no node runs at its place while this is true.
  void set_reachable(bool is_reachable);

 private:
  void hear(size_t from, const SharedBytes& bytes);
  void ask();
  void send(size_t to, const node::Heading& heading, Nonce question, Nonce answer);

  World& world_;
  Stage& stage_;
  Place& place_;
  const ClusterId cluster_;
  const NodeId id_;
  std::string description_;
  bool is_reachable_ = false;
  uint64_t questions_ = 0;
};

}  // namespace ram::sim
