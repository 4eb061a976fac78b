// A node without sockets, threads or a clock: what production and the simulator both run.
//
// Inputs are method calls, each with the time at which it happens; outputs go to the Network, to
// the callbacks of the calls, and to the Store that readers look into. A pass is: any number of
// inputs, then turn(), which does once what is worth doing for all of them together: pack what
// waits into one record, let what was appended count, make visible what is stable, answer, send.
//
// The path of a write and of a read is in docs/internals/architecture.md; the pipeline is received,
// committed, stable, applied (docs/internals/read-leases.md section 2: last, c, sigma, a).
//
// One thread. Callbacks run inside the core's methods; they may call submit(), fence(),
// wait_applied(), reserve() and release(), nothing else.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/clock_reading.h"
#include "base/headroom_buffer.h"
#include "base/ids.h"
#include "base/level.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/shard_admin.h"
#include "changes/watches.h"
#include "channels/subscriptions.h"
#include "consensus/replica.h"
#include "lease/faults.h"
#include "lease/times.h"
#include "machine/attempt.h"
#include "machine/machine.h"
#include "node/memory/memory_faults.h"
#include "node/network.h"
#include "node/persistence/disk_status.h"
#include "node/persistence/persistence_faults.h"
#include "node/reads/read_gate.h"
#include "node/shards/split_faults.h"
#include "node/snapshots/remains.h"
#include "node/writes/queueing.h"
#include "owners/owners.h"
#include "ram/node.h"
#include "ram/options.h"
#include "ram/status.h"
#include "store/store_slot.h"

namespace ram::disk {
class Directory;
}

namespace ram::node {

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
  int timeouts_before_demotion = 6;   // election timeouts for which a voter may be unreachable
  int stable_delay_scale = 1;         // of the durations in outbox.h, for slow simulated networks
  size_t snapshot_log_bytes = size_t{64} << 20U;  // the least log on disk between two snapshots
};

// Mistakes that tests make on purpose, to see that they are caught.
struct Mistakes {
  bool reads_skip_the_wait = false;  // answer a fence before its index is applied
  bool forgets_transfers = false;    // compact the log whoever will need it
  // Of keys that end:
  bool applies_by_clock = false;    // a removal is judged by the time at each node
  bool reads_ask_the_time = false;  // who reads takes what is due for gone
  bool counts_from_uptime = false;  // a leader counts as its machine does
  bool writes_see_overdue = false;  // a write does not have its overdue keys removed first
  // Of hash fields:
  bool deletes_overdue_fields = false;  // even if they were written again
  // Of messages:
  bool tells_early = false;        // before what was written with them is visible
  bool tells_no_gaps = false;      // a state takes the place of entries, and subscribers never know
  bool changes_early = false;      // the same, of changes and of those who watch
  bool forgets_old_bytes = false;  // a watch gets a later version of a paged string
  bool changes_no_gaps = false;
  // Of keys that have owners:
  bool owners_never_know = false;     // that others may have their keys
  bool ends_owners_early = false;     // a silent node's, after an election timeout
  bool ignores_silence_mark = false;  // a node that the log marks as silent goes on as before
  bool ignores_lost_keys = false;     // an owner is not told when somebody else deletes its key
  // Of a recovery:
  bool recovers_worse = false;         // goes on although another survivor has more
  bool recovers_less = false;          // and with what is visible alone, not with the whole log
  bool recovers_twice = false;         // and although another has, or is about to
  bool recovers_members_only = false;  // the best survivor refuses unless it is a member
  bool heeds_heirs = false;  // with a quorum, too, a word that others went on moves a node
  // Of votes:
  bool promotes_non_voting = false;
  bool keeps_dead_voters = false;     // no standby takes over the vote of an unreachable voter
  bool retries_skip_barrier = false;  // RetryPolicy trusts any snapshot of a read-only attempt
  // Of progress and delay:
  bool stuck_leader_steps_down = false;
  bool stall_ends_owners = false;      // the owner timeout counts from the last progress
  bool pause_counts_as_delay = false;  // the leader blames the members for its own pause
  // Of reservations:
  bool leader_ignores_reservation = false;  // it submits its own writes meanwhile
  bool holder_ignores_reservation = false;  // the holder's node sends its other writes meanwhile
  bool skips_renewals = false;              // of a long reservation
  bool held_writes_time_out = false;        // while they wait for one
  bool reservations_last = false;           // until they are released, however long that takes
  bool reorders_held_records = false;
  // Of groups of writes:
  bool withdraws_whole_groups = false;  // at the deadline, the part that was sent, too
  bool swaps_group_replies = false;     // of the writes after its first
  bool ignores_progress = false;        // their timeouts never restart
  // Of blocking calls:
  bool overtakes_waiters = false;       // no write waits for their pops
  bool speculates_out_of_turn = false;  // a pop behind a push ignores earlier waiters
  MemoryFaults memory;
  machine::Faults machine;
  machine::AttemptFaults attempt;
  consensus::SafeguardSet safeguards;
  lease::Faults lease;
  PersistenceFaults persistence;
  SplitFaults split;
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
  Mistakes mistakes;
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

class Waiters;
class WriteGroup;

class NodeCore {
 public:
  // Ends a write: OK with its reply, which lives as long as the call, or why not with null.
  using WriteDone = std::function<void(const Status&, const value::Reply*)>;
  using FenceDone = std::function<void(const Status&)>;

