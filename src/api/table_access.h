// What locks, elections and snapshot watches need of a Table beyond its public interface.
//
// Thread-safe.
#pragma once

#include <functional>
#include <memory>

#include "api/node_inside.h"
#include "api/server_port.h"
#include "changes/index.h"
#include "ram/node.h"
#include "ram/snapshot.h"
#include "ram/table.h"

namespace ram {

class TableAccess {
 public:
  using NodeInside = Node::Inside;

  static Node& node(const Table& table) { return *table.node_; }
  static const auto& inside(const Table& table) { return *table.node_->inside_; }
  static const auto& inside(const Node& node) { return *node.inside_; }
  static NodeInside& mutable_inside(const Table& table) { return *table.node_->inside_; }
  static Result<std::unique_ptr<Node>> start_node(NodeOptions options, ShardFlags shard,
                                                  ProcessMemory memory = {},
                                                  bool has_password_file = false);

  // Calls `look` with a Moment, which may be stale, and returns the position of that Moment.
  static Place read(const Table& table, const std::function<void(const Moment&)>& look) {
    // The cluster first: if the node joins another in between, a watch refuses the position.
    Place place{.cluster = table.node_->place().cluster};
    const Moment moment = table.node_->moment();
    look(moment);
    place.revision = moment.revision();
    return place;
  }

  // The topic and the callbacks of a SnapshotWatch.
  struct Followed {
    changes::Topic topic;
    // Called after a read barrier. Hands the current data to the user, and returns its position.
    std::function<Place()> load;
    std::function<void(const Change&)> on_change;
    std::function<void(const Status&)> on_interrupted;  // may be empty
  };
  // As Table::follow.
  static Result<SnapshotWatch> follow(const Table& table, Followed followed,
                                      const WatchOptions& options);
};

}  // namespace ram
