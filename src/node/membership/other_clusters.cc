#include "node/membership/other_clusters.h"

#include <algorithm>

#include "base/limits.h"

namespace ram::node {

using consensus::Server;

namespace {

// In heartbeats. One node is contacted per election timeout at first, and later one per several
// hundred election timeouts.
constexpr uint64_t kCallsOften = 10, kCallsSeldom = 5'000, kOftenUntil = 2'000;
// This is the length of a survey, so a survivor learns of the recovery before it could start its
// own.
constexpr uint64_t kTellSurvivorsUntil = 20;

}  // namespace

void OtherClusters::leave_behind(ClusterId cluster, Revision revision, NodeId self,
                                 const consensus::Configuration& members, const Peers& peers,
                                 const std::vector<Peer>& survivors) {
  inherited_ = revision;
  beats_ = 0;
  for (const Server& server : members.servers) {
    if (server.id != self) add(cluster, {server.id, peers.address_of(server.id)});
  }
  survivors_.clear();
  for (const Peer& survivor : survivors) {
    add(cluster, survivor);
    survivors_.push_back({cluster, survivor});
  }
}

void OtherClusters::add(ClusterId cluster, const Peer& node) {
  std::erase_if(left_behind_,
                [&](const LeftBehind& left) { return left.node.address == node.address; });
  if (left_behind_.size() >= kSurvivorsMax) left_behind_.erase(left_behind_.begin());
  left_behind_.push_back({cluster, node});
}

void OtherClusters::beat(const consensus::Configuration& members, const Peers& peers, Tell tell) {
  if (left_behind_.empty()) return;
  if (++beats_ > kTellSurvivorsUntil) survivors_.clear();
  for (const LeftBehind& survivor : survivors_) tell(survivor.node, survivor.cluster);
  if (beats_ % (beats_ < kOftenUntil ? kCallsOften : kCallsSeldom) != 0) return;
  std::rotate(left_behind_.begin(), left_behind_.begin() + 1, left_behind_.end());
  const LeftBehind called = left_behind_.back();
  if (std::any_of(members.servers.begin(), members.servers.end(), [&](const Server& server) {
        return peers.address_of(server.id) == called.node.address;
      })) {
    left_behind_.pop_back();
  } else {
    tell(called.node, called.cluster);
  }
}

void OtherClusters::on_link_up(const std::string& address, Tell tell) const {
  for (const LeftBehind& left : left_behind_) {
    if (left.node.address == address) tell(left.node, left.cluster);
  }
}

}  // namespace ram::node
