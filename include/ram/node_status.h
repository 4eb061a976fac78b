// What a node reports about itself, its members and its tables. These are plain values, which
// Node (ram/node.h) returns.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ram/export.h"
#include "ram/options.h"

namespace ram {

enum class NodeState : uint8_t {
  kJoining,   // founding a cluster, joining one, or not yet current
  kOk,        // serves reads and writes
  kNoQuorum,  // a member that knows no leader: no writes, no linearizable reads
  kLeaving,
};
enum class NodeRole : uint8_t { kJoining, kStandby, kFollower, kLeader };

// "joining", "ok", "no-quorum", "leaving"
RAM_EXPORT std::string_view state_name(NodeState state);
// "joining", "standby", "follower", "leader"
RAM_EXPORT std::string_view role_name(NodeRole role);

// Why a node holds no read lease.
enum class NoLease : uint8_t {
  kHolds,       // it does
  kOff,         // the cluster was founded without leases
  kClock,       // it cannot rely on its clock; see clock_distrusted and clock_guard
  kJoining,     // it is no member yet
  kInstalling,  // it is taking over a state
  kNoLeader,
  kNotReady,    // it leads, and has no entry of its own term committed yet
  kNoMajority,  // it leads, and no majority has answered it of late
  kNotGranted,  // it is for the leader to grant one, which knows why it does not
  // What a leader knows of another:
  kSilent,  // it has not been heard of late
  // It wants none: it is installing, cannot rely on its clock, or has NodeOptions::no_read_lease.
  // In that last case, the node gives this reason for itself too.
  kNotAsked,
  kLeaderHasNone,  // a member gives this reason too, if its leader cannot rely on its clock
  kLags,           // it takes too long for what is written
  kReadmission,    // it lagged, and has to wait (Member::readmit_ms)
  kBehind,         // it lacks entries that others show already
};
// "" "off" "clock" "joining" "installing" "no-leader" "not-ready" "no-majority" "not-granted"
// "silent" "not-asked" "leader-has-none" "lags" "readmission" "behind"
RAM_EXPORT std::string_view no_lease_name(NoLease why);

enum class DiskState : uint8_t {
  kOff,      // no NodeOptions::data_dir
  kPending,  // the directory has nothing to resume from yet
  kOk,
  kFull,
};
RAM_EXPORT std::string_view disk_state_name(DiskState state);  // "off" "pending" "ok" "full"

// What a node found in its data directory when it started.
enum class DiskStart : uint8_t {
  kNone,  // it has none, or is still loading
  kEmpty,
  kResumed,
  kDamaged,
  kStale,  // the data of a member that was removed
};
// "none" "empty" "resumed" "damaged" "stale"
RAM_EXPORT std::string_view disk_start_name(DiskStart start);

// A node's data directory.
struct DiskInfo {
  DiskState state = DiskState::kOff;
  DiskStart start = DiskStart::kNone;
  bool loading = false;
  uint64_t bytes = 0;  // of its files
  // Syncs of the log since the start: their number, total time and cumulative histogram.
  struct SyncBucket {
    uint64_t at_most_us = 0;
    uint64_t syncs = 0;
  };
  uint64_t syncs = 0;
  uint64_t sync_us = 0;
  std::vector<SyncBucket> sync_times;
  // Snapshots.
  bool saving = false;
  bool last_save_failed = false;
  int64_t last_save_ms = 0;  // wall clock; the node's start until it has saved one
  uint64_t changes_since_save = 0;
  uint64_t free_bytes = 0;     // of its file system; 0 while loading
  uint64_t damaged_files = 0;  // found deleted, replaced or damaged since the start
};

// Which nodes have synced a write to disk.
struct SyncedNodes {
  bool local = false;
  size_t others = 0;
};

// The verdict on a node: the worst severity among its reasons.
enum class Health : uint8_t {
  kOk,
  kDegraded,  // this node serves, but something needs attention
  kDown,      // this node does not serve
};
RAM_EXPORT std::string_view health_name(Health health);  // "ok" "degraded" "down"

// docs/operating/monitor.md says what each code means. Later versions may append codes.
enum class HealthCode : uint8_t {
  // Down.
  kLoading,
  kJoining,
  kNoQuorum,
  kLeaving,
  kCopy,
  kWrongCluster,
  kShardUnserved,
  // Degraded.
  kElecting,
  kVoterUnreachable,
  kMemberImpaired,
  kMemoryFull,
  kDiskFull,
  kNotDurable,
  kShardNew,
  kDiskSlow,
  // Notes, which leave the health ok.
  kShardCopy,
  kOtherCluster,
  kFewVoters,
  kDiskLow,
  kNoJoin,
  kSameName,
  kOptionsIgnored,
  kShardSilent,
  kShardDiffers,
  kShardRival,
  // Since 0.6. The first is degraded, and the others are notes.
  kCertificateExpired,
  kCertificateExpiring,
  kReloadFailed,
  kClientsRefused,
  kMemoryLow,
  kLimitTooLow,
  kOptionsDiffer,
  kDataDropped,
  kFilesDamaged,
  kNoSpareVoter,
  kStandbyUnreachable,
  kManyElections,
  kSlowNetwork,
  kWritesDelayed,
  kUpgradePending,
  kImportMode,
  kMigrationStalled,
  // Since 0.9. A note.
  kManyMembers,
  // Since 0.10. A note beside kNoQuorum.
  kRestartedEmpty,
};
// "loading", "no-quorum", "voter-unreachable" and so on.
RAM_EXPORT std::string_view health_code_name(HealthCode code);
RAM_EXPORT Health health_severity(HealthCode code);  // kOk: a note
// All codes, in the order in which reasons are listed.
RAM_EXPORT std::vector<HealthCode> health_codes();

struct HealthReason {
  HealthCode code = HealthCode::kJoining;
  Health severity = Health::kOk;  // kOk: a note
  std::string text;               // one line for people: what is wrong, and what to do
  std::string summary;            // the start of `text`, which only says what is wrong
};
// The `health_reason` of RAM.STATUS: the summaries of all reasons but notes, joined by "; ".
RAM_EXPORT std::string health_reason(std::span<const HealthReason> reasons);

enum class MemberState : uint8_t {
  kUp,
  kSilent,
  kCatchingUp,
  kLeaving,
  kJoining,  // no member yet: it has asked to be one. Only the leader knows of it
};
// "up" "silent" "catching-up" "leaving" "joining"
RAM_EXPORT std::string_view member_state_name(MemberState state);

// Another shard of the deployment, as this node has heard of it.
struct OtherShard {
  struct Node {
    std::string name;
    std::string client;  // HOST:PORT of its Redis port; empty: none
    std::string http;    // of its web page; empty: none
    std::string version;
    MemberState state = MemberState::kUp;
    bool leader = false;
  };

