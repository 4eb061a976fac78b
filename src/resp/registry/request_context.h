// What a request inherits from its connection and its server, whichever route it takes. Every call
// of a data command refers to one (calls.h).
//
// A value: the connection keeps one up to date, and a job for another thread has a copy.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/limits.h"
#include "ram/node.h"
#include "resp/protocol/reply.h"
#include "value/keys/key_events.h"

namespace ram {
class Owner;
}  // namespace ram

namespace ram::resp {

struct RequestContext {
  Node* node = nullptr;  // null: a write is only encoded, without a look at the data
  const Clock* clock = nullptr;
  Version version = Version::k2;
  Reads reads = Reads::kLocal;
  bool no_touch = false;          // CLIENT NO-TOUCH: reads do not count for LRU and LFU
  bool is_shard = false;          // the node has --shard
  bool is_redis_cluster = false;  // the node has --redis-cluster or --shard
  value::KeyEvents events = {};   // the keyspace notifications that are on
  std::string user_name = {};
  std::string client_address = {};
  std::string client_name = {};
  // Of the connection's ephemeral keys. Weak, so that a slow script does not keep them after a
  // disconnect. The route of a command with kOwns holds it until the write is applied.
  std::weak_ptr<const Owner> owner = {};

  size_t reply_bytes_max = kClientOutputBytesMax;  // a larger reply is an error
  size_t keys_per_turn = 4'096;                    // the rest waits for the next turn
  size_t turn_bytes_max = kClientTurnBytesMax;
};

}  // namespace ram::resp
