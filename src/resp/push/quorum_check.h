// Detects that this node is cut off from its cluster, so that subscribers and watchers should move
// to another node.
//
// A node reports a lost quorum only after several election timeouts. Two such reports in a row are
// required here, so that even a slow failover closes no connection.
//
// Loop thread only.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "ram/node.h"

namespace ram::resp {

inline constexpr std::string_view kWhyCutOff =
    "this node cannot reach a quorum, so it receives no messages or changes; connect to another "
    "node";

class QuorumCheck {
 public:
  // `node` outlives this.
  explicit QuorumCheck(Node& node) : node_(node) {}

  // Call it about once a second.
  void look() const {
    node_.status([failures = failures_](const Result<NodeStatus>& status) {
      if (status.ok()) *failures = status->state == NodeState::kNoQuorum ? *failures + 1 : 0;
    });
  }
  bool is_cut_off() const {
    // A lease is newer evidence than the last report.
    return *failures_ >= 2 &&
           !node_.may_read_all({.reads = Reads::kLocal, .timeout = std::nullopt});
  }

 private:
  Node& node_;
  // Written by the node's thread alone. Shared: the node may answer when this is gone.
  const std::shared_ptr<std::atomic<uint64_t>> failures_ =
      std::make_shared<std::atomic<uint64_t>>(0);
};

}  // namespace ram::resp
