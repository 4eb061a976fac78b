// Options of a node and of single calls: plain structs, a unit and a default on each field.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ram/export.h"
#include "ram/severity.h"
#include "ram/status.h"
#include "ram/until.h"

namespace ram {

// How a read comes to be current. All but kStale see every write that was acknowledged, by
// whichever node, before the call.
enum class Reads : uint8_t {
  // From this node's memory while it holds a read lease, else as kLeader.
  kLocal,
  // The leader is asked for what must be visible here first.
  kLeader,
  // The same, and the leader asks a majority: no clock is trusted.
  kQuorum,
  // What this node has applied, at once, which may be old. Never an answer of default.
  kStale,
};
RAM_EXPORT std::string_view reads_name(Reads reads);  // "local" "leader" "quorum" "stale"

// What becomes of writes that need memory when the data takes all that it may.
enum class WhenFull : uint8_t {
  kRefuse,  // they answer kOutOfMemory
  // Keys that have an end go before it, nearest first, so that there is room; where none has one,
  // as kRefuse.
  kExpireFirst,
  // Evicts the least recently written keys, with or without a TTL, chosen by sampling. Reads do not
  // count, so this is not LRU. Keys that have an Owner are never evicted.
  kEvictOldest,
  // As in Redis: evict the least recently or least frequently used keys, among all keys or among
  // those with a TTL. Reads on every node count. Keys that have an Owner are never evicted.
  kAllKeysLru,
  kAllKeysLfu,
  kVolatileLru,
  kVolatileLfu,
};

// What the server around a node reports to the other members, for display (Member::server).
struct ServerStatus {
  std::string http;  // HOST:PORT of its web page, at most 261 printable bytes; empty: none
  uint64_t commands_per_second = 0;
  uint64_t clients = 0;
  uint64_t resident_bytes = 0;  // of its process; 0: not known
  uint64_t cpu_percent = 0;     // that its process used in the last second; 100 is one core
};

// Which of the options that are fixed at bootstrap the user has set. The others are neither adopted
// (NodeOptions::adopt_options) nor reported if the cluster has another value.
struct GivenOptions {
  bool failover_after = true;
  bool owner_timeout = true;
  bool voters_max = true;
  bool leases = true;
  bool clock_drift = true;
};

struct NodeOptions {
  // What people call the node; a restarted node with the same name takes the old one's place.
  // Empty: the advertised address. At most 255 bytes, no spaces.
  std::string name;

  // HOST:PORT where peers reach this node. Port 0 picks a free one (a cluster of one, tests).
  std::string cluster_listen = "127.0.0.1:7379";
  // HOST:PORT told to peers; empty: cluster_listen.
  std::string advertise;
  // HOST:PORT of this node's Redis front, told to others for display; empty: none.
  std::string advertise_client;

  // HOST:PORT of nodes to found or join a cluster with. With our own address in it: found, once,
  // with the others of the list; without: only join; empty: a cluster of one.
  // A host name may stand for several nodes, as that of a Kubernetes headless service does: a
  // cluster is joined through any of them, and founded only if `expect` is set.
  std::vector<std::string> join;
  // How many nodes found a cluster: as many have to be there, none of them in a cluster yet, at
  // what `join` stands for, this one among them. The same on all. 0: those that are listed in
  // `join`, each by the address that it advertises.
  size_t expect = 0;

  // Bounds every call that sets no timeout of its own; a failover is waited out, not reported.
  // At most 24 h.
  std::chrono::nanoseconds request_timeout = std::chrono::seconds(5);

  // Election timeout; heartbeats scale with it. A parameter of the cluster: fixed at its founding,
  // a node that joins takes the cluster's. 20 ms to 1 min.
  std::chrono::nanoseconds failover_after = std::chrono::milliseconds(500);

  // For how long a node that is silent keeps the keys that its owners have (owner.h). A parameter
  // of the cluster. Twice failover_after to 24 h; by default as much, if that is more than 5 s.
  std::chrono::nanoseconds owner_timeout = std::chrono::seconds(5);

  // Members beyond this many hold all data and have no vote. A parameter of the cluster.
  // 1 to 15.
  size_t voters_max = 5;

  // Of reads that do not ask for more; kStale is not allowed.
  Reads reads = Reads::kLocal;
  // Whether nodes read under leases, which trust that clocks run at nearly the same rate, and by
  // how much rates may differ: 0.2 is 20 %. Parameters of the cluster, like failover_after.
  bool leases = true;
  double clock_drift = 0.2;
  // How long stop() may take to leave the cluster cleanly; 0: not at all, the node stops at once
  // and the others notice by its silence. At most 10 min. The last voter waits up to 10 min longer
  // while a joiner copies its data.
  std::chrono::nanoseconds leave_timeout = std::chrono::seconds(5);
  // While this node leads: a member that is silent for so long is removed. It comes back by itself.
  // failover_after to 24 h.
  std::chrono::nanoseconds evict_after = std::chrono::minutes(5);

  // Keeps the cluster's format level at or below this number after an upgrade, so that you can
  // still downgrade. One node with it is enough. From 5 to 255. Without it, the level rises once
  // all members support a higher one.
  std::optional<unsigned> hold_level;

  // Entries, keys and values together. All members hold the same: the least that one of them allows
  // counts. Bytes; at least 1 MiB. SIZE_MAX: no limit but the machine's, which ends the process.
  size_t memory_bytes_max = size_t{4} << 30;
  // What is written through this node.
  WhenFull when_full = WhenFull::kRefuse;
  // What changed last is kept for those who watch (Node::watch), beside the data. Bytes; at least
  // 1 MiB. 0: nothing is, and nobody can watch at this node.
  size_t watch_history_bytes = size_t{64} << 20;

