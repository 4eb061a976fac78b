// Finds the leaders of shards, and talks to them. Each call makes its own connections.
//
// Blocking; thread-safe. An error is kInvalid if trying again cannot help.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "base/shard_admin.h"
#include "cli/client/resp_client.h"

namespace ram::cli {

inline constexpr std::chrono::milliseconds kShardPollInterval{100};

class ShardClient {
 public:
  // `typed` is the address on the command line. `timeout` bounds the wait for a reply or a leader.
  ShardClient(std::string typed, Credentials credentials, std::chrono::milliseconds timeout)
      : typed_(std::move(typed)), credentials_(std::move(credentials)), timeout_(timeout) {}

  const std::string& typed() const { return typed_; }
  const Credentials& credentials() const { return credentials_; }
  std::chrono::milliseconds timeout() const { return timeout_; }
  // The same client, with a timeout of at most `limit`.
  ShardClient within(std::chrono::milliseconds limit) const {
    return {typed_, credentials_, std::min(timeout_, limit)};
  }

  // A shard without data knows only the user `default`, so this logs in as that one there.
  Result<RespClient> connect(const std::string& address) const;
  // What one node knows, which may be stale.
  Result<ShardReport> ask_node(const std::string& address) const;
  // The current report of the leader of `shard`. Without a name, any shard may answer.
  Result<ShardReport> ask_leader(const ShardRow& shard) const;
  // Requires the `own` row of a report from ask_leader().
  Status send(const ShardRow& shard, const ShardRequest& request) const;

 private:
  Result<ShardReport> ask_all(const std::string& shard, std::vector<std::string>& addresses) const;

  std::string typed_;
  Credentials credentials_;
  std::chrono::milliseconds timeout_;
};

// Gives the last failure of `node` the code and the advice that fit a shard.
Status classify_shard_error(const RespClient& node, const Status& failure);
// Puts the shard's name before an error.
Status about_shard(const std::string& name, const Status& why);

// The client addresses of its members, the leader's first.
std::vector<std::string> client_addresses(const ShardRow& shard);
// Empty: the row names no leader, or that node serves no clients.
std::string leader_address(const ShardRow& shard);
// As in "0-8191".
std::string slot_range_text(SlotRange range);

// Calls `ask` with each number below `count` on a thread of its own, and waits for all.
void ask_in_parallel(size_t count, FunctionRef<void(size_t)> ask);

}  // namespace ram::cli
