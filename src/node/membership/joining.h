// Chooses where a node sends its join requests, and tracks the answers (admission.h).
//
// The node repeats its request until its membership is committed. Every second request goes to the
// leader, if a member has named one. The others go to any known node, in case that leader is down.
//
// One thread.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/timeouts.h"
#include "node/peer/peer_message.h"

namespace ram::node {

class Joining {
 public:
  // `self` is this node's address.
  explicit Joining(std::string self) : self_(std::move(self)) {}

  // ---- incoming messages ----

  // Handles the answer of the member of `cluster` at the address `from`.
  void on_answer(Instant now, ClusterId cluster, const std::string& from, const JoinAnswer& answer,
                 Log& log);
  // The join list leads to `cluster`, whose leader is at the address `leader`.
  void on_leader(ClusterId cluster, std::string leader);
  // This node was removed from its cluster, and is to rejoin at `leader` under a new id.
  void turn_to(std::string leader) { leader_ = std::move(leader); }
  // Records the address of a member of the cluster that this node wants to join.
  void add_member_address(const std::string& address);

  // The leader has said that this node's name is in use elsewhere. Returns for how long it has.
  Duration on_name_in_use(Instant now, const Timeouts& timeouts);
  bool was_name_lately_in_use(Instant now) const { return now < name_in_use_until_; }

  // ---- join requests ----

  struct Whom {
    std::string address;
    ClusterId cluster;      // the cluster to join; none: any
    bool was_seen = false;  // the address is from `seen`
  };
  // The node to ask next, or nothing if none is known. `seen` has possible addresses of members,
  // from other sources. With `alone`, the addresses that this object has recorded are not added to
  // those.
  std::optional<Whom> next(std::vector<std::string> seen, bool alone);
  // Forgets the refusal if it was last received before `before`.
  void forget_refusal(Instant before);
  // Forgets the leader and the recorded addresses of members.
  void forget_members();

  // Whether it is time to log again what this node is waiting for.
  bool is_wait_log_due(Instant now, const Timeouts& timeouts);

  const std::string& leader() const { return leader_; }    // its address; empty: not known
  const std::string& refusal() const { return refusal_; }  // the last; empty: none

 private:
  void want(ClusterId cluster);

  const std::string self_;
  std::string leader_;                            // the address that a member named
  ClusterId cluster_;                             // the cluster of that leader
  std::set<std::string> known_member_addresses_;  // addresses of that cluster's members
  uint64_t attempts_ = 0;
  std::string refusal_;
  Instant refused_{};  // when the refusal last arrived
  Instant name_in_use_since_{};
  Instant name_in_use_until_ = Instant::min();  // unless the leader repeats it
  Instant next_complaint_ = Instant::min();
};

}  // namespace ram::node
