// Keeps the last voter of a memory-only cluster from discarding the data while another node is on
// its way in (docs/internals/membership.md section 4).
//
// Every member notes the joiners that it hears, because it may be the last one a moment later, and
// a new leader knows no joiner until that asks again. A joiner that is refused counts too: its
// name may be about to become free.
//
// One thread.
#pragma once

#include <map>
#include <string>

#include "node/local_node.h"
#include "node/peer/member_description.h"

namespace ram::node {

class LastCopy {
 public:
  // `node` outlives this object.
  explicit LastCopy(LocalNode& node) : node_(node) {}

  // `id` is no member, and has asked about this cluster.
  void on_joiner(Instant now, NodeId id, const MemberDescription& described);
  // `id` is leaving, or has withdrawn.
  void forget(NodeId id) { joiners_.erase(id); }
  // Whether `id`, a member or a joiner, could take this node's place. Requires: a replica.
  bool could_take_over(NodeId id) const;
  // Whether this node, the last voter, has a joiner to wait for. The first time, it logs that.
  bool waits_for_joiner(Instant now);
  // Warns if the exit of this node discards the only copy of a key.
  void warn_of_exit(Instant now) const;

 private:
  struct Joiner {
    std::string name;
    Instant asked;
  };

  void forget_silent_joiners(Instant now);

  LocalNode& node_;
  std::map<NodeId, Joiner> joiners_;  // that may vote
  bool has_warned_ = false;
};

}  // namespace ram::node
