// What a node does when a snapshot, or its data directory, does not fit beside its old data.
//
// It drops that data, and keeps a store with only the cluster's definitions: users, limits,
// settings, the shard table and scripts. An empty store would give the user `default` all rights.
// Store::has_data() is false for that store, and whatever reads, saves or recovers data checks it.
//
// Raft is not affected. A node that installs a snapshot has no log, neither votes nor holds a
// lease, and the snapshot has every committed entry that it ever acknowledged.
//
// One thread.
#pragma once

#include <cstddef>

#include "base/clock.h"
#include "node/local_node.h"
#include "store/store.h"

namespace ram::node {

// Fills the new store `kept` with the definitions of `old`, and publishes it at the same revision.
void keep_definitions(const store::Store& old, store::Store& kept);

// Decides when to drop, and paces the load so that it does not get ahead of the freeing.
class LoadingRoom {
 public:
  explicit LoadingRoom(const LocalNode& node) : node_(node) {}

  // Both take the current size of the store that is being loaded. Requires: the room is tight.
  bool must_drop(size_t loaded_bytes) const;
  // Call it in each pass. A load waits while it is beyond the room and memory is being freed.
  bool must_wait(Instant now, size_t loaded_bytes);

 private:
  const LocalNode& node_;
  size_t given_up_bytes_ = 0;  // in stores that are still to be freed
  Instant changed_at_{};       // when that last changed
  bool has_warned_ = false;    // of this load
};

}  // namespace ram::node