  std::string name;
  uint64_t first_slot = 0;
  uint64_t end_slot = 0;  // the first that it does not have
  bool silent = false;    // HealthCode::kShardSilent
  bool differs = false;   // HealthCode::kShardDiffers
  std::vector<Node> nodes;
  uint64_t term = 0;             // 0: not known
  std::optional<Health> health;  // of its leader; nothing: not known now
  std::string health_reason;
};

struct NodeStatus {
  std::string name;
  uint64_t id = 0;       // new at each start, unless the node resumes from its data directory
  std::string cluster;   // 32 hexadecimal digits; empty: none yet
  std::string ancestor;  // that the cluster was recovered from; empty: it was founded
  NodeRole role = NodeRole::kJoining;
  NodeState state = NodeState::kJoining;
  std::string leader;  // name; empty: none known
  uint64_t term = 0;
  // Log indexes.
  uint64_t commit = 0;
  uint64_t stable = 0;
  uint64_t applied = 0;
  uint64_t revision = 0;
  uint64_t members = 0;
  uint64_t voters = 0;
  bool lease = false;
  uint64_t lease_ms = 0;
  NoLease lease_reason = NoLease::kHolds;
  Reads reads = Reads::kLocal;  // of this node's calls that do not ask for more
  // How old a stale read here may be: it shows every write that was acknowledged, by whichever
  // node, so long ago. -1: not known (no lease or read barrier since this node began).
  int64_t age_ms = -1;
  int64_t complete_until_ms = 0;  // wall clock, for people; 0: not known
  uint64_t reads_local = 0;       // answered at once, from memory
  uint64_t reads_waited = 0;      // had to wait for a write of the key
  uint64_t reads_asked = 0;       // fences for which the leader was asked
  uint64_t reads_refused = 0;     // fences and waits that failed
  uint64_t writes = 0;            // acknowledged here
  uint64_t expired_keys = 0;      // removed here, as their time was up
  // At a leader: whose lease writes wait for now, by name, or the address of one that receives a
  // state, to whose speed they are slowed; or nobody. And for how long they have waited for leases,
  // for all members together.
  std::string delayed_by;
  uint64_t delayed_ms = 0;
  std::string version;
  // The cluster's format level. If it is lower than this version supports, `level_waits_for` says
  // why, in one line.
  uint64_t level = 0;
  std::string level_waits_for;
  uint64_t uptime_ms = 0;
  // Of the data; and what it may take: the least that a member allows, and its name if it is not
  // this one.
  uint64_t memory_bytes = 0;
  uint64_t memory_bytes_max = 0;
  std::string memory_limited_by;
  uint64_t evicted_keys = 0;  // by this node, to make room for its writers (NodeOptions::when_full)
  // What is wrong or waited for, one line for people; empty: nothing.
  std::string waiting_for;
  // System data, which is part of memory_bytes: the replies that RAM.ONCE keeps, with their bound,
  // and the scripts that all nodes know, of which those from SCRIPT LOAD are never evicted.
  uint64_t once_bytes = 0;
  uint64_t once_bytes_max = 0;
  uint64_t script_bytes = 0;
  uint64_t scripts = 0;
  uint64_t scripts_loaded = 0;
  // Either makes the cluster's health degraded. Memory is full while some node refuses writes for
  // lack of it.
  std::vector<std::string> unreachable_voters;  // names
  bool memory_full = false;
  // The reservations that this node has granted as the leader (reservation.h), those of them that
  // their holder did not release in time, and how long they have held back writes in total.
  uint64_t reservations = 0;
  uint64_t reservations_expired = 0;
  uint64_t reserved_ms = 0;
  // One line for each member that is reachable, but stops or slows writes or lacks a read lease,
  // and for each problem with disks. Any makes the cluster's health degraded.
  std::vector<std::string> impairments;
  bool durable = false;  // a majority of the voters has the data on disk
  DiskInfo disk;
  uint64_t expired_fields = 0;  // hash fields that were removed here because their TTL ran out
  Health health = Health::kDown;
  std::vector<HealthReason> reasons;  // notes come last; a code can occur more than once
  // How many more voters may fail: those that can acknowledge writes, minus a majority; or 0.
  uint64_t failures_survived = 0;
  std::vector<OtherShard> other_shards;  // by slot; empty unless the cluster is a shard
  // The memory that this node really holds: for its data, with holes, old versions and a snapshot
  // that is arriving; for its Raft log; and for the history of watches.
  uint64_t memory_data_bytes = 0;
  uint64_t memory_log_bytes = 0;
  uint64_t memory_history_bytes = 0;
  // Elections that this node has seen as a voter, apart from leadership transfers.
  uint64_t unplanned_elections = 0;
  // This new member of a durable cluster cannot vote until its data directory has a first snapshot
  // and the leader has registered that. Its state is kJoining, although it may already serve.
  bool waits_for_disk = false;
  // At a leader: how long reservations have held back writes in the last minute, and the name of
  // the member that held them longest.
  uint64_t recently_reserved_ms = 0;
  std::string reserved_by;
  // This node's clock has misbehaved. Until the node restarts, it has no read lease, and it refuses
  // ephemeral keys and locks.
  bool clock_distrusted = false;
  // In one line: the device that shows this node a pause of its machine
  // (NodeOptions::clock_device), or why it needs none. If its reads ask the leader for lack of one,
  // this says how to provide it.
  std::string clock_guard;
  // How often this node has found that the clock of another member stood still.
  uint64_t clock_stalls = 0;
};

// Adds a reason to `status`, and lowers its health to match. For a server around a node, which has
// conditions of its own. The reason's text is `summary`, "; " and `advice`.
RAM_EXPORT void add_health_reason(NodeStatus& status, HealthCode code, std::string_view summary,
                                  std::string_view advice);

struct Member {
  std::string name;
  uint64_t id = 0;
  std::string address;  // for peers
  std::string client;   // of its Redis front; empty: none
  bool voter = false;
  MemberState state = MemberState::kUp;
  bool leader = false;
  uint64_t lag = 0;  // log entries behind
  // A follower knows these, `lag` and `delayed_ms` of other members from its leader's last report.
  bool lease = false;
  uint64_t lease_ms = 0;  // at most, by the leader's clock
  NoLease lease_reason = NoLease::kHolds;
  uint64_t readmit_ms = 0;
  // For how long writes of a majority have waited for it at this leader, in all and just now.
  uint64_t delayed_ms = 0;
  uint64_t delaying_ms = 0;
  std::string version;
  uint64_t level = 0;             // what it understands,
  bool holds_level = false;       // or less, as it was told to (NodeOptions::hold_level)
  uint64_t memory_bytes_max = 0;  // that it allows the data; 0: it did not say, or has no limit
  // Always false: all members scan keys in the same order.
  bool own_order = false;
  uint64_t since_ms = 0;    // how long in this state, as this node saw it
  std::string waiting_for;  // if it joins; one line
  // What it last reported (NodeOptions::server_status). Nothing: it has no server.
  std::optional<ServerStatus> server;
  DiskState disk = DiskState::kOff;
  // Its DiskInfo::bytes and free_bytes, as it last reported them. Both 0: not known.
  uint64_t disk_bytes = 0;
  uint64_t disk_free_bytes = 0;
  std::string copy_for;  // the shard that it will found by a split; empty: an ordinary member
  bool avoids_leading = false;  // NodeOptions::avoid_leading, of a node that may vote
  // Known at the leader: its part of NodeStatus::recently_reserved_ms.
  uint64_t recently_reserved_ms = 0;
};

struct Digest {
  uint64_t applied = 0;
  uint64_t revision = 0;
  std::string digest;  // hexadecimal; equal on nodes with equal `applied`
};

struct TableInfo {
  std::string name;
  uint64_t size = 0;    // how many keys it has,
  uint64_t ending = 0;  // and how many of them have an end
  uint64_t hashes_with_field_ttls = 0;
  uint64_t bytes = 0;  // the memory of its keys, values and index
};

}  // namespace ram
