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

// Returns the newest rows, for the store's writer, or nullopt if a row is malformed.
std::optional<ShardTable> shard_table_of(const store::Store& store);
ShardTable shard_table_of(const store::Reading& reading);

bool is_served(ServedSlots served, std::string_view table, std::string_view key);
bool is_served(ServedSlots served, const value::Condition& condition);
bool is_served(ServedSlots served, const value::Operation& operation);

}  // namespace ram::machine
