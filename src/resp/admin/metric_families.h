// The families of /metrics that are not rows of the metric table (metrics.h), because they have
// labels or are computed from the list of tables.
//
// Immutable.
#pragma once

#include <array>
#include <string_view>

namespace ram::resp {

struct MetricFamily {
  std::string_view name;
  std::string_view type;
  std::string_view labels;  // separated by blanks
  std::string_view help;
};

namespace metric_families {

inline constexpr MetricFamily kInfo{"ram_info", "gauge", "name id cluster version ram_cluster",
                                    "Always 1; the labels identify this node."};
inline constexpr MetricFamily kState{"ram_state", "gauge", "state",
                                     "1 for the state that this node is in."};
inline constexpr MetricFamily kHealth{"ram_health", "gauge", "health",
                                      "1 for the cluster's health as this node sees it."};
inline constexpr MetricFamily kHealthCode{
    "ram_health_code", "gauge", "code severity",
    "1 while this node reports that health code, otherwise 0. Severities: down, degraded, note."};
inline constexpr MetricFamily kRole{"ram_role", "gauge", "role ram_role",
                                    "1 for the role that this node has."};
inline constexpr MetricFamily kKeys{"ram_keys", "gauge", "", "Keys in all tables."};
inline constexpr MetricFamily kTables{"ram_tables", "gauge", "", "Tables that have keys."};
inline constexpr MetricFamily kTableBytes{"ram_table_bytes", "gauge", "table",
                                          "The memory of each of the 20 largest tables."};
inline constexpr MetricFamily kTableKeys{"ram_table_keys", "gauge", "table",
                                         "The keys of each of those tables."};
inline constexpr MetricFamily kMemberUp{
    "ram_member_up", "gauge", "member role ram_role",
    "On the leader: 0 if this member is unreachable, otherwise 1."};
inline constexpr MetricFamily kMemberLag{
    "ram_member_lag_entries", "gauge", "member role ram_role",
    "On the leader: how many log entries this member is behind."};
inline constexpr MetricFamily kMemberDelay{
    "ram_member_delayed_seconds_total", "counter", "member role ram_role",
    "On the leader: how long writes have waited for this member's read lease."};
inline constexpr MetricFamily kMemberReserved{
    "ram_member_recently_reserved_seconds", "gauge", "member role ram_role",
    "On the leader: how long this member's reservations have held back writes in the last minute."};
inline constexpr MetricFamily kFailures{"ram_command_failures_total", "counter", "command",
                                        "Commands that ran and failed."};
inline constexpr MetricFamily kRejections{"ram_command_rejections_total", "counter", "command",
                                          "Commands that were refused before they ran."};
inline constexpr MetricFamily kDuration{
    "ram_command_duration_seconds", "histogram", "command",
    "Latency from reading a command to sending its reply; a write waits for a quorum. Time spent "
    "blocked, as in BLPOP, is left out."};
inline constexpr MetricFamily kDisk{
    "ram_disk_state", "gauge", "state",
    "1 for the state of this node's data directory: off, pending, ok or full."};
inline constexpr MetricFamily kSyncDuration{
    "ram_disk_sync_duration_seconds", "histogram", "",
    "How long it takes to write and sync a batch of the log."};
inline constexpr MetricFamily kShardState{"ram_shard_state", "gauge", "shard state",
                                          "On a node of a shard: 1 for its `shard_state`."};
inline constexpr MetricFamily kMigration{
    "ram_migration_state", "gauge", "state",
    "1 for the state of a live migration: following, fencing or done. All are 0 without one."};
inline constexpr MetricFamily kImport{
    "ram_import_info", "gauge", "tables",
    "1 in import mode, otherwise 0. The label has the names of up to 20 of its tables."};

inline constexpr std::array kAll{
    kInfo,       kState,     kHealth,   kHealthCode,   kRole,        kKeys,           kTables,
    kTableBytes, kTableKeys, kMemberUp, kMemberLag,    kMemberDelay, kMemberReserved, kFailures,
    kRejections, kDuration,  kDisk,     kSyncDuration, kShardState,  kMigration,      kImport};

}  // namespace metric_families
}  // namespace ram::resp
