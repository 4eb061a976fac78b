// A ram cluster as clients of Redis Cluster see it: one shard. Without --shard it has all slots.
//
// It has one master, although every node accepts writes. With several masters, SCAN and DBSIZE
// would count each key once for each of them, and clients would refuse pipelines across them.
// Nodes that agree on the members give equal answers, which some clients require.
//
// Source: redis.io, "Redis cluster specification".
// Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/shard_rows.h"
#include "ram/node.h"

namespace ram::resp {

// Some clients compare the whole line with that of Redis.
inline constexpr std::string_view kClusterDisabled =
    "ERR This instance has cluster support disabled";

// A member's id in Redis' form, which has 40 digits.
std::string redis_node_id(uint64_t member);

struct ShardNode {
  uint64_t id = 0;
  std::string host;
  uint64_t port = 0;
  uint64_t peer_port = 0;
  MemberState state = MemberState::kUp;
  uint64_t lag = 0;
  uint64_t since_ms = 0;  // how long it has been in its state

  bool takes_clients() const { return state == MemberState::kUp; }
};

// Where a client has reached this node. See SubscriberState for `unadvertised_address`.
struct ReachedAt {
  std::string local_address;
  std::string unadvertised_address;
};

// The members that this client can connect to, each address once: the master, and then the
// replicas by address. Empty if there is none. Requires: the node `self` serves.
std::vector<ShardNode> shard_of(uint64_t self, std::vector<Member> members,
                                const ReachedAt& reached);

// The same for another shard.
std::vector<ShardNode> shard_of(const ShardRow& row);

// HOST:PORT of the first node after `self` has left the shard; empty if no other is up.
std::string successor_of(uint64_t self, const std::vector<Member>& members);

}  // namespace ram::resp
