// The groups and families of commands. A family is a source file with handlers and their rows.
#include <algorithm>
#include <span>
#include <vector>

#include "base/check.h"
#include "resp/registry/command_table.h"

// Declares the function that returns a family's rows, and registers them.
// NOLINTBEGIN(bugprone-macro-parentheses): `function` is a name in a declaration
#define RAM_FAMILY(group, function)           \
  extern std::span<const Command> function(); \
  families.push_back({Group::group, function()})
// NOLINTEND(bugprone-macro-parentheses)

namespace ram::resp {

const GroupInfo& group_info(Group group) {
  static constexpr GroupInfo kGroups[] = {
      {Group::kConnection, "connection", "connection", "Connections and clients"},
      {Group::kString, "string", "string", "Strings and counters"},
      {Group::kBitmap, "bitmap", "bitmap", "Bitmaps"},
      {Group::kHash, "hash", "hash", "Hashes"},
      {Group::kList, "list", "list", "Lists"},
      {Group::kSet, "set", "set", "Sets"},
      {Group::kSortedSet, "sorted-set", "sortedset", "Sorted sets"},
      {Group::kStream, "stream", "stream", "Streams"},
      {Group::kHyperLogLog, "hyperloglog", "hyperloglog", "HyperLogLog"},
      {Group::kGeo, "geo", "geo", "Geospatial indexes"},
      {Group::kGeneric, "generic", "keyspace", "Keys and TTLs"},
      {Group::kTransactions, "transactions", "transaction", "Transactions"},
      {Group::kPubsub, "pubsub", "", "Pub/sub"},  // as in Redis, the flag kPubsub gives @pubsub
      {Group::kScripting, "scripting", "scripting", "Lua scripts and functions"},
      {Group::kServer, "server", "", "Server, ACL and Sentinel"},
      {Group::kRam, "ram", "", "Revisions, locks, watches and status"},
      {Group::kCluster, "cluster", "", "Cluster administration"},
  };
  const GroupInfo* const found = std::ranges::find(kGroups, group, &GroupInfo::group);
  RAM_CHECK(found != std::end(kGroups));
  return *found;
}

std::vector<Family> all_families() {
  std::vector<Family> families;
  RAM_FAMILY(kConnection, connection_commands);
  RAM_FAMILY(kConnection, client_commands);
  RAM_FAMILY(kConnection, tracking_commands);
  RAM_FAMILY(kString, string_commands);
  RAM_FAMILY(kString, range_commands);
  RAM_FAMILY(kString, float_commands);
  RAM_FAMILY(kString, increx_commands);
  RAM_FAMILY(kString, lcs_commands);
  RAM_FAMILY(kString, string_set_commands);
  RAM_FAMILY(kString, compare_commands);
  RAM_FAMILY(kHyperLogLog, hyperloglog_commands);
  RAM_FAMILY(kBitmap, bit_commands);
  RAM_FAMILY(kBitmap, bitfield_commands);
  RAM_FAMILY(kHash, hash_commands);
  RAM_FAMILY(kHash, field_ttl_commands);
  RAM_FAMILY(kSet, set_commands);
  RAM_FAMILY(kSet, set_combination_commands);
  RAM_FAMILY(kSortedSet, sorted_set_commands);
  RAM_FAMILY(kSortedSet, sorted_set_range_commands);
  RAM_FAMILY(kSortedSet, sorted_set_combination_commands);
  RAM_FAMILY(kGeo, geo_commands);
  RAM_FAMILY(kList, list_commands);
  RAM_FAMILY(kList, list_read_commands);
  RAM_FAMILY(kList, sort_commands);
  RAM_FAMILY(kList, blocking_list_commands);
  RAM_FAMILY(kSortedSet, blocking_sorted_set_commands);
  RAM_FAMILY(kStream, stream_commands);
  RAM_FAMILY(kStream, stream_group_commands);
  RAM_FAMILY(kStream, stream_info_commands);
  RAM_FAMILY(kStream, stream_read_commands);
  RAM_FAMILY(kGeneric, key_commands);
  RAM_FAMILY(kGeneric, expiry_commands);
  RAM_FAMILY(kGeneric, rename_commands);
  RAM_FAMILY(kGeneric, restore_commands);
  RAM_FAMILY(kGeneric, object_commands);
  RAM_FAMILY(kTransactions, transaction_commands);
  RAM_FAMILY(kPubsub, message_commands);
  RAM_FAMILY(kPubsub, subscription_commands);
  RAM_FAMILY(kScripting, script_commands);
  RAM_FAMILY(kScripting, function_library_commands);
  RAM_FAMILY(kServer, introspection_commands);
  RAM_FAMILY(kServer, acl_commands);
  RAM_FAMILY(kServer, config_commands);
  RAM_FAMILY(kServer, server_commands);
  RAM_FAMILY(kServer, memory_commands);
  RAM_FAMILY(kServer, persistence_commands);
  RAM_FAMILY(kServer, slowlog_commands);
  RAM_FAMILY(kServer, latency_commands);
  RAM_FAMILY(kServer, sentinel_commands);
  RAM_FAMILY(kServer, redis_cluster_commands);
  RAM_FAMILY(kServer, slot_stats_commands);
  RAM_FAMILY(kRam, ram_commands);
  RAM_FAMILY(kRam, ordered_table_commands);
  RAM_FAMILY(kRam, dump_commands);
  RAM_FAMILY(kRam, once_commands);
  RAM_FAMILY(kRam, import_commands);
  RAM_FAMILY(kRam, watch_commands);
  RAM_FAMILY(kCluster, cluster_commands);
  return families;
}

}  // namespace ram::resp

#undef RAM_FAMILY