  // `slot` is where readers of this process look, and `gate` says whether they may (read_path.h);
  // their content is replaced. `audience` hears what is published, `watches` what changes. All
  // outlive the core.
  // `clock` is asked for the wall-clock time alone.
  NodeCore(CoreOptions options, store::StoreSlot& slot, ReadGate& gate,
           channels::Subscriptions& audience, changes::Watches& watches, const Clock& clock,
           Network& network, Log& log);
  ~NodeCore();

  void start(Instant now);

  // Who keeps no other copy of `frame` spares the leader one.
  void receive(Instant now, const Peer& from, SharedBytes frame);
  // The stream to `address` was made anew: what was sent before may be lost.
  void link_up(Instant now, const std::string& address);
  // A crash notice has arrived, from anybody (membership/crash_notices.h).
  void on_crash_notice(Instant now, std::string_view token);

  // `name`, one of CoreOptions::names, stands for these addresses; to be said again while this node
  // is no member (Founding::on_resolved).
  void resolved(Instant now, const std::string& name, std::vector<std::string> addresses);
  // A later join list. A node that restarts from its disk looks for its cluster there, too.
  void suggest_addresses(const std::vector<std::string>& addresses);

  // One transaction, as ram::Batch encodes it. `done` is called exactly once, perhaps at once.
  // `allow_oom`: see Batch::allow_oom().
  void submit(Instant now, HeadroomBuffer transaction, Instant deadline, WriteDone done,
              bool allow_oom = false, owners::Writers writers = {}, InReservation in = {},
              Queueing queueing = {});
  // Several transactions, each as by the function above (writes/write_group.h).
  void submit(Instant now, const std::shared_ptr<WriteGroup>& group);
  // As Reservation::request(). `done` is called exactly once, perhaps at once.
  struct Reserve {
    Nonce id;  // never used before in this process
    Duration run_time{};
    uint32_t conflicts = 0;
    Instant deadline;
    FenceDone done;
  };
  void reserve(Instant now, Reserve call);
  // Harmless if the reservation has ended already.
  void release(Nonce reservation);
  // When it is OK, the store holds every write acknowledged anywhere before this call. The leader
  // is asked; kQuorum: and asks a majority, whatever its lease.
  enum class Trust : uint8_t { kLeader, kQuorum };
  void fence(Instant now, Instant deadline, Trust trust, FenceDone done);
  // When it is OK, the entry at `index` is visible, or is in the log no more: for a LocalRead.
  void wait_applied(Instant now, LogIndex index, Instant deadline, FenceDone done);
  // Once a heartbeat, now. If our clock was seen to misbehave, this node gives up its lease, and
  // hands over leadership, for good.
  void look_at_clocks(const ClockReading& reading);
  bool clock_trusted() const;
  Duration heartbeat() const;
  // Calls `done` with how many other members hold what is applied here now: at `wanted`, or at the
  // deadline.
  void wait_for_copies(Instant now, size_t wanted, Instant deadline,
                       std::function<void(size_t)> done);

  // Calls `done` with whether this node, and how many others, have synced what is applied here now:
  // when the wanted ones have, or at the deadline.
  using SyncsDone = std::function<void(bool local, size_t others)>;
  void wait_for_syncs(Instant now, bool local, size_t others, Instant deadline, SyncsDone done);
  // Saves a snapshot that has everything applied so far. `done` is called once, perhaps at once.
  void save(FenceDone done);
  DiskStatus disk_status(Instant now) const;
  // Not OK: the core has stopped for good. kUnavailable: an I/O error; kInvalid: the data directory
  // or the cluster is of a newer version.
  Status failure() const;

