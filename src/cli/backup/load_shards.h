// The shards that `ram load` writes to, and the share of a command that each of them gets.
//
// Blocking; not thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/hash_slot.h"
#include "base/ids.h"
#include "cli/client/credentials.h"
#include "cli/client/resp_client.h"
#include "ram/status.h"
#include "resp/protocol/args.h"

namespace ram::cli {

struct LoadShard {
  // Connects to the next of its nodes, and allows transactions across slots there. kInvalid: the
  // shard no longer has exactly `range`.
  Result<RespClient> connect(std::chrono::milliseconds timeout, const Credentials& credentials);

  ClusterId deployment;
  std::string name;
  SlotRange range;
  std::vector<std::string> addresses;
};

// All shards by slot, or the one named `only`. Empty: the node at `address` is no shard's, or does
// not answer. If it is not in cluster mode, `spare` gets the connection for further use.
Result<std::vector<LoadShard>> find_load_shards(const std::string& address,
                                                const Credentials& credentials,
                                                const std::string& only,
                                                std::unique_ptr<RespClient>& spare);

// A key prefix that puts any key into `slot`.
std::string hash_tag_of(uint16_t slot);

enum class Share : uint8_t { kOwn, kOther, kAcrossShards };
// Whose command `words` is. One without keys is every shard's. DEL, UNLINK and MSET are reduced to
// the keys in `range`, in `storage`. Requires: it is a known command, and fits its arity.
Share share_of(SlotRange range, resp::Words& words, std::vector<std::string_view>& storage);

}  // namespace ram::cli
