// Changes of a member's description, from level 3 on (docs/internals/membership.md).
//
// A node bootstraps or joins with a description that every version parses. As a member it asks the
// leader for its full description until its log has that. The leader makes one configuration change
// for each request that it allows, and a new leader is simply asked again.
//
// One thread.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "base/ids.h"
#include "consensus/configuration.h"
#include "node/local_node.h"

namespace ram::node {

class DescriptionChanges {
 public:
  // `node` outlives this object.
  explicit DescriptionChanges(LocalNode& node) : node_(node) {}

  // With each heartbeat: asks for this node's full description, if the log lacks it.
  void ask();
  // Requires: `member` is in the latest configuration.
  void on_request(NodeId member, const std::string& description);
  // The latest configuration with one requested description, if a change may be made now.
  // Requires: this node leads.
  std::optional<consensus::Configuration> take_change();

 private:
  LocalNode& node_;
  std::map<NodeId, std::string> requests_;
};

}  // namespace ram::node
