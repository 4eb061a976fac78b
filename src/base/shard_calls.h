// How the server starts a node of a shard, and passes an operator's requests to it. The api layer
// implements this, and libram.so exports it for libram-server.so.
//
// Any thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "ram/export.h"
#include "ram/status.h"

namespace ram {

class Node;
struct NodeOptions;
struct ShardReport;
struct ShardRequest;

// These are no NodeOptions, because a program cannot embed a node of a shard.
struct ShardFlags {
  std::string name;  // empty: unsharded
  std::vector<std::string> split_from;
};

// As Node::start().
RAM_EXPORT Result<std::unique_ptr<Node>> start_shard_node(NodeOptions options, ShardFlags shard);

// A leader answers after a read barrier. Any other report may be stale, and its `listened` is 0.
RAM_EXPORT void ask_shard_report(const Node& node,
                                 const std::function<void(Result<ShardReport>)>& done);
// As NodeCore::shard_admin().
RAM_EXPORT void send_shard_request(const Node& node, const ShardRequest& request,
                                   const std::function<void(Status)>& done);

}  // namespace ram
