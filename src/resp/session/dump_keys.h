// Fetches the keys of a dump from the node's thread, a batch at a time, all as of one revision.
//
// The node only hands the keys out, in short visits. Large strings are shared and trees are read
// where they are, so the size of a value costs the node's thread nothing.
//
// Tables come in the order of a dump, after the system tables that say which keys to leave out.
//
// Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "ram/node.h"
#include "value/frozen_keys.h"

namespace ram::resp {

class DumpKeys {
 public:
  struct Fetched {
    Status status;  // not OK: no further keys will come
    std::vector<value::FrozenKey> keys;
    bool is_last = false;
    // These describe the whole dump. They are valid from the first batch that has keys or is the
    // last.
    bool has_bags = false;   // never of a shard, which no Erlang node can join
    bool has_users = false;  // even if they are left out
    ServedSlots served;
    ShardTable shards;
  };

  // Restricts `frozen` to the tables of a dump, in their order, and describes them in `fetched`.
  static void choose_tables(value::FrozenKeys& frozen, bool with_users, Fetched& fetched);

  // Freezes the keys before the node takes any later call. It keeps them while this lives, or a
  // fetch is under way. `node` outlives this.
  DumpKeys(Node& node, bool with_users);

  // Calls `done`, in any thread, when take() has the next batch. The trees of the batch before are
  // no longer valid. Requires: that batch was taken, and was not the last.
  void fetch(std::function<void()> done);
  Fetched take();
  // Not OK: the node has ended the dump. It is asked again, for the next call.
  Status check();

 private:
  struct Shared;

  static void visit(Node& node, const std::shared_ptr<Shared>& shared, std::function<void()> done);

  Node& node_;
  // The node's thread may still use it when this is gone.
  const std::shared_ptr<Shared> shared_;
};

}  // namespace ram::resp
