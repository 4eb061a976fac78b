#include "cli/load/load_redis_check.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "cli/common/cluster_nodes.h"

namespace ram::cli {
namespace {

void find_other_shards(RespClient& redis, std::set<std::string>& gaps) {
  // Without it a replica redirects every read. If it is refused, those reads are reported.
  (void)redis.call({"READONLY"});
  const std::string gap = "it is one shard of a Redis Cluster; also load the other masters";
  const Result<RespValue> listed = redis.call({"CLUSTER", "NODES"});
  const std::vector<ClusterNode> nodes = parse_cluster_nodes(listed.ok() ? listed->text : "");
  const auto asked = std::ranges::find(nodes, true, &ClusterNode::is_asked);
  if (asked == nodes.end()) {
    gaps.insert(gap);
    return;
  }
  std::set<std::string> others;
  for (const ClusterNode& node : nodes) {
    if ((!node.slots.empty() || node.is_resharding) && node.id != asked->id &&
        node.id != asked->master) {
      others.insert(node.address);
    }
  }
  std::string names;
  for (const std::string& address : others) names += " redis://" + address;
  if (!names.empty()) gaps.insert(gap + ":" + names);
}

// The fields of INFO that HELLO also has, for a server that does not allow INFO. Empty: none.
std::string info_from_hello(RespClient& redis) {
  const Result<RespValue> hello = redis.call({"HELLO", "2"});
  std::string info;
  for (size_t i = 0; hello.ok() && i + 1 < hello->items.size(); i += 2) {
    const std::string& name = hello->items[i].text;
    if (name == "mode") info += "\nredis_mode:" + hello->items[i + 1].text;
    if (name == "role") info += "\nrole:" + hello->items[i + 1].text;
  }
  return info;
}

}  // namespace

std::string_view info_field(std::string_view info, std::string_view name) {
  const std::string label = "\n" + std::string(name) + ":";
  const size_t at = info.find(label);
  if (at == std::string_view::npos) return {};
  info.remove_prefix(at + label.size());
  return info.substr(0, info.find_first_of("\r\n"));
}

Status find_gaps(RespClient& redis, std::set<std::string>& gaps) {
  const Result<RespValue> reply = redis.call({"INFO"});
  if (!reply.ok() && !is_refusal(reason_of(reply.status()))) return reply.status();
  const std::string info = reply.ok() ? reply->text : info_from_hello(redis);
  const auto field = [&info](std::string_view name) { return info_field(info, name); };
  // Valkey has another name for the field.
  const std::string_view mode = field(field("redis_mode").empty() ? "server_mode" : "redis_mode");
  if (mode == "sentinel") {
    return Status::unavailable(
        "the source is a Sentinel, which has no keys; load the master that SENTINEL MASTERS names");
  }
  if (field("loading") == "1") {
    return Status::unavailable("the source is still loading its data; try again when it is done");
  }
  if (field("master_link_status") == "down") {
    gaps.insert(
        "it is a replica without a link to its master, so its keys may be old or missing; "
        "load the master, " +
        std::string(field("master_host")) + ":" + std::string(field("master_port")));
  }
  if (!reply.ok() && field("role") != "master") {
    gaps.insert(
        "it refuses INFO, and may be a replica that lacks keys; allow INFO, load the master, or "
        "pass --partial");
  }
  if (mode == "cluster") find_other_shards(redis, gaps);
  return {};
}

}  // namespace ram::cli
