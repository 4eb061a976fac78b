// The node's memory limits and its peak use, for code that cannot wait for Node::status().
//
// They are up to a second old. A limit that was set through this server is current.
//
// Thread-safe. Shared with the node's callbacks, which may run when the server is gone.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "ram/node.h"

namespace ram::resp {

class MemoryFigures : public std::enable_shared_from_this<MemoryFigures> {
 public:
  // `own_limit`: the one that the node was started with; 0: none.
  explicit MemoryFigures(uint64_t own_limit)
      : own_limit_(own_limit), cluster_limit_(own_limit == 0 ? SIZE_MAX : own_limit) {}

  // What this node allows the data; 0: no limit.
  uint64_t own_limit() const { return own_limit_; }
  // The lowest limit of all members; 0 or SIZE_MAX: none.
  uint64_t cluster_limit() const { return cluster_limit_; }
  // The most that the data took at any refresh().
  uint64_t peak() const { return peak_; }
  // Whether the node may be loading a snapshot or its directory.
  bool is_loading() const { return is_loading_; }

  // About once a second.
  void refresh(Node& node) {
    node.status([self = shared_from_this(), &node](const Result<NodeStatus>& status) {
      if (!status.ok()) return;
      self->peak_ = std::max(self->peak(), status->memory_bytes);
      self->is_loading_ = status->state == NodeState::kJoining;
      self->cluster_limit_ = status->memory_bytes_max;
      node.members([self, id = status->id](const Result<std::vector<Member>>& members) {
        if (!members.ok()) return;
        const auto own = std::ranges::find(*members, id, &Member::id);
        if (own != members->end()) self->own_limit_ = own->memory_bytes_max;
      });
    });
  }
  // Requires: called from the callback of a Node::set_memory_limit() that has succeeded.
  void on_own_limit_set(uint64_t bytes) {
    own_limit_ = bytes;
    if (bytes != 0) cluster_limit_ = std::min(cluster_limit(), bytes);
  }

 private:
  // Written only by the node's thread.
  std::atomic<uint64_t> own_limit_;
  std::atomic<uint64_t> cluster_limit_;
  std::atomic<uint64_t> peak_ = 0;
  std::atomic<bool> is_loading_ = false;
};

}  // namespace ram::resp