  // The blocking calls of this node (blocking/waiters.h). A turn() must follow each use.
  Waiters& waiters();

  // Some have gone (Owners::take_ended()), and all that they wrote was handed in: what they have
  // goes, too.
  void end_owners();

  // Goes, as clean as can be: hands leadership over, ends the writes under way, takes no more, and
  // is removed; then left() is true, and the core of no more use. Who is in no hurry bounds it in
  // time.
  void leave();
  // The same, but a node that can resume from its disk stays a member, and needs no quorum. Only
  // leave() deletes files.
  void stop();
  bool stays_member() const;
  bool left() const;
  // `done` is called once: OK, the member called `name` is one no more. Who is alive is not
  // evicted.
  void evict(Instant now, const std::string& name, Instant deadline, FenceDone done);
  // OK: the member called `name` leads; none: another than before does.
  void transfer(Instant now, const std::string& name, Instant deadline, FenceDone done);

  // OK: the cluster uses what all its members understand.
  void raise(Instant now, Instant deadline, FenceDone done);

  // After a permanent loss of quorum, has the survivor with the best log continue as a cluster of
  // one. `others_are_dead`: the operator confirms it. `done` receives a report or the refusal.
  void recover(Instant now, bool others_are_dead, std::function<void(Result<std::string>)> done);

  // Only the leader knows the callers and the copies.
  ShardReport shard_report(Instant now) const;
  // At the leader. OK: it has taken effect. kInvalid: it never will. After any other error, read
  // the report again and retry.
  void shard_admin(Instant now, ShardRequest request, Instant deadline, FenceDone done);

  // Time passed. Call when next_deadline() is reached; harmless when early. `now` may be what had
  // been received by then, so that a long pass is no silence of others; all other times are to be
  // read from the clock, after what is handed in arrived. A turn follows.
  void on_time(Instant now);
  Instant next_deadline() const;
  // Ends a pass.
  void turn(Instant now);

  // True: this incarnation is of no more use (a founding was abandoned); destroy it and start
  // another with a new id. Its calls have ended.
  bool spent() const;
  // True: it has accepted no bootstrap proposal and is receiving no snapshot, so no other node
  // depends on this incarnation.
  bool uncommitted() const;
  // CoreOptions::former of the incarnation after this one.
  Former former() const;
  // And its CoreOptions::memory_bytes_max: this node's limit, as last set.
  size_t own_memory_limit() const;
  // What this one leaves to the one after it, which frees it in small pieces; here it would be
  // freed at once. Afterwards this is only to be destroyed.
  Remains take_remains();
  void take_over(Remains remains);

  NodeId incarnation() const;
  // False while a node that has resumed from its disk waits for its new member description.
  bool is_described() const;
  NodeStatus status(Instant now) const;
  std::vector<Member> members(Instant now) const;
  Digest digest() const;
  std::vector<TableInfo> tables() const;
  uint64_t table_size(std::string_view table) const;

  // For the simulator's checkers.
  const consensus::Replica* replica() const;  // null: no member yet
  ClusterId cluster() const;                  // none: no member yet
  const ShardTable* shards() const;           // null: no state yet
  LogIndex applied() const;
  Level level() const;  // of the cluster; 0: no member yet
  // Whom this node, which leads, is about to take out; none: nobody.
  NodeId removing() const;
  // Of the cluster that this node went on from alone, the last revision that names the same write
  // as it did there.
  Revision inherited() const;
  // Until when this node has every acknowledged write in memory; lease::kNoLease: not known.
  Instant complete_until(Instant now) const;
  // What this node holds back as the leader, for a reservation.
  struct HeldRecords {
    Instant since = kNever;    // the reservation's start; kNever: there is none
    Instant renewed = kNever;  // kNever: not at all
    bool is_handing_over = false;
    std::vector<std::pair<NodeId, Sequence>> records = {};  // origin and first number
  };
  HeldRecords held_records() const;
  // Before then no write times out, because a long reservation may have delayed it.
  Instant writes_wait_until() const;
  void check_invariants() const;

 private:
  class Inside;
  std::unique_ptr<Inside> inside_;
};

}  // namespace ram::node
