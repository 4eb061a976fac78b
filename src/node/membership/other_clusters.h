// The nodes that this node left behind when it went on alone (recovery.h).
//
// One of those left behind may live without knowing that this node exists: it joined while that one
// was cut off. So they are called, one after the other, for as long as nobody of ours lives there.
//
// One thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "base/ids.h"
#include "consensus/configuration.h"
#include "node/peer/peers.h"

namespace ram::node {

class OtherClusters {
 public:
  // Says to `node` that its cluster, `ancestor`, was recovered here.
  using Tell = FunctionRef<void(const Peer& node, ClusterId ancestor)>;

  // This node, `self`, goes on from `revision` without the other `members` of `cluster`. The
  // `survivors` answered its survey, and need not be members.
  void leave_behind(ClusterId cluster, Revision revision, NodeId self,
                    const consensus::Configuration& members, const Peers& peers,
                    const std::vector<Peer>& survivors);
  // The last revision that names the same write as it did in that cluster.
  Revision inherited() const { return inherited_; }
  // With each heartbeat. What is said is lost if the link is not up, and said when it is.
  void beat(const consensus::Configuration& members, const Peers& peers, Tell tell);
  void on_link_up(const std::string& address, Tell tell) const;

 private:
  struct LeftBehind {
    ClusterId cluster;
    Peer node;
  };

  void add(ClusterId cluster, const Peer& node);

  Revision inherited_;
  std::vector<LeftBehind> left_behind_;
  std::vector<LeftBehind> survivors_;  // told with each heartbeat at first
  uint64_t beats_ = 0;                 // since then
};

}  // namespace ram::node
