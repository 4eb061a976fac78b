#include "resp/admin/shard.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <tuple>

#include "base/hex.h"
#include "base/host.h"
#include "resp/protocol/numbers.h"
#include "resp/push/sentinel_events.h"

namespace ram::resp {
namespace {

// Returns 0 if the address has no port.
uint64_t port_in_address(std::string_view address) {
  const std::optional<HostPort> parts = split_host_port(address);
  const int64_t port = parts ? parse_i64(parts->port).value_or(0) : 0;
  return port > 0 ? static_cast<uint64_t>(port) : 0;
}

// Leaves the members that the client can connect to, with the addresses that it must use.
void keep_reachable(uint64_t self, const ReachedAt& reached, std::vector<Member>& members) {
  if (!reached.unadvertised_address.empty()) {
    std::erase_if(members, [self](const Member& member) { return member.id != self; });
  }
  if (const auto own = std::ranges::find(members, self, &Member::id); own != members.end()) {
    if (!reached.unadvertised_address.empty()) {
      own->client = with_host(reached.unadvertised_address, own->client);
    } else if (port_in_address(own->client) == 0 && !reached.local_address.empty()) {
      own->client = with_host(reached.local_address, own->address);
    }
  }
  std::erase_if(members, [](const Member& member) {
    return member.state == MemberState::kJoining || port_in_address(member.client) == 0;
  });
}

}  // namespace

std::string redis_node_id(uint64_t member) {
  return std::string(24, '0') + hex_of(member);
}

std::vector<ShardNode> shard_of(uint64_t self, std::vector<Member> members,
                                const ReachedAt& reached) {
  const auto leads = [](const Member& member) {
    return member.leader && member.state == MemberState::kUp;
  };
  const bool has_leader = std::ranges::any_of(members, leads);
  keep_reachable(self, reached, members);

  // The master comes first. If the leader has no port for clients, all nodes choose the same one in
  // its place. During an election this node is the only one that is known to be alive.
  std::ranges::sort(members, {}, [&](const Member& member) {
    const bool is_preferred = has_leader ? leads(member) : member.id == self;
    return std::tuple(!is_preferred, member.state != MemberState::kUp,
                      std::string_view(member.client), member.id != self);
  });
  std::vector<ShardNode> nodes;
  for (const Member& member : members) {
    ShardNode node{.id = member.id,
                   .host = std::string(split_host_port(member.client).value_or(HostPort{}).host),
                   .port = port_in_address(member.client),
                   .peer_port = port_in_address(member.address),
                   .state = member.state,
                   .lag = member.lag,
                   .since_ms = member.since_ms};
    // A restarted node has the address of its old incarnation.
    const auto has_address = [&node](const ShardNode& other) {
      return other.host == node.host && other.port == node.port;
    };
    if (std::ranges::none_of(nodes, has_address)) nodes.push_back(std::move(node));
  }
  return nodes;
}

std::vector<ShardNode> shard_of(const ShardRow& row) {
  std::vector<Member> members;
  for (const ShardMember& known : row.members) {
    Member& member = members.emplace_back();
    member.id = known.id.value;
    member.address = known.address;
    member.client = known.client;
    member.state = MemberState{known.state};
    member.leader = known.id == row.leader;
  }
  return shard_of(0, std::move(members), {});
}

std::string successor_of(uint64_t self, const std::vector<Member>& members) {
  for (const ShardNode& node : shard_of(self, members, {})) {
    if (node.id != self && node.takes_clients()) return node.host + ":" + std::to_string(node.port);
  }
  return {};
}

}  // namespace ram::resp
