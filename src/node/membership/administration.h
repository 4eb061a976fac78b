// Admin requests: evict a member, transfer leadership, raise the cluster level, ask for the
// permission to leave. Any node accepts one and passes it to the leader, which carries it out.
//
// One thread.
#pragma once

#include <deque>
#include <string>

#include "node/local_node.h"
#include "node/membership/admin_requests.h"
#include "node/membership/cluster_level.h"
#include "node/membership/membership.h"

namespace ram::node {

class Administration {
 public:
  // The references outlive this object.
  Administration(LocalNode& node, Membership& membership, ClusterLevel& level)
      : node_(node), membership_(membership), level_(level) {}

  // Requires: a replica. `name` is the member's, or empty. True: the request waits for `deadline`.
  bool add(Instant now, AdminKind kind, const std::string& name, Instant deadline,
           AdminRequests::Done done);
  // With each heartbeat: repeats the open requests.
  void ask_leader(Instant now);
  // In each pass: ends the requests that have taken effect or were refused.
  void settle(Instant now);
  // Ends the requests that are past their deadline. Returns the next deadline.
  Instant expire(Instant now) { return requests_.expire(now); }
  void stop() { requests_.stop(); }

  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const AdminRequest& request);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const AdminRefusal& refusal);

 private:
  struct Refused {
    NodeId from;
    AdminRequest request;
    Instant at;
    std::string reason;
  };

  std::string decide(Instant now, NodeId from, const AdminRequest& request);
  std::string undertake(Instant now, const AdminRequest& request);

  LocalNode& node_;
  Membership& membership_;
  ClusterLevel& level_;
  AdminRequests requests_;
  std::deque<Refused> refused_;  // oldest first
};

}  // namespace ram::node
