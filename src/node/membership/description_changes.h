// Changes of a member's description, from level 3 on (docs/internals/membership.md).
//
// A node bootstraps or joins with a description that every version parses. As a member it asks the
// leader for its full description until its log has that. A node that has resumed from its disk
// replaces its predecessor's description in the same way. The leader makes one configuration change
// for each request that it allows, and a new leader is simply asked again.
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
#include "node/peer/member_description.h"

namespace ram::node {

// What `node` says of itself, apart from its token's hash.
MemberDescription own_description(const LocalNode& node);

class DescriptionChanges {
 public:
  // `node` outlives this object.
  explicit DescriptionChanges(LocalNode& node) : node_(node) {}

  // With each heartbeat: asks for this node's full description, if the log lacks it.
  void ask(Instant now);
  // Where else a resumed node looks for its leader: a later join list, the addresses behind a name
  // of the list, or those that a member has told it.
  void suggest(const std::vector<std::string>& addresses) { resolved_[""] = addresses; }
  void on_resolved(const std::string& name, const std::vector<std::string>& addresses);
  void on_addresses(NodeId member, const std::vector<std::string>& addresses);

  // Requires: `member` is in the latest configuration.
  void on_request(NodeId member, const std::string& description);
  void forget(NodeId member) { requests_.erase(member); }
  void on_leader_change() { requests_.clear(); }
  // Describes the new incarnation of one member, if that may be done now; false if not.
  // Requires: this node leads.
  bool replace_incarnation(Instant now);
  // The latest configuration with one addition to a description, if a change may be made now.
  // Requires: this node leads.
  std::optional<consensus::Configuration> next_addition();

 private:
  void announce(const DescriptionRequest& request);
  // Also drops the requests that are not allowed.
  bool may_change();

  LocalNode& node_;
  std::map<NodeId, std::string> requests_;
  std::map<std::string, std::vector<std::string>> resolved_;
  std::map<NodeId, std::vector<std::string>> told_;
};

}  // namespace ram::node
