// The options of a NodeCore, and the types of its calls. Its parts include this, not node_core.h.
//
// Plain values.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "base/level.h"
#include "base/limits.h"
#include "base/memory_shares.h"
#include "lease/times.h"
#include "machine/parameters.h"
#include "owners/owners.h"
#include "ram/node.h"
#include "ram/options.h"
#include "ram/status.h"
#include "value/answer.h"

namespace ram::disk {
class Directory;
}

namespace ram::node {

// The log that a node keeps although no member lacks it, in real bytes.
inline constexpr size_t kShortLogBytes = size_t{2} << 20U;

// Bounds that tests make small so that edges come early.
struct CoreLimits {
  size_t mailbox_calls = kMailboxCallsMax;
  size_t mailbox_bytes = kMailboxBytesMax;
  size_t record_bytes = kRecordBytesWanted;
  size_t records_in_flight = kRecordsInFlightMax;
  size_t bytes_in_flight = kBytesInFlightMax;
  size_t transactions_in_flight = kTransactionsInFlightMax;
  size_t log_entries = kLogEntriesMax;
  size_t log_bytes = kLogBytesMax;
  size_t log_forgotten_entries = kLogForgottenEntries;
  size_t log_forgotten_bytes = kLogForgottenBytes;
  size_t transfer_log_entries = kTransferLogEntriesMax;
  size_t transfer_log_bytes = kTransferLogBytesMax;
  size_t state_piece_bytes = kStatePieceBytes;
  size_t kept_bytes = kViewKeptBytesMin;
  size_t expired_per_round = kExpiredPerRecordMax;
  size_t message_entries = kMessageEntriesMax;
  size_t replication_bytes = kReplicationBytesMax;
  size_t held_bytes = kHeldBytesMax;  // during a reservation
  // If not 0, each heartbeat moves blocks for this budget, fragmented or not (store/compaction.h).
  size_t forced_compaction = 0;
  int timeouts_before_demotion = 6;  // election timeouts for which a voter may be unreachable
  int stable_delay_scale = 1;        // of the durations in outbox.h, for slow simulated networks
  size_t snapshot_log_bytes = size_t{64} << 20U;  // the least log on disk between two snapshots
  size_t short_log_entries = log_entries_in(kShortLogBytes);
  size_t short_log_bytes = log_bytes_in(kShortLogBytes);
  // A closed window lets through only writes and records of this size (backpressure.h).
  size_t trickle_bytes = SIZE_MAX;
};

// A cluster, and where its members lived; none.
struct Former {
  ClusterId cluster;
  std::vector<std::string> members;
};

struct CoreOptions {
  NodeId id;            // drawn anew for each incarnation
  std::string name;     // not empty
  std::string address;  // HOST:PORT that peers dial
  std::string client;   // HOST:PORT of the Redis front; may be empty
  std::vector<std::string> join;
  std::set<std::string> names;     // those of `join` that have to be resolved
  size_t expect = 0;               // how many found (founding.h); 0: those of `join`
  Former former;                   // that this process was removed from
  machine::Parameters parameters;  // taken if this node founds; the cluster's otherwise
  Duration evict_after = std::chrono::minutes(5);  // while this node leads
  Level level = kLevelOfThis;  // that others are told; lower than ours keeps the cluster back
  size_t memory_bytes_max = size_t{4} << 30;
  WhenFull when_full = WhenFull::kRefuse;  // for our own writes
  bool non_voting = false;
  bool declines_leases = false;  // as lease::Times::declined
  bool clock_trusted = true;     // false: an incarnation before this one saw the clock misbehave
  uint64_t seed = 1;             // of every random choice of the core
  // Of the store until it has data, and so of a cluster that this node founds. Drawn apart from
  // `seed`, of which clients see something.
  uint64_t hash_seed = 1;
  std::shared_ptr<owners::Owners> owners;       // of keys, at this node; null: there never are any
  std::function<ServerStatus()> server_status;  // as in NodeOptions
  std::function<Duration()> cpu_time;           // of the core's thread; null: passes take none
  CoreLimits limits;
  // For the simulator: like a version before 0.3.0, neither delegate a recovery nor accept one.
  bool legacy_recovery = false;
  // For tests, the same on all nodes: leases as no parameter of a cluster makes them.
  std::optional<lease::Times> lease_times;
  // The hash of the token of this process's watchdog; empty: it has none.
  std::string token_hash = {};
  // Computes such hashes. Null: crash notices are ignored.
  std::string (*hash_token)(std::string_view token) = nullptr;
  // Null: memory-only. It outlives the core, and a turn() follows each of its finished jobs.
  disk::Directory* disk = nullptr;
  bool count_downtime = false;  // cluster time includes outages, by the wall clock
  std::string shard = {};
  // Peer addresses of the shard that this node copies. Its DNS names are in `names`, too.
  std::vector<std::string> split_from = {};
  // As in NodeOptions.
  bool no_bootstrap = false;
  bool rename = false;
  size_t keep_voters = 3;
  bool adopt_options = false;
  GivenOptions given = {};
  // Told the parameters that this node runs with, whenever it enters a cluster. May be null.
  std::function<void(const machine::Parameters&)> on_enter = nullptr;
  // The shares that lower `limits`, for this node's own memory limit. Null: there are none.
  std::function<MemoryShares(size_t limit)> share_memory = nullptr;
  size_t fitting_bytes = SIZE_MAX;  // the most data that this process has room for
};

// Who sent a frame: authenticated by the link it came on.
struct Peer {
  NodeId id;            // its incarnation, for receive(); inside the core, its member id
  std::string address;  // where it says it can be reached
  // False: the frame came back on our link (Network::answer), so its own links may be broken.
  bool on_own_link = true;
};

// The reservation in which a write is made.
struct InReservation {
  Nonce id;                  // none: an ordinary write
  bool is_prepared = false;  // by Attempt::prepare(), so its overdue keys are not removed first
};

// Ends a write: OK with its reply, which lives as long as the call, or why not with null.
using WriteDone = std::function<void(const Status&, const value::Reply*)>;
using FenceDone = std::function<void(const Status&)>;
// Whether this node has synced, and how many others have.
using SyncsDone = std::function<void(bool local, size_t others)>;

// Who confirms a read barrier: the leader, by its lease if it has one; or always a majority.
enum class Trust : uint8_t { kLeader, kQuorum };

// As Reservation::request(). `done` is called exactly once, perhaps at once.
struct ReserveCall {
  Nonce id;  // never used before in this process
  Duration run_time{};
  uint32_t conflicts = 0;
  Instant deadline;
  FenceDone done;
};

}  // namespace ram::node
