#include "cli/bench/bench_shards.h"

#include <algorithm>
#include <cstddef>

#include "cli/client/resp_client.h"
#include "cli/client/shard_client.h"
#include "cli/common/cluster_nodes.h"

namespace ram::cli {

Result<BenchShards> find_bench_shards(const std::vector<std::string>& typed,
                                      const Credentials& credentials,
                                      std::chrono::milliseconds timeout) {
  std::vector<ClusterNode> masters;
  BenchShards shards;
  for (const std::string& address : typed) {
    Result<RespClient> client = RespClient::connect(address, timeout, credentials);
    if (!client.ok()) return client.status();
    const Result<RespValue> listed = client->call({"CLUSTER", "NODES"});
    const std::vector<ClusterNode> nodes = parse_cluster_nodes(listed.ok() ? listed->text : "");
    if (masters.empty()) {
      masters = nodes;
      std::erase_if(masters, [](const ClusterNode& node) { return node.slots.empty(); });
      if (masters.size() < 2) return BenchShards{.addresses = {typed}};
      shards.addresses.resize(masters.size());
    }
    // By slots, because two nodes may name different masters during an election.
    const ClusterNode* const own = own_master(nodes);
    const auto shard = std::ranges::find_if(masters, [own](const ClusterNode& one) {
      return own != nullptr && one.slots == own->slots;
    });
    if (shard == masters.end()) {
      return Status::unavailable(address + " belongs to none of the shards that " + typed.front() +
                                 " lists; give addresses of one deployment");
    }
    shards.addresses[static_cast<size_t>(shard - masters.begin())].push_back(address);
  }

  const ShardClient others(typed.front(), credentials, timeout);
  shards.shard_of_slot.resize(kSlotCount);
  for (size_t i = 0; i < masters.size(); ++i) {
    for (const SlotRange range : masters[i].slots) {
      std::fill_n(shards.shard_of_slot.begin() + range.first, range.size(),
                  static_cast<uint16_t>(i));
    }
    if (!shards.addresses[i].empty()) continue;
    // This refuses to send a password where the user has not agreed to.
    if (const auto reached = others.connect(masters[i].address); !reached.ok()) {
      return reached.status();
    }
    shards.addresses[i].push_back(masters[i].address);
  }
  return shards;
}

}  // namespace ram::cli
