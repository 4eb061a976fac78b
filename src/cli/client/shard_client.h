// Finds the leaders of shards, and talks to them. Each call makes its own connections.
//
// Blocking. An error is kInvalid if trying again cannot help.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/shard_admin.h"
#include "cli/client/resp_client.h"

namespace ram::cli {

inline constexpr std::chrono::milliseconds kShardPollInterval{100};

class ShardClient {
 public:
  // `typed` is the address on the command line.
  ShardClient(std::string typed, Credentials credentials)
      : typed_(std::move(typed)), credentials_(std::move(credentials)) {}

  const std::string& typed() const { return typed_; }

  // What one node knows, which may be stale.
  Result<ShardReport> ask_node(const std::string& address) const;
  // The current report of the leader of `shard`, after any short election. Without a name, any
  // shard may answer.
  Result<ShardReport> ask_leader(const ShardRow& shard) const;
  // The same for the shard of the node at `address`.
  Result<ShardReport> ask_leader(const std::string& address) const;

  // These require the `own` row of a report from ask_leader().
  Status send(const ShardRow& shard, const ShardRequest& request) const;
  Result<RespClient> connect_to_leader(const ShardRow& shard) const;

 private:
  Result<ShardReport> ask_members(const ShardRow& shard) const;
  Result<RespClient> connect(const std::string& address) const;
  Result<RespValue> call(const std::string& address,
                         const std::vector<std::string_view>& words) const;

  std::string typed_;
  Credentials credentials_;
};

// Empty: the row names no leader, or that node serves no clients.
std::string leader_address(const ShardRow& shard);
// As in "0-8191".
std::string slot_range_text(SlotRange range);

}  // namespace ram::cli
