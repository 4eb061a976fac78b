// Reads the system table `shards` from a store, and says which requests a shard refuses.
//
// Pure functions.
#pragma once

#include <optional>
#include <string_view>

#include "base/served_slots.h"
#include "base/shard_rows.h"
#include "store/reading.h"
#include "value/operation.h"

namespace ram::machine {

// Bugs that tests inject.
struct ShardFaults {
  bool writes_while_stopped = false;
  bool writes_unserved = false;
  bool ignores_expected = false;  // a late or repeated `set shard` takes effect
  bool serves_granted = false;
  bool serves_waiting = false;
  bool no_doubt = false;               // after a recovery
  bool refuses_while_stopped = false;  // writes of the child's slots fail, and the others apply
  // In the node:
  bool untouched = false;   // reads do not wait for a `set shard`
  bool lateowner = false;   // owners are told of a split only once it is granted
  bool lostwaiter = false;  // blocked calls go on waiting for keys that have left
  bool loudsweep = false;   // watches and subscribers hear the sweep
  bool earlysweep = false;  // the parent sweeps as soon as it has granted
};

// The newest rows, for the store's writer. Nothing: a row is malformed.
std::optional<ShardTable> shard_table_of(const store::Store& store);
ShardTable shard_table_of(const store::Reading& reading);

bool is_served(ServedSlots served, std::string_view table, std::string_view key);
bool is_served(ServedSlots served, const value::Condition& condition);
bool is_served(ServedSlots served, const value::Operation& operation);

}  // namespace ram::machine
