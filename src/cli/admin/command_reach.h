// Which nodes of a shard `ram shard each` must send a command to.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace ram::cli {

enum class Reach : uint8_t {
  kShard,      // its effect is replicated, or all nodes give the same reply
  kEveryNode,  // it changes or describes only the node that runs it
  kRefused,    // it stops the node, and each repetition would stop another
};

// Requires: `command` is not empty.
Reach reach_of(const std::vector<std::string>& command);

}  // namespace ram::cli
