// A cluster of two memory-only voters (docs/internals/membership.md, "A pair heals itself").
//
// Nothing commits without both voters, so each has every acknowledged write, and may continue alone
// once the other is proved dead. Raft lets the leader of two remove the other by itself, which
// would break that. So a leader does so only on the other's request, or with the same proof.
//
// A name proves nothing, because a namesake can run beside a frozen voter. The proof is that the
// voter's socket is gone: a new process of its name answers at its IP address, and the old port
// leads to that process or refuses connections.
//
// One thread.
#pragma once

#include <map>
#include <string>

#include "consensus/configuration.h"
#include "node/local_node.h"
#include "node/membership/departure.h"
#include "node/peer/member_description.h"

namespace ram::node {

// Two voters that follow these rules, beside which no member may vote or has a disk.
bool is_pair(const consensus::Configuration& members);

class Pair {
 public:
  // Both outlive this object.
  Pair(LocalNode& node, const Departure& departure) : node_(node), departure_(departure) {}

  // With each heartbeat. Requires: a replica.
  void beat(Instant now);
  // `from` is no member, and has just said that it is `described`.
  void on_new_process(const Peer& from, const MemberDescription& described);

  bool is_proved_dead(NodeId voter) const { return voter == proved_dead_; }
  // Whether this node has every acknowledged write, and no other node can go on without it.
  // Requires: a replica.
  bool may_heal() const;
  // Whether a voter has had this name within --evict-after.
  bool has_voted(const std::string& name) const { return voter_names_.contains(name); }

 private:
  // Null unless this node is a voter of a pair.
  const consensus::Server* other_voter() const;

  LocalNode& node_;
  const Departure& departure_;
  // The IP:PORT at which each member was last reached. A member may crash in the moment in which it
  // becomes the other voter, so all are followed.
  std::map<NodeId, std::string> reached_at_;
  NodeId proved_dead_;
  std::map<std::string, Instant> voter_names_;  // when each last had a vote
};

}  // namespace ram::node
