// Follows the changes of one shard with RAM.CHANGES, from node to node.
//
// Blocking; not thread-safe.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/client/credentials.h"
#include "cli/client/resp_client.h"
#include "cli/watch/watch_nodes.h"
#include "ram/status.h"

namespace ram::cli {

struct WatchTarget {
  std::string table = "0";
  std::string key;
  bool is_prefix = false;
  std::string typed;  // the address on the command line
  Credentials credentials;
};

class ShardWatch {
 public:
  // `target` outlives this.
  ShardWatch(const WatchTarget& target, const WatchedShard& shard);

  // Whether all later changes will be returned.
  bool has_started() const { return !position_.empty(); }

  // Makes one attempt to get the next changes, each an array as in RAM.CHANGES. It returns none
  // after about a second without a change, and after a failure that another attempt may cure.
  // Errors: changes were missed, or the nodes refuse the watch.
  Result<std::vector<RespValue>> next();

 private:
  Result<std::vector<RespValue>> ask();
  Result<std::optional<WatchedShard>> ask_own_shard();
  void set_addresses(const std::vector<std::string>& listed);
  Status on_failure(const Status& failure);

  const WatchTarget& target_;
  const SlotRange slots_;
  const bool has_typed_node_;
  std::vector<std::string> addresses_;  // the first is the one to ask
  std::optional<RespClient> node_;
  std::chrono::steady_clock::time_point refresh_at_{};
  std::string position_;

  // Since the last reply.
  size_t failures_ = 0;
  size_t refused_rounds_ = 0;
  Status refusal_;  // of this round through the nodes
};

}  // namespace ram::cli