  // A file with a secret that all nodes of the cluster know, which proves to the others that this
  // one belongs to it; what they say to each other is encrypted then. It may have several, a line
  // each: the first is shown, all are taken. Read again when it changes. Empty: none.
  std::string cluster_secret_file;
  // While it is given to the nodes of a running cluster, one after the other: who has none yet is
  // taken, too.
  bool cluster_secret_optional = false;
  // Where there is no secret, or it is optional: PEM files of a certificate, its key, and who
  // issues those of all nodes, which prove the same. Read again when they change. Empty: none.
  std::string tls_cert;
  std::string tls_key;
  std::string tls_ca;
  // Peers that prove nothing are refused. If not, they are taken unless a secret is demanded.
  bool cluster_tls_required = false;

  // A listen address beyond loopback, where peers have to prove nothing, needs this said aloud.
  bool insecure = false;

  // Log lines below this are not written.
  Severity log_from = Severity::kInfo;
  // Where log lines go, called from the node's own thread; empty: standard error.
  std::function<void(Severity, std::string_view)> log;

  // For programs that discover their peers. While `join` is empty, the node waits for
  // Node::set_join() instead of bootstrapping a cluster of one.
  bool wait_for_join = false;
  // What a cluster_secret_file would contain, for programs that have the secret in memory. Set at
  // most one of the two.
  std::string cluster_secret;
  // A file whose first line is the password of an encrypted tls_key. Empty: none.
  std::string tls_key_password_file;

  // Called on the node's thread several times a second; must not block. Empty: the node reports no
  // server.
  std::function<ServerStatus()> server_status;

  // This node holds all the data, reads and writes, but never votes, leads or bootstraps a cluster.
  // So its crash cannot cost the cluster its quorum. It needs `join` or `wait_for_join`, and adopts
  // the cluster's memory limit unless it sets `memory_bytes_max`.
  bool non_voting = false;
  // `memory_bytes_max` counts as set if it differs from its default, or if this is true.
  bool memory_bytes_max_is_set = false;

  // A directory for this node's log and snapshots; it is created if it is missing. If a majority of
  // the voters has one, acknowledged writes survive a power loss of all nodes. An empty `name` then
  // means the stored one. Empty: the node is memory-only.
  std::string data_dir;
  // TTLs also count the time for which all nodes were down, by the wall clock, or suspended.
  bool count_downtime = false;
  // Called once, on the node's thread, if the node stops by itself; must not block. kUnavailable:
  // an I/O error in `data_dir`; kInvalid: its data or its cluster is of a newer version.
  std::function<void(const Status&)> on_failure;

  // With an empty `data_dir`, the node waits for a cluster and does not bootstrap one. Set it after
  // the first start, so that missing volumes do not become a new, empty cluster.
  bool no_bootstrap = false;
  // `data_dir` may belong to a node of another name. The node resumes, and then takes `name`.
  bool rename = false;
  // While this node leads a durable cluster, unreachable voters lose their votes only while more
  // than this many remain. 3 to voters_max.
  size_t keep_voters = 3;
  // If this node resumes as the only member of its cluster, the cluster takes this node's
  // failover_after, owner_timeout, voters_max, leases and clock_drift.
  bool adopt_options = false;
  GivenOptions given;

  // For a distant node (docs/operating/plan.md). As a follower it takes no read lease, so writes do
  // not wait for it. Its linearizable reads ask the leader, and it may lack the newest writes.
  bool no_read_lease = false;
  // This node votes, but leads only while no other voter can.
  bool avoid_leading = false;

  // With `data_dir`: after stop(), a voter keeps voting while the voters that are not stopping need
  // it for their quorum, up to leave_timeout. For nodes that a controller restarts.
  bool stay_while_needed = false;
  // When all nodes start or restart, revisions continue from the wall clock, with 14 digits. So
  // fencing tokens keep rising even if data was lost. false: a new cluster starts at 1.
  bool revisions_from_clock = true;
  // NAME:PORT, where the DNS name stands for all nodes, as that of a Kubernetes headless Service
  // does. While one of them is a member of a cluster, this node joins that cluster and does not
  // bootstrap another. Empty: only `join` is asked.
  std::string check_before_bootstrap = {};

  // A virtual machine's clock can miss a pause, so reads are local only if a device would show one
  // (docs/operating/virtual-machines.md). "auto" looks for such a device; without it, reads ask the
  // leader. "none" says that this machine is never paused. A path, such as /dev/ptp_kvm, names the
  // device, and the node does not start without it.
  std::string clock_device = "auto";
};

class Owner;

// `{30s}` sets the timeout. For a TTL, pass ram::Ttl(30s) in place of the options (ttl.h).
struct WriteOptions {
  // Empty: NodeOptions::request_timeout. Zero or less: at once.
  std::optional<std::chrono::nanoseconds> timeout = std::nullopt;
  // Only for Table::put, insert, compare_and_set, update and add: the key's TTL, rounded up to
  // milliseconds; more than zero. kForever, or empty: no TTL. But if this is empty, update() and
  // add() keep the TTL that the key has.
  std::optional<std::chrono::nanoseconds> time_to_live = std::nullopt;
  // Of the same alone: whose the key is, one of this node (owner.h). Null: nobody's.
  const Owner* owner = nullptr;
};

struct ReadOptions {
  // The stricter of this and NodeOptions::reads holds, but for kStale.
  Reads reads = Reads::kLocal;
  // Empty: NodeOptions::request_timeout. Zero or less: at once.
  std::optional<std::chrono::nanoseconds> timeout;
};

}  // namespace ram
