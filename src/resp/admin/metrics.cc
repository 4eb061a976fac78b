#include "resp/admin/metrics.h"

#include <algorithm>
#include <chrono>
#include <cstdio>

#include "api/server_port.h"
#include "base/preview.h"
#include "ram/attempt.h"
#include "resp/admin/health.h"
#include "resp/admin/server_info.h"
#include "resp/protocol/words.h"
#include "resp/session/front.h"
#include "resp/stats/import_status.h"
#include "resp/stats/process_memory.h"
#include "value/tables/function_tables.h"

namespace ram::resp {
namespace {

// ---- values from the node's status ----

Value value_of(std::string_view text) {
  return std::string(text);
}
Value value_of(uint64_t number) {
  return number;
}
Value value_of(int64_t number) {
  return number;
}
Value value_of(bool holds) {
  return uint64_t{holds};
}
Value value_of(Health health) {
  return std::string(health_name(health));
}
Value value_of(NodeRole role) {
  return std::string(role_name(role));
}
Value value_of(NodeState state) {
  return std::string(state_name(state));
}
Value value_of(NoLease why) {
  return std::string(no_lease_name(why));
}
Value value_of(Reads reads) {
  return std::string(reads_name(reads));
}

Value value_of(DiskState state) {
  return std::string(disk_state_name(state));
}
Value value_of(DiskStart start) {
  return std::string(disk_start_name(start));
}

template <auto kField>
Value disk_field(const NodeStatus& node) {
  return value_of(node.disk.*kField);
}

template <auto kField>
Value field(const NodeStatus& node) {
  return value_of(node.*kField);
}

// ---- values from the server ----

template <auto kField>
Value counted(const MetricSource& source) {
  return source.clients.stats.*kField;
}

template <auto kField>
Value reported(const MetricSource& source) {
  return source.clients.*kField;
}

template <ChannelKind kind>
Value topics(const MetricSource& source) {
  return uint64_t{source.front.server().topic_counts().count(kind)};
}

std::string with_two_decimals(double number) {
  char text[32];
  std::snprintf(text, sizeof text, "%.2f", number);
  return text;
}

template <auto kField>
Value in_kibibytes(const MetricSource& source) {
  return with_two_decimals(static_cast<double>(source.clients.stats.*kField) / 1024);
}

template <const std::string_view& kTable>
Value table_size(const MetricSource& source) {
  return source.front.node().attempt().size(kTable);
}

Value leave_timeout(const MetricSource& source) {
  const auto timeout =
      std::chrono::ceil<std::chrono::milliseconds>(source.front.options().leave_timeout);
  return static_cast<uint64_t>(timeout.count());
}

Value memory_peak(const MetricSource& source) {
  MemoryFigures& memory = *source.front.server().memory();
  // A new peak may be over before the next periodic sample.
  if (source.node.memory_bytes > memory.peak()) memory.refresh(source.front.node());
  return std::max(memory.peak(), source.node.memory_bytes);
}

// Resident memory that no figure explains is fragmentation. The program's own memory counts as
// explained, or an empty node would look extremely fragmented.
uint64_t explained_bytes(const MetricSource& source) {
  return source.node.memory_bytes + source.node.memory_log_bytes +
         source.node.memory_history_bytes + source.clients.unread_bytes +
         source.front.server().resident_at_start();
}

// The format is that of Redis.
Value fragmentation(const MetricSource& source) {
  const uint64_t used = explained_bytes(source);
  const double ratio =
      used == 0 ? 0 : static_cast<double>(resident_bytes()) / static_cast<double>(used);
  return with_two_decimals(ratio);
}

Value fragmentation_bytes(const MetricSource& source) {
  const uint64_t used = explained_bytes(source);
  return std::max(resident_bytes(), used) - used;
}

// An embedded server shares the available memory with its host program.
Value room_bytes(const MetricSource& source) {
  const uint64_t own = source.front.options().memory_room;
  return own != 0 ? own : memory_room().bytes;
}

template <auto kField>
Value compaction(const MetricSource& source) {
  return uint64_t{compaction_figures(source.front.node()).*kField};
}

Value slab_fragmentation(const MetricSource& source) {
  const auto spare = static_cast<double>(compaction_figures(source.front.node()).spare_bytes);
  const auto used = static_cast<double>(source.node.memory_bytes);
  return with_two_decimals(used == 0 ? 1 : 1 + spare / used);
}

Value shard_name(const MetricSource& source) {
  return source.front.server().shard_view().name();
}

Value shard_state(const MetricSource& source) {
  return std::string(source.front.server().shard_view().state_name(source.node));
}

Value shard_slots(const MetricSource& source) {
  const ShardView view = source.front.server().shard_view();
  return view.why_unserved().ok() ? uint64_t{view.served().range.size()} : 0;
}

template <auto kField>
Value import_field(const MetricSource& source) {
  return value_of(ImportStatus::of(source.front.node()).*kField);
}

// -1: the member reports no server.
template <auto kField>
Value server_figure(const Member& member) {
  return member.server ? Value((*member.server).*kField) : Value(int64_t{-1});
}

// -1: the member has not reported it.
template <auto kField>
Value resource(const Member& member) {
  const bool is_known = member.server && member.server->resident_bytes > 0;
  return is_known ? server_figure<kField>(member) : Value(int64_t{-1});
}

Value role_of(const Member& member) {
  if (member.state == MemberState::kJoining) return "joining";
  return member.voter ? "voter" : "standby";
}

// clang-format off
constexpr Metric kMetrics[] = {
    // ---- the node and its cluster ----
    {.name = "name", .measure = Measure::kText, .help = "The node's name.",
     .of_node = field<&NodeStatus::name>},
    {.name = "id", .measure = Measure::kText,
     .help = "The member's id. It changes with each start, unless the node resumes from its disk.",
     .of_node = [](const NodeStatus& node) -> Value { return hex_of(node.id); }},
    {.name = "cluster",
     .measure = Measure::kText, .help = "The cluster's id; empty: none yet.",
     .of_node = field<&NodeStatus::cluster>},
    {.name = "role", .measure = Measure::kText, .help = "leader, follower, standby, joining.",
     .of_node = field<&NodeStatus::role>},
    {.name = "state", .measure = Measure::kText, .help = "ok, no-quorum, joining, leaving.",
     .of_node = field<&NodeStatus::state>},
    {.name = "leader", .measure = Measure::kText,
     .help = "The leader's name; empty: none is known.",
     .of_node = field<&NodeStatus::leader>},
    {.name = "term", .help = "The Raft term; it grows with each election.",
     .of_node = field<&NodeStatus::term>},
    {.name = "commit", .help = "The last log entry that a quorum has.",
     .of_node = field<&NodeStatus::commit>},
    {.name = "stable", .help = "The last log entry that may be made visible.",
     .of_node = field<&NodeStatus::stable>},
    {.name = "applied", .help = "The last log entry that is visible on this node.",
     .of_node = field<&NodeStatus::applied>},
    {.name = "revision",
     .help = "The revision of the data. Each transaction that changes data adds one, and a "
             "restart of all nodes makes it jump.",
     .of_node = field<&NodeStatus::revision>},
    {.name = "members", .help = "Members of the cluster.",
     .of_node = field<&NodeStatus::members>},
    {.name = "voters", .help = "Members that count towards the quorum.",
     .of_node = field<&NodeStatus::voters>},
    {.name = "shard", .measure = Measure::kText,
     .help = "The name of this node's shard; empty: the cluster is not sharded.",
     .of_server = shard_name},
    {.name = "shard_state", .measure = Measure::kText,
     .help = "serving, stopped, granted, waiting, doubt, copy, joining; empty: not sharded.",
     .of_server = shard_state},
    {.name = "shard_slots", .help = "Hash slots that this node serves.", .of_server = shard_slots},
    {.name = "other_shards", .help = "Other shards of the deployment that this node knows.",
     .of_node = [](const NodeStatus& node) -> Value { return uint64_t{node.other_shards.size()}; }},

    // ---- reads and writes ----
    {.name = "lease",
     .help = "1: this node holds a read lease, and answers reads from its own memory.",
     .of_node = field<&NodeStatus::lease>},
    {.name = "lease_ms", .help = "How long the read lease lasts unless it is renewed.",
     .of_node = field<&NodeStatus::lease_ms>},
    {.name = "reads", .measure = Measure::kText,
     .help = "The default read mode of connections (RAM.READS).",
     .of_node = field<&NodeStatus::reads>},
    {.name = "complete_until", .prometheus = "complete_until_timestamp_seconds",
     .help = "The time up to which this node has every acknowledged write, in Unix milliseconds "
             "(seconds in /metrics). 0: unknown.",
     .of_node = [](const NodeStatus& node) -> Value { return node.complete_until_ms; }},
    {.name = "reads_local", .measure = Measure::kCount,
     .help = "Reads answered from memory.",
     .line = "reads", .words = "from memory",
     .of_node = field<&NodeStatus::reads_local>},
    {.name = "reads_waited", .measure = Measure::kCount,
     .help = "Reads that waited for a write of their key.",
     .line = "reads", .words = "waited for a write", .of_node = field<&NodeStatus::reads_waited>},
    {.name = "reads_asked", .measure = Measure::kCount,
     .help = "Read barriers requested from the leader; waiting reads share one.",
     .line = "reads", .words = "asked", .of_node = field<&NodeStatus::reads_asked>},
    {.name = "reads_refused", .measure = Measure::kCount, .help = "Reads that failed.",
     .line = "reads", .words = "refused", .of_node = field<&NodeStatus::reads_refused>},
    {.name = "writes", .measure = Measure::kCount, .help = "Writes acknowledged by this node.",
     .of_node = field<&NodeStatus::writes>},
    {.name = "writes_refused", .measure = Measure::kCount,
     .help = "Client writes refused for lack of memory (OOM).",
     .of_server =
         [](const MetricSource& source) -> Value { return source.clients.stats.refused_writes(); }},

    // ---- the process ----
    {.section = Section::kServer, .redis = "redis_version",
     .measure = Measure::kText,
     .help = "The version of Redis whose commands and replies ram follows.",
     .of_server =
         [](const MetricSource& source) -> Value { return source.front.options().redis_version; }},
    {.name = "version", .section = Section::kServer, .redis = "ram_version",
     .measure = Measure::kText, .help = "The version of ram.",
     .of_node = field<&NodeStatus::version>},
#ifdef RAM_PREVIEW
    {.name = "build", .section = Section::kServer, .redis = "ram_build",
     .measure = Measure::kText, .help = "Only a preview has this field.",
     .of_node = [](const NodeStatus&) { return value_of(kPreviewLabel); }},
#endif
    {.name = "io_threads", .section = Section::kServer, .redis = "io_threads",
     .help = "Threads that serve Redis clients (`--io-threads`).",
     .of_server =
         [](const MetricSource& source) -> Value {
           return uint64_t{source.front.server().front_count()};
         }},
    {.name = "uptime_ms", .help = "How long this node has run.",
     .of_node = field<&NodeStatus::uptime_ms>},
    {.name = "leave_timeout_ms", .help = "How long this node may take to leave its cluster.",
     .of_server = leave_timeout},

    // ---- memory ----
    {.name = "memory_bytes", .section = Section::kMemory, .redis = "used_memory",
     .measure = Measure::kBytes, .help = "Memory used by the data and its index.",
     .of_node = field<&NodeStatus::memory_bytes>},
    {.section = Section::kMemory, .redis = "used_memory_rss",
     .prometheus = "resident_memory_bytes", .measure = Measure::kBytes,
     .help = "Resident memory of the process.",
     .of_server = [](const MetricSource&) -> Value { return resident_bytes(); }},
    {.section = Section::kMemory, .redis = "used_memory_peak",
     .prometheus = "memory_peak_bytes", .measure = Measure::kBytes,
     .help = "The peak of used_memory.",
     .of_server = memory_peak},
    {.section = Section::kMemory, .redis = "used_memory_dataset",
     .help = "The same as used_memory.",
     .of_node = field<&NodeStatus::memory_bytes>},
    {.section = Section::kMemory, .redis = "total_system_memory",
     .prometheus = "system_memory_bytes", .measure = Measure::kBytes,
     .help = "Memory of the machine.",
     .of_server = [](const MetricSource&) -> Value { return system_memory_bytes(); }},
    {.name = "memory_room_bytes", .section = Section::kMemory, .redis = "memory_room",
     .measure = Measure::kBytes,
     .help = "The memory that the process may use: that of its machine, cgroup or ulimit.",
     .of_server = room_bytes},
    {.name = "memory_data_bytes", .section = Section::kMemory, .redis = "mem_data",
     .help = "The memory that the data takes, including gaps between values and a snapshot that "
             "is being received.",
     .of_node = field<&NodeStatus::memory_data_bytes>},
    {.name = "memory_log_bytes", .section = Section::kMemory, .redis = "mem_replication_backlog",
     .help = "The Raft log in memory. It grows while a member lags.",
     .of_node = field<&NodeStatus::memory_log_bytes>},
    {.name = "memory_history_bytes", .section = Section::kMemory, .redis = "mem_watch_history",
     .help = "The recent changes that are kept for watches.",
     .of_node = field<&NodeStatus::memory_history_bytes>},
    {.section = Section::kMemory, .redis = "mem_unread_replies",
     .help = "Bytes of replies that clients have not read.",
     .of_server = reported<&FrontReport::unread_bytes>},
    {.name = "memory_bytes_max", .section = Section::kMemory,
     .prometheus = "memory_max_bytes", .measure = Measure::kBytes,
     .help = "The memory limit: the lowest `--max-memory` of all members.",
     .of_node = field<&NodeStatus::memory_bytes_max>},
    {.section = Section::kMemory, .redis = "maxmemory", .measure = Measure::kBytes,
     .help = "The same, but 0 if there is no limit.",
     .of_node = [](const NodeStatus& node) -> Value {
       return node.memory_bytes_max == SIZE_MAX ? uint64_t{0} : node.memory_bytes_max;
     }},
    {.name = "once_bytes", .section = Section::kMemory, .prometheus = "once_bytes",
     .measure = Measure::kBytes, .help = "The part of the data that is replies of `RAM.ONCE`.",
     .of_node = field<&NodeStatus::once_bytes>},
    {.name = "once_bytes_max", .section = Section::kMemory, .prometheus = "once_max_bytes",
     .measure = Measure::kBytes, .help = "What those replies may take: a quarter of the limit.",
     .of_node = field<&NodeStatus::once_bytes_max>},
    {.name = "script_bytes", .section = Section::kMemory, .redis = "used_memory_scripts",
     .prometheus = "script_bytes", .measure = Measure::kBytes,
     .help = "The part of the data that is scripts.", .of_node = field<&NodeStatus::script_bytes>},
    // Programs such as SpamAssassin take this field as the sign that the server runs Lua.
    {.section = Section::kMemory, .redis = "used_memory_lua", .measure = Measure::kBytes,
     .help = "The same as `used_memory_scripts`; the interpreters are not measured.",
     .of_node = field<&NodeStatus::script_bytes>},
    {.name = "scripts", .section = Section::kMemory, .redis = "number_of_cached_scripts",
     .prometheus = "scripts", .help = "Scripts that all nodes know, loaded or cached.",
     .of_node = field<&NodeStatus::scripts>},
    {.name = "scripts_loaded", .section = Section::kMemory, .prometheus = "scripts_loaded",
     .help = "Those from `SCRIPT LOAD`, which are never evicted.",
     .of_node = field<&NodeStatus::scripts_loaded>},
    {.section = Section::kMemory, .redis = "number_of_functions",
     .help = "Functions from `FUNCTION LOAD`.", .of_server = table_size<value::kFunctionsTable>},
    {.section = Section::kMemory, .redis = "number_of_libraries",
     .help = "The libraries of those functions.", .of_server = table_size<value::kLibrariesTable>},
    {.section = Section::kMemory, .redis = "maxmemory_policy",
     .measure = Measure::kText, .help = "The eviction policy (`--when-full`).",
     .of_server =
         [](const MetricSource& source) -> Value {
           return std::string(policy_of(source.front));
         }},
    {.section = Section::kMemory, .redis = "mem_fragmentation_ratio",
     .measure = Measure::kText,
     .help = "Resident memory, divided by the sum of used memory, log, history, replies and "
             "the program.",
     .of_server = fragmentation},
    {.section = Section::kMemory, .redis = "mem_fragmentation_bytes",
     .help = "Resident memory beyond that sum.",
     .of_server = fragmentation_bytes},
    {.section = Section::kMemory, .redis = "allocator_frag_ratio", .measure = Measure::kText,
     .help = "Used memory plus allocator_frag_bytes, divided by used memory.",
     .of_server = slab_fragmentation},
    {.section = Section::kMemory, .redis = "allocator_frag_bytes",
     .prometheus = "memory_fragmented_bytes",
     .help = "Memory between the data that compaction can return to the system.",
     .of_server = compaction<&CompactionFigures::spare_bytes>},
    {.section = Section::kMemory, .redis = "active_defrag_running",
     .prometheus = "compaction_running", .help = "1 while this node compacts its memory.",
     .of_server = compaction<&CompactionFigures::is_running>},
    {.section = Section::kStats, .redis = "active_defrag_hits",
     .prometheus = "compaction_moved_blocks", .measure = Measure::kCount,
     .help = "Blocks of memory that compaction has moved.",
     .of_server = compaction<&CompactionFigures::moved_blocks>},
    {.section = Section::kStats, .redis = "active_defrag_longest_step_usec",
     .help = "The CPU time of the longest step of compaction, during which writes wait.",
     .of_server = compaction<&CompactionFigures::longest_step_us>},
    {.section = Section::kMemory, .redis = "mem_clients_normal",
     .help = "Bytes in the input and output buffers of clients. Measured once a second.",
     .of_server = reported<&FrontReport::buffered_bytes>},
    {.section = Section::kMemory, .redis = "mem_allocator",
     .measure = Measure::kText, .help = "The allocator's name and version.",
     .of_server =
         [](const MetricSource& source) -> Value { return source.front.options().allocator; }},

    // ---- what the node waits for ----
    {.name = "waiting_for", .measure = Measure::kText,
     .help = "What this node is waiting for, as one line; empty: nothing.",
     .of_node = field<&NodeStatus::waiting_for>},
    {.name = "ancestor", .measure = Measure::kText,
     .help = "The cluster that this one was recovered from; empty: none.",
     .of_node = field<&NodeStatus::ancestor>},
    {.name = "age_ms", .help = "How old a stale read on this node may be; -1: unknown.",
     .of_node = field<&NodeStatus::age_ms>},
    {.name = "lease_reason", .measure = Measure::kText,
     .help = "Why this node holds no lease: off, clock, joining, installing, no-leader, not-ready, "
             "no-majority, not-granted, not-asked (--no-read-lease), leader-has-none.",
     .of_node = field<&NodeStatus::lease_reason>},
    {.name = "impairments",
     .help = "Problems of members, links or disks. The health reasons name them.",
     .of_node = [](const NodeStatus& node) -> Value { return uint64_t{node.impairments.size()}; }},
    {.name = "delayed_by", .measure = Measure::kText,
     .help = "On the leader: the member whose read lease delays writes now, or the address of a "
             "node whose snapshot transfer causes backpressure.",
     .of_node = field<&NodeStatus::delayed_by>},
    {.name = "delayed_ms", .measure = Measure::kCount,
     .help = "On the leader: how long writes have waited for the read leases of all members.",
     .of_node = field<&NodeStatus::delayed_ms>},
    {.name = "reservations", .measure = Measure::kCount,
     .help = "Reservations that this node has granted as the leader, to transactions that kept "
             "conflicting.",
     .of_node = field<&NodeStatus::reservations>},
    {.name = "reservations_expired", .measure = Measure::kCount,
     .help = "Reservations that ran out of time, because their holder was slow or unreachable.",
     .of_node = field<&NodeStatus::reservations_expired>},
    {.name = "reserved_ms", .measure = Measure::kCount,
     .help = "How long the reservations that this node has granted have held back other writes.",
     .of_node = field<&NodeStatus::reserved_ms>},
    {.name = "recently_reserved_ms",
     .help = "On the leader: how long reservations have held back writes in the last minute.",
     .of_node = field<&NodeStatus::recently_reserved_ms>},
    {.name = "reserved_by", .measure = Measure::kText,
     .help = "On the leader: the member that held reservations longest in the last minute.",
     .of_node = field<&NodeStatus::reserved_by>},
    {.name = "clock_distrusted",
     .help = "1: this node's clock has misbehaved, so it has no read lease and refuses ephemeral "
             "keys and locks until it restarts.",
     .of_node = field<&NodeStatus::clock_distrusted>},
    {.name = "clock_guard", .measure = Measure::kText,
     .help = "The device with which this node detects a pause of its virtual machine "
             "(`--clock-device`), or `none` with the reason or the cure.",
     .of_node = field<&NodeStatus::clock_guard>},
    {.name = "clock_stalls", .measure = Measure::kCount,
     .help = "How often this node, as the leader, has found that the clock of a member stood "
             "still. Its log names the member.",
     .of_node = field<&NodeStatus::clock_stalls>},
    {.name = "level", .help = "The format level of this node's data.",
     .of_node = field<&NodeStatus::level>},
    {.name = "level_waits_for", .measure = Measure::kText,
     .help = "What holds the format level back; empty: nothing.",
     .of_node = field<&NodeStatus::level_waits_for>},

    {.name = "certificate_until", .prometheus = "certificate_until_timestamp_seconds",
     .help = "When the certificate of `--tls-cert` or a CA in its chain expires, in Unix "
             "milliseconds (seconds in /metrics). 0: there is none.",
     .of_server =
         [](const MetricSource& source) -> Value {
           return source.front.options().certificate_until_ms;
         }},
    {.name = "certificate_expiring",
     .help = "1: one of those has expired, or has less than a tenth of its lifetime left.",
     .of_server =
         [](const MetricSource& source) -> Value {
           return uint64_t{source.front.options().certificate_trouble.empty() ? 0U : 1U};
         }},
    {.name = "certificate_trouble", .measure = Measure::kText,
     .help = "What is wrong with `--tls-cert`, as one line; empty: nothing.",
     .of_server =
         [](const MetricSource& source) -> Value {
           return source.front.options().certificate_trouble;
         }},

    // ---- health ----
    {.name = "health", .measure = Measure::kText,
     .help = "ok, degraded, down: the cluster's health as this node sees it.",
     .of_node = field<&NodeStatus::health>},
    {.name = "health_reason", .measure = Measure::kText,
     .help = "Why the health is not ok, as one line; empty: it is.",
     .of_server =
         [](const MetricSource& source) -> Value { return health_reason(source.node.reasons); }},
    {.name = "health_codes", .measure = Measure::kText,
     .help = "The codes of all reasons, also of notes, separated by commas.",
     .of_node = [](const NodeStatus& node) -> Value { return health_codes_line(node); }},
    {.name = "health_advice", .measure = Measure::kText,
     .help = "For people: each reason and note with its code, and what to do.",
     .of_server =
         [](const MetricSource& source) -> Value { return health_advice_line(source.node); }},
    {.name = "failures_survived",
     .help = "How many more voters may fail: those that can acknowledge writes, minus a majority.",
     .of_node = field<&NodeStatus::failures_survived>},
    {.name = "unreachable_voters", .help = "Voters that are unreachable.",
     .of_node =
         [](const NodeStatus& node) -> Value { return uint64_t{node.unreachable_voters.size()}; }},
    {.name = "unplanned_elections", .measure = Measure::kCount,
     .help = "Elections that this node has seen as a voter, apart from leadership transfers.",
     .of_node = field<&NodeStatus::unplanned_elections>},
    {.name = "memory_full", .help = "1: memory is full, and writes that need more are refused.",
     .of_node = field<&NodeStatus::memory_full>},

    // ---- live migration ----
    {.name = "migration", .measure = Measure::kText,
     .help = "The state of a live migration: following, fencing, done; empty: there is none.",
     .of_server = import_field<&ImportStatus::migration>},
    {.name = "migration_source", .measure = Measure::kText,
     .help = "The address of the server that the migration copies.",
     .of_server = import_field<&ImportStatus::source>},
    {.name = "import_tables",
     .help = "Tables in import mode. They refuse writes, and eviction is off while there are any.",
     .of_server = import_field<&ImportStatus::table_count>},
    {.name = "import_table_names", .measure = Measure::kText,
     .help = "The names of up to 20 tables in import mode.",
     .of_server = import_field<&ImportStatus::table_names>},

    // ---- persistence ----
    {.name = "durable", .section = Section::kPersistence,
     .help = "1: a majority of the voters has the data on disk.",
     .of_node = field<&NodeStatus::durable>},
    {.name = "disk", .section = Section::kPersistence, .measure = Measure::kText,
     .help = "This node's data directory: off, pending (nothing to resume from yet), ok, full.",
     .of_node = disk_field<&DiskInfo::state>},
    {.name = "disk_start", .section = Section::kPersistence, .measure = Measure::kText,
     .help = "What the node found there: none, empty, resumed, damaged, stale (it was removed).",
     .of_node = disk_field<&DiskInfo::start>},
    {.name = "disk_bytes", .section = Section::kPersistence, .measure = Measure::kBytes,
     .help = "The size of the files in the data directory.",
     .of_node = disk_field<&DiskInfo::bytes>},
    {.name = "disk_free_bytes", .section = Section::kPersistence, .measure = Measure::kBytes,
     .help = "The free space on the data directory's file system. Unknown: 0, or NaN in /metrics.",
     .of_node = disk_field<&DiskInfo::free_bytes>},
    {.name = "disk_damaged_files", .section = Section::kPersistence, .measure = Measure::kCount,
     .help = "Files of the data directory that were found deleted, replaced or damaged.",
     .of_node = disk_field<&DiskInfo::damaged_files>},
    {.name = "disk_syncs", .section = Section::kPersistence, .measure = Measure::kCount,
     .help = "Syncs of the log.", .of_node = disk_field<&DiskInfo::syncs>},
    {.name = "waits_for_disk", .section = Section::kPersistence,
     .help = "1: this new member cannot vote until its first snapshot is saved and registered.",
     .of_node = field<&NodeStatus::waits_for_disk>},

    // ---- clients ----
    {.section = Section::kClients, .redis = "connected_clients",
     .prometheus = "clients", .help = "Client connections.",
     .of_server = reported<&FrontReport::clients>},
    {.section = Section::kClients, .redis = "maxclients", .prometheus = "clients_max",
     .help = "The limit on client connections.",
     .of_server =
         [](const MetricSource& source) -> Value {
           return uint64_t{source.front.options().clients_max};
         }},
    {.section = Section::kClients, .redis = "client_recent_max_input_buffer",
     .help = "The largest input buffer of a client, in bytes. Measured once a second.",
     .of_server = reported<&FrontReport::input_bytes_max>},
    {.section = Section::kClients, .redis = "client_recent_max_output_buffer",
     .help = "The largest output buffer of a client, in bytes. Measured once a second.",
     .of_server = reported<&FrontReport::output_bytes_max>},
    {.section = Section::kClients, .redis = "blocked_clients", .prometheus = "clients_blocked",
     .help = "Connections blocked in WAIT, BLPOP or a similar command.",
     .of_server = reported<&FrontReport::blocked_clients>},
    {.section = Section::kClients, .redis = "clients_waiting_for_memory",
     .prometheus = "clients_waiting_for_memory",
     .help = "Connections whose large request or reply waits for memory that other clients hold.",
     .of_server = reported<&FrontReport::clients_waiting_for_memory>},
    {.section = Section::kClients, .redis = "tracking_clients",
     .help = "Connections that use client-side caching (CLIENT TRACKING).",
     .of_server = reported<&FrontReport::tracking_clients>},
    {.name = "waiting_commands", .help = "Commands that wait for the node.",
     .of_server = reported<&FrontReport::waiting_commands>},
    {.name = "unread_bytes", .help = "Bytes of replies that clients have not read.",
     .of_server = reported<&FrontReport::unread_bytes>},

    // ---- counters ----
    {.section = Section::kStats, .redis = "total_connections_received",
     .prometheus = "connections_received", .measure = Measure::kCount,
     .help = "Connections accepted.",
     .of_server = counted<&FrontStats::connections_received>},
    {.section = Section::kStats, .redis = "total_commands_processed",
     .prometheus = "commands_processed", .measure = Measure::kCount,
     .help = "Commands answered.",
     .of_server = counted<&FrontStats::commands_processed>},
    {.section = Section::kStats, .redis = "instantaneous_ops_per_sec",
     .help = "Commands in the last second.",
     .of_server = counted<&FrontStats::commands_per_second>},
    {.section = Section::kStats, .redis = "total_net_input_bytes",
     .prometheus = "input_bytes", .measure = Measure::kCount,
     .help = "Bytes received from clients.",
     .of_server = counted<&FrontStats::input_bytes>},
    {.section = Section::kStats, .redis = "total_net_output_bytes",
     .prometheus = "output_bytes", .measure = Measure::kCount,
     .help = "Bytes sent to clients.",
     .of_server = counted<&FrontStats::output_bytes>},
    {.section = Section::kStats, .redis = "instantaneous_input_kbps",
     .measure = Measure::kText, .help = "KiB received from clients in the last second.",
     .of_server = in_kibibytes<&FrontStats::input_bytes_per_second>},
    {.section = Section::kStats, .redis = "instantaneous_output_kbps",
     .measure = Measure::kText, .help = "KiB sent to clients in the last second.",
     .of_server = in_kibibytes<&FrontStats::output_bytes_per_second>},
    {.section = Section::kStats, .redis = "total_reads_processed",
     .measure = Measure::kCount, .help = "Reads from the sockets of clients.",
     .of_server = counted<&FrontStats::socket_reads>},
    {.section = Section::kStats, .redis = "tracking_total_keys",
     .help = "Keys tracked for client-side caching.",
     .of_server = reported<&FrontReport::tracked_keys>},
    {.section = Section::kStats, .redis = "rejected_connections",
     .prometheus = "connections_rejected", .measure = Measure::kCount,
     .help = "Connections rejected because of `--max-clients`.",
     .of_server = counted<&FrontStats::connections_rejected>},
    {.name = "expired_keys", .section = Section::kStats, .redis = "expired_keys",
     .measure = Measure::kCount, .help = "Keys removed on this node because their TTL ran out.",
     .line = "data", .words = "expired", .of_node = field<&NodeStatus::expired_keys>},
    {.name = "expired_fields", .section = Section::kStats, .redis = "expired_subkeys",
     .measure = Measure::kCount,
     .help = "Hash fields removed on this node because their TTL ran out.",
     .of_node = field<&NodeStatus::expired_fields>},
    {.section = Section::kStats, .redis = "expired_fields", .measure = Measure::kCount,
     .help = "The same, under Valkey's name.", .of_node = field<&NodeStatus::expired_fields>},
    {.name = "evicted_keys", .section = Section::kStats, .redis = "evicted_keys",
     .measure = Measure::kCount,
     .help = "Keys that this node evicted to free memory.",
     .of_node = field<&NodeStatus::evicted_keys>},
    {.name = "memory_limited_by", .measure = Measure::kText,
     .help = "The member whose `--max-memory` is the lowest; empty: this node.",
     .of_node = field<&NodeStatus::memory_limited_by>},
    {.section = Section::kStats, .redis = "evicted_clients",
     .prometheus = "clients_evicted", .measure = Measure::kCount,
     .help = "Connections closed because too many replies were unread.",
     .of_server = counted<&FrontStats::connections_evicted>},
    {.section = Section::kStats, .redis = "client_output_buffer_limit_disconnections",
     .prometheus = "subscribers_closed", .measure = Measure::kCount,
     .help = "Subscribers closed because they reached the output buffer limit.",
     .of_server = counted<&FrontStats::subscribers_closed>},
    {.section = Section::kStats, .redis = "pubsub_channels", .prometheus = "subscribed_channels",
     .help = "Channels that clients of this node subscribe to.",
     .of_server = topics<ChannelKind::kPlain>},
    {.section = Section::kStats, .redis = "pubsub_patterns", .prometheus = "subscribed_patterns",
     .help = "Patterns that clients of this node subscribe to.",
     .of_server = topics<ChannelKind::kPattern>},
    {.section = Section::kStats, .redis = "pubsubshard_channels",
     .help = "Shard channels that clients of this node subscribe to.",
     .of_server = topics<ChannelKind::kSharded>},
    {.section = Section::kStats, .redis = "keyspace_hits",
     .prometheus = "keyspace_hits", .measure = Measure::kCount,
     .help = "Lookups that found their key.",
     .of_server =
         [](const MetricSource& source) -> Value { return source.clients.stats.lookups.hits; }},
    {.section = Section::kStats, .redis = "keyspace_misses",
     .prometheus = "keyspace_misses", .measure = Measure::kCount,
     .help = "Lookups that did not find their key.",
     .of_server =
         [](const MetricSource& source) -> Value { return source.clients.stats.lookups.misses; }},
    {.section = Section::kStats, .redis = "total_error_replies",
     .prometheus = "errors_replied", .measure = Measure::kCount,
     .help = "Commands that failed.", .of_server = counted<&FrontStats::errors_replied>},
};

constexpr MemberField kMemberFields[] = {
    {"name", [](const Member& member) -> Value { return member.name; }},
    {"id", [](const Member& member) -> Value { return hex_of(member.id); }},
    {"address", [](const Member& member) -> Value { return member.address; }},
    {"client", [](const Member& member) -> Value { return member.client; }},
    {"role", role_of},
    {"state",
     [](const Member& member) -> Value { return std::string(member_state_name(member.state)); }},
    {"leader", [](const Member& member) -> Value { return uint64_t{member.leader}; }},
    {"lag", [](const Member& member) -> Value { return member.lag; }},
    {"lease", [](const Member& member) -> Value { return uint64_t{member.lease}; }},
    {"version", [](const Member& member) -> Value { return member.version; }},
    {"since_ms", [](const Member& member) -> Value { return member.since_ms; }},
    {"lease_ms", [](const Member& member) -> Value { return member.lease_ms; }},
    {"lease_reason",
     [](const Member& member) -> Value { return std::string(no_lease_name(member.lease_reason)); }},
    {"readmit_ms", [](const Member& member) -> Value { return member.readmit_ms; }},
    {"delayed_ms", [](const Member& member) -> Value { return member.delayed_ms; }},
    {"delaying_ms", [](const Member& member) -> Value { return member.delaying_ms; }},
    {"waiting_for", [](const Member& member) -> Value { return member.waiting_for; }},
    {"level", [](const Member& member) -> Value { return member.level; }},
    {"holds_level", [](const Member& member) -> Value { return uint64_t{member.holds_level}; }},
    {"own_order", [](const Member& member) -> Value { return uint64_t{member.own_order}; }},
    {"http",
     [](const Member& member) -> Value { return member.server.value_or(ServerStatus()).http; }},
    {"commands_per_second", server_figure<&ServerStatus::commands_per_second>},
    {"clients", server_figure<&ServerStatus::clients>},
    {"disk", [](const Member& member) { return value_of(member.disk); }},
    {"resident_bytes", resource<&ServerStatus::resident_bytes>},
    {"cpu_percent", resource<&ServerStatus::cpu_percent>},
    {"disk_bytes", [](const Member& member) -> Value { return member.disk_bytes; }},
    {"disk_free_bytes", [](const Member& member) -> Value { return member.disk_free_bytes; }},
    {"avoids_leading",
     [](const Member& member) -> Value { return uint64_t{member.avoids_leading}; }},
    {"recently_reserved_ms",
     [](const Member& member) -> Value { return member.recently_reserved_ms; }},
};
// clang-format on

}  // namespace

std::span<const Metric> all_metrics() {
  return kMetrics;
}

std::span<const MemberField> member_fields() {
  return kMemberFields;
}

std::string metric_name(const Metric& metric) {
  std::string name(metric.prometheus.empty() ? metric.name : metric.prometheus);
  if (name.empty() || metric.measure == Measure::kText) return "";
  if (name.ends_with("_ms")) name.replace(name.size() - 2, 2, "seconds");
  return "ram_" + name + (metric.measure == Measure::kCount ? "_total" : "");
}

bool is_in_seconds(std::string_view metric) {
  return metric.ends_with("_seconds") || metric.ends_with("_seconds_total");
}

std::string info_name(const Metric& metric) {
  return metric.redis.empty() ? "ram_" + std::string(metric.name) : std::string(metric.redis);
}

}  // namespace ram::resp
