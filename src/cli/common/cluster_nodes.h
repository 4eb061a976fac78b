// The reply to CLUSTER NODES, from Redis, Valkey or ram.
//
// Pure functions. They accept any text.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/hash_slot.h"

namespace ram::cli {

struct ClusterNode {
  std::string id;
  std::string address;           // HOST:PORT; an IPv6 host is in brackets
  std::string master;            // the id of its master, or "-"
  bool is_asked = false;         // it has sent the reply
  bool is_failing = false;       // the asked node cannot reach it
  bool is_resharding = false;    // it is importing or migrating a slot
  std::vector<SlotRange> slots;  // of a master
};

std::vector<ClusterNode> parse_cluster_nodes(const std::string& text);

// The node that was asked, or else its master. Null: the reply does not have it.
const ClusterNode* own_master(std::span<const ClusterNode> nodes);

// Whether the asked node reaches at most half of the masters that have slots, itself included.
bool is_in_minority(std::span<const ClusterNode> nodes);

// As in "0-99 200-299", or "none".
std::string list_slot_ranges(std::span<const SlotRange> ranges);

}  // namespace ram::cli
