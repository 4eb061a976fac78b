// Changes of a member's description (docs/internals/membership.md).
//
// A node bootstraps or joins without its watchdog's token hash. As a member it asks the
// leader for its full description until its log has that. A node that has resumed from its disk
// replaces its predecessor's description in the same way. The leader makes one configuration change
// for each request that it allows, and a new leader is simply asked again. A member asks for
// another name in the same way.
//
// One thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "consensus/configuration.h"
#include "node/local_node.h"
#include "node/membership/join_list.h"
#include "node/peer/member_description.h"
#include "node/peer/peer_message.h"

namespace ram::node {

// The description of `node`, without its token's hash. It may keep the memory limit that `member`
// has in the configuration (memory/memory_limit.h).
MemberDescription own_description(const LocalNode& node, NodeId member);
// The question with which a node that has data finds out who runs at an address.
Standing question_of_member(const LocalNode& node, Nonce nonce);

class DescriptionChanges {
 public:
  // Both outlive this object.
  DescriptionChanges(LocalNode& node, const JoinList& list) : node_(node), list_(list) {}

  // With each heartbeat: asks for this node's full description, if the log lacks it.
  void ask(Instant now);
  // A member adopts its requested name and stores it. Requires: a replica.
  void take_name();
  // Records further addresses at which a resumed node looks for its leader.
  void on_addresses(NodeId member, const std::vector<std::string>& addresses);

  // Requires: `member` is in the latest configuration.
  void on_request(NodeId member, const std::string& description);
  void forget(NodeId member) { requests_.erase(member); }
  void on_leader_change() { requests_.clear(); }
  // Describes the new incarnation of one member, if that may be done now; false if not.
  // Requires: this node leads.
  bool replace_incarnation(Instant now);
  // The latest configuration with one addition to a description, or with a lower memory limit that
  // takes effect, if a change may be made now.
  // Requires: this node leads.
  std::optional<consensus::Configuration> next_addition();

 private:
  void announce(const DescriptionRequest& request);
  // Also drops the requests that are not allowed.
  bool may_change();

  LocalNode& node_;
  const JoinList& list_;
  std::map<NodeId, std::string> requests_;
  std::map<NodeId, std::vector<std::string>> told_;
};

}  // namespace ram::node
