// Where a backup reaches the nodes of a shard.
//
// Pure functions.
#pragma once

#include <string>
#include <vector>

#include "base/shard_rows.h"
#include "cli/client/client_address.h"
#include "cli/client/credentials.h"
#include "ram/status.h"

namespace ram::cli {

// The client addresses of `shard`, the leader's first. `typed` is the address that the user gave.
inline Result<std::vector<std::string>> addresses_for_backup(const ShardRow& shard,
                                                             const std::string& typed,
                                                             const Credentials& credentials) {
  // A user who typed a local address has not agreed to send a password over the network in clear.
  const bool stays_here =
      !credentials.passwords.empty() && credentials.tls.authorities.empty() && is_here(typed);
  std::vector<std::string> addresses;
  for (const ShardMember& member : shard.members) {
    if (member.client.empty() || (stays_here && !is_here(member.client))) continue;
    addresses.insert(member.id == shard.leader ? addresses.begin() : addresses.end(),
                     member.client);
  }
  if (!addresses.empty()) return addresses;
  return Status::unavailable(stays_here ? "the password would cross the network in clear; use TLS, "
                                          "or give a node's network address instead of " +
                                              typed
                                        : "none of its nodes has a client address");
}

inline Status about_shard(const std::string& name, const Status& why) {
  const std::string prefix = "shard " + name + ": ";
  const std::string& said = why.message();
  if (why.ok() || said.starts_with(prefix)) return why;
  if (!said.starts_with("nobody listens")) return {why.code(), prefix + said};
  // The usual advice would start an unsharded node at that address.
  return {why.code(), prefix + said.substr(0, said.find(';')) + "; start the shard's nodes"};
}

}  // namespace ram::cli
