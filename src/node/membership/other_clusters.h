// The nodes of the old cluster that this node left behind when it recovered (recovery.h).
//
// Such a node may be running without knowing about this one, which joined while it was partitioned.
// So this node contacts them in turn, each until a member of the new cluster has its address.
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
  // Tells `node` that its cluster, `ancestor`, was recovered here.
  using Tell = FunctionRef<void(const Peer& node, ClusterId ancestor)>;

  // This node, `self`, continues from `revision` without the other `members` of `cluster`. The
  // `survivors` answered its survey, and need not be members.
  void leave_behind(ClusterId cluster, Revision revision, NodeId self,
                    const consensus::Configuration& members, const Peers& peers,
                    const std::vector<Peer>& survivors);
  // The last revision that names the same write as it did in that cluster.
  Revision inherited() const { return inherited_; }
  // Call it with each heartbeat. A notice is lost if the link is down, so on_link_up() repeats it.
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
  uint64_t beats_ = 0;                 // since leave_behind()
};

}  // namespace ram::node
