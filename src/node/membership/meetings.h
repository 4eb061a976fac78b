// The other clusters that this node meets (docs/internals/identity.md).
//
// A node with data asks at each listed or member's address where it hears no member: at once, when
// a link comes up, and then periodically. That also keeps a fresh node there from bootstrapping
// (askers.h).
//
// A meeting is only reported, with one exception: a node without a quorum joins a cluster that was
// recovered from its own. Anyone who has a backup can make such a cluster. So the claim counts only
// if this node reaches that cluster at a listed or member's address, or if the sender has surveyed
// this node for its recovery.
//
// One thread.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/function_ref.h"
#include "node/local_node.h"
#include "node/membership/join_list.h"

namespace ram::node {

// The end of every message that advises on two clusters.
inline constexpr std::string_view kKeepOneCluster =
    "keep one cluster: stop the nodes of the other, move their data directories away, and start "
    "them with a --join list that names a node of the one you keep";

class Meetings {
 public:
  // Both outlive this object.
  Meetings(LocalNode& node, const JoinList& list) : node_(node), list_(list) {}

  // Whether `frame` needs admit().
  bool concerns(const Frame& frame) const {
    return frame.heading.cluster != node_.cluster() ||
           std::holds_alternative<Standing>(frame.message) ||
           std::holds_alternative<RecoveryQuestion>(frame.message) ||
           std::holds_alternative<Refounded>(frame.message);
  }
  // False: `frame` is to be dropped. An answer that confirms a claim becomes its Refounded.
  bool admit(Instant now, const std::string& address, Frame& frame);
  // The node at `address` has answered at a listed or member's address. True: that is a meeting.
  bool on_answer(Instant now, const std::string& address, ClusterId cluster,
                 const Standing& standing);
  // With each heartbeat. Requires: a replica.
  void beat(Instant now, FunctionRef<bool(NodeId member)> is_reachable);
  // Another process may have that address now.
  void on_link_up(const std::string& address);

  // The texts of the note `other-cluster`, one for each cluster.
  std::vector<std::string> notes(Instant now) const;
  // As describe(), for one of those clusters. Empty: there is none.
  std::string describe_any(Instant now) const;
  // What is wrong with the node at `address`, without advice.
  std::string describe(const std::string& address, ClusterId cluster) const;

 private:
  struct Meeting {
    std::string address;
    Instant until;
  };
  // A cluster says that it was recovered from `ancestor`.
  struct Claim {
    ClusterId ancestor;
    Instant unconfirmed_since = kNever;
  };

  // Until there is a replica, these use the data directory.
  ClusterId own_cluster() const;
  bool is_ancestor(ClusterId cluster) const;
  bool is_only_member() const;

  bool is_heir(ClusterId cluster) const;
  bool is_sharded() const;
  bool has_leader(Instant now) const;
  bool admit_claim(Instant now, const std::string& address, ClusterId heir, ClusterId ancestor);
  bool is_member_call(const Frame& frame) const;
  Nonce question() const;
  std::set<std::string> known_addresses() const;
  void ask(const std::set<std::string>& addresses);
  void meet(Instant now, const std::string& address, ClusterId cluster);
  std::string note(const std::string& address, ClusterId cluster) const;

  LocalNode& node_;
  const JoinList& list_;
  std::map<ClusterId, Meeting> meetings_;
  std::map<ClusterId, Claim> claims_;
  std::set<std::string> surveyors_;  // their addresses, since this node last had a leader
  std::set<std::string> unheard_;    // the addresses without a member, at the last heartbeat
  // Where a fresh node has answered, and when. It is still asked if its member is removed.
  std::map<std::string, Instant> fresh_;
  Instant next_probe_ = Instant::min();
  Instant next_confirmation_ = Instant::min();
};

}  // namespace ram::node
