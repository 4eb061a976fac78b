#include "cli/watch/watch_nodes.h"

#include <utility>

#include "cli/common/cluster_nodes.h"

namespace ram::cli {
namespace {

Result<std::vector<WatchedShard>> list_as_one_shard(RespClient& node) {
  const Result<RespValue> members = node.call({"RAM.MEMBERS"});
  if (!members.ok()) return members.status();
  WatchedShard all{.slots = kAllSlots, .addresses = {}, .has_asked_node = true};
  for (const RespValue& member : members->items) {
    const std::string& address = member.field("client").text;
    if (!address.empty()) all.addresses.push_back(address);
  }
  return std::vector<WatchedShard>{std::move(all)};
}

}  // namespace

Result<std::vector<WatchedShard>> list_watched_shards(RespClient& node) {
  const Result<RespValue> hello = node.call({"HELLO"});
  if (!hello.ok()) return hello.status();
  if (hello->field("mode").text != "cluster") return list_as_one_shard(node);

  const Result<RespValue> listed = node.call({"CLUSTER", "NODES"});
  if (!listed.ok()) return listed.status();
  const std::vector<ClusterNode> nodes = parse_cluster_nodes(listed->text);
  std::vector<WatchedShard> shards;
  for (const ClusterNode& master : nodes) {
    if (master.slots.empty()) continue;
    WatchedShard& shard = shards.emplace_back();
    shard.slots = master.slots.front();
    for (const ClusterNode& member : nodes) {
      if (member.id != master.id && member.master != master.id) continue;
      shard.addresses.push_back(member.address);
      shard.has_asked_node |= member.is_asked;
    }
  }
  return shards;
}

}  // namespace ram::cli
