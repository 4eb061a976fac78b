// Connects to the members of a cluster in turn. It starts with one address, and learns the others
// from each node that it reaches. In a deployment of shards, it stays in the first node's shard.
//
// Blocking; not thread-safe.
#pragma once

#include <chrono>
#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "base/hash_slot.h"
#include "cli/client/credentials.h"
#include "cli/client/resp_client.h"
#include "ram/status.h"

namespace ram::cli {

class AnyMember {
 public:
  AnyMember(const std::string& address, Credentials credentials)
      : typed_(address), credentials_(std::move(credentials)), addresses_{address} {}

  // Each call tries the next address.
  Result<RespClient> connect(std::chrono::milliseconds timeout);

  // These two are known after the first connection. Empty: the cluster is not sharded.
  const std::string& shard() const { return shard_; }
  SlotRange slots() const { return slots_.value_or(kAllSlots); }

 private:
  // `status` is the node's reply to RAM.STATUS. kInvalid: the shard's slots have changed.
  Status enter_shard(RespClient& node, const RespValue& status);
  void learn(const std::string& address);

  const std::string typed_;
  const Credentials credentials_;
  std::deque<std::string> addresses_;  // the next one first
  std::string shard_;
  std::optional<SlotRange> slots_;
};

}  // namespace ram::cli
