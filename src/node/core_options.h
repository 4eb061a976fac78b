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
#include "lease/kernel.h"
#include "lease/times.h"
#include "machine/parameters.h"
#include "node/membership/askers.h"
#include "owners/owners.h"
#include "ram/node_status.h"
#include "ram/options.h"
#include "ram/status.h"
#include "value/answer.h"

namespace ram::disk {
class Directory;
}

namespace ram::node {

// How much log a node keeps even if all members have it, in bytes of memory.
inline constexpr size_t kShortLogBytes = size_t{2} << 20U;

// Tests lower these bounds to reach edge cases early.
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
  // While the backpressure window is closed, only writes and records up to this size pass
  // (backpressure.h).
  size_t trickle_bytes = SIZE_MAX;
  // A follower is idle after this long without clients (reads/client_use.h). 0: it never is.
  Duration idle_after = {};
};

// A cluster that this node has belonged to, and its members' addresses. Empty: there is none.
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
  std::set<std::string> names;                     // the entries of `join` that are DNS names
  size_t expect = 0;                               // initial members (founding.h); 0: all of `join`
  Former former;                                   // the cluster that this process was removed from
  machine::Parameters parameters;                  // for a bootstrap; a joiner takes the cluster's
  Duration evict_after = std::chrono::minutes(5);  // applies while this node leads
  // The level that this node announces. One below kLevelOfThis holds back the cluster level.
  Level level = kLevelOfThis;
  size_t memory_bytes_max = size_t{4} << 30;
  WhenFull when_full = WhenFull::kRefuse;  // for this node's own writes
  bool non_voting = false;
  lease::Kernel kernel = {};  // on which `id` was drawn
  bool clock_trusted = true;  // false: an earlier incarnation saw the clock misbehave
  uint64_t seed = 1;          // seeds every random choice of the core
  // The hash seed of the empty store, and thus of a cluster that this node bootstraps. It is drawn
  // separately from `seed`, because clients can observe values that derive from that.
  uint64_t hash_seed = 1;
  std::shared_ptr<owners::Owners> owners;       // of this node's ephemeral keys; null: none
  std::function<ServerStatus()> server_status;  // as in NodeOptions
  std::function<Duration()> cpu_time;           // of the core's thread; null: passes take none
  CoreLimits limits;
  // For tests: lease times that no cluster parameter can produce. All nodes need the same.
  std::optional<lease::Times> lease_times;
  // The hash of the token of this process's watchdog; empty: it has none.
  std::string token_hash = {};
  // Computes such hashes. Null: crash notices are ignored.
  std::string (*hash_token)(std::string_view token) = nullptr;
  // Null: memory-only. It outlives the core, and a turn() follows each of its finished jobs.
  disk::Directory* disk = nullptr;
  bool count_downtime = false;  // cluster time includes suspends, and downtime by the wall clock
  std::string shard = {};
  // Peer addresses of the shard that this node copies. Its DNS names are in `names`, too.
  std::vector<std::string> split_from = {};
  // As in NodeOptions.
  bool no_bootstrap = false;
  bool rename = false;
  size_t keep_voters = 3;
  bool adopt_options = false;
  bool no_read_lease = false;
  bool wants_local_reads = true;  // by its default read mode
  bool avoid_leading = false;
  bool revisions_from_clock = false;
  std::string check_before_bootstrap = {};
  GivenOptions given = {};
  Duration stay_max = {};  // --leave-timeout with --stay-while-needed, and otherwise zero
  // Called with the parameters that this node runs with, whenever it enters a cluster. May be null.
  std::function<void(const machine::Parameters&)> on_enter = nullptr;
  // Divides this node's own memory limit into shares, which lower `limits`. Null: no shares.
  std::function<MemoryShares(size_t limit)> share_memory = nullptr;
  size_t fitting_bytes = SIZE_MAX;  // the most data that this process has room for
  Askers askers = {};               // with the end of this process's listening time
};

// The sender of a frame, as authenticated by the link that the frame came on.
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

// Completes a write. With OK, the reply is valid during the callback. With an error, it is null.
using WriteDone = std::function<void(const Status&, const value::Reply*)>;
using FenceDone = std::function<void(const Status&)>;
// Whether this node has synced, and how many others have.
using SyncsDone = std::function<void(bool local, size_t others)>;

// How a read barrier is confirmed. kLeader accepts the leader's lease, if it has one. kQuorum
// always asks a majority.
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
