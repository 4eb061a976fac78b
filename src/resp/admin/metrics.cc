#include "resp/admin/metrics.h"

#include <algorithm>
#include <chrono>
#include <cstdio>

#include "resp/admin/server_info.h"
#include "resp/protocol/words.h"
#include "resp/push/tracking.h"
#include "resp/session/front.h"
#include "resp/stats/process_memory.h"

namespace ram::resp {
namespace {

// ---- what the node says ----

Value value_of(const std::string& text) {
  return text;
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

template <auto kField>
Value field(const NodeStatus& node) {
  return value_of(node.*kField);
}

// ---- what the server knows ----

template <auto kField>
Value counted(const MetricSource& source) {
  return source.front.stats().*kField;
}

// Of all connections, added up or compared.
template <class Join>
Value over_connections(const MetricSource& source, Join join) {
  uint64_t result = 0;
  for (const auto& [id, connection] : source.front.connections())
    result = join(result, *connection);
  return result;
}

Value largest_input(const MetricSource& source) {
  return over_connections(source, [](uint64_t most, const Connection& connection) {
    return std::max<uint64_t>(most, connection.input_bytes());
  });
}
Value largest_output(const MetricSource& source) {
  return over_connections(source, [](uint64_t most, const Connection& connection) {
    return std::max<uint64_t>(most, connection.output_bytes());
  });
}
Value buffered(const MetricSource& source) {
  return over_connections(source, [](uint64_t sum, const Connection& connection) {
    return sum + connection.input_bytes() + connection.output_bytes();
  });
}
Value blocked(const MetricSource& source) {
  return over_connections(source, [](uint64_t count, const Connection& connection) {
    const Command* const last = connection.client().last_command;
    return count + (last != nullptr && last->name == "wait" && connection.queued() > 0 ? 1 : 0);
  });
}

template <ChannelKind kind>
Value topics(const MetricSource& source) {
  return uint64_t{source.front.channels().topics(kind)};
}

Value leave_timeout(const MetricSource& source) {
  const auto timeout =
      std::chrono::ceil<std::chrono::milliseconds>(source.front.options().leave_timeout);
  return static_cast<uint64_t>(timeout.count());
}

Value memory_peak(const MetricSource& source) {
  return std::max(source.front.memory_peak_bytes(), source.node.memory_bytes);
}

// As Redis writes it. The data and their index are what counts as used. The program, the log and
// replies under way are in the rss alone; without the program an empty table would look fragmented
// beyond all measure.
Value fragmentation(const MetricSource& source) {
  const uint64_t used = source.node.memory_bytes + source.front.resident_at_start();
  char text[32];
  const double ratio =
      used == 0 ? 0 : static_cast<double>(resident_bytes()) / static_cast<double>(used);
  std::snprintf(text, sizeof text, "%.2f", ratio);
  return text;
}

Value role_of(const Member& member) {
  if (member.state == MemberState::kJoining) return "joining";
  return member.voter ? "voter" : "standby";
}

// clang-format off
constexpr Metric kMetrics[] = {
    // ---- the node and its cluster ----
    {.name = "name", .measure = Measure::kText, .help = "What the node is called.",
     .of_node = field<&NodeStatus::name>},
    {.name = "id", .measure = Measure::kText,
     .help = "The id of this incarnation: another after each start.",
     .of_node = [](const NodeStatus& node) -> Value { return hex_of(node.id); }},
    {.name = "cluster",
     .measure = Measure::kText, .help = "The cluster's id; empty: none yet.",
     .of_node = field<&NodeStatus::cluster>},
    {.name = "role", .measure = Measure::kText, .help = "leader, follower, standby, joining.",
     .of_node = field<&NodeStatus::role>},
    {.name = "state", .measure = Measure::kText, .help = "ok, no-quorum, joining, leaving.",
     .of_node = field<&NodeStatus::state>},
    {.name = "leader", .measure = Measure::kText, .help = "Who leads; empty: nobody is known to.",
     .of_node = field<&NodeStatus::leader>},
    {.name = "term", .help = "How many elections there were, about.",
     .of_node = field<&NodeStatus::term>},
    {.name = "commit", .help = "The last entry of the log that a majority has.",
     .of_node = field<&NodeStatus::commit>},
    {.name = "stable", .help = "The last entry that may be shown.",
     .of_node = field<&NodeStatus::stable>},
    {.name = "applied", .help = "The last entry that this node shows.",
     .of_node = field<&NodeStatus::applied>},
    {.name = "revision",
     .help = "That of the data: each transaction that changes something has one.",
     .of_node = field<&NodeStatus::revision>},
    {.name = "members", .help = "How many the cluster has.",
     .of_node = field<&NodeStatus::members>},
    {.name = "voters", .help = "Those of them whose majority decides.",
     .of_node = field<&NodeStatus::voters>},

    // ---- reads and writes ----
    {.name = "lease", .help = "1: this node answers reads from its own memory.",
     .of_node = field<&NodeStatus::lease>},
    {.name = "lease_ms", .help = "For how long it may, if nobody renews it.",
     .of_node = field<&NodeStatus::lease_ms>},
    {.name = "reads", .measure = Measure::kText,
     .help = "How it reads if a connection does not ask for more (RAM.READS).",
     .of_node = field<&NodeStatus::reads>},
    {.name = "complete_until", .prometheus = "complete_until_timestamp_seconds",
     .help = "Until when this node has every acknowledged write, by its wall clock: since 1970, in "
             "milliseconds (in /metrics, seconds). 0: not known.",
     .of_node = [](const NodeStatus& node) -> Value { return node.complete_until_ms; }},
    {.name = "reads_local", .measure = Measure::kCount,
     .help = "Reads that were answered from memory.", .line = "reads", .words = "from memory",
     .of_node = field<&NodeStatus::reads_local>},
    {.name = "reads_waited", .measure = Measure::kCount,
     .help = "Reads that waited for a write of their key.",
     .line = "reads", .words = "waited for a write", .of_node = field<&NodeStatus::reads_waited>},
    {.name = "reads_asked", .measure = Measure::kCount,
     .help = "Questions to the leader, each for all reads that waited.",
     .line = "reads", .words = "asked", .of_node = field<&NodeStatus::reads_asked>},
    {.name = "reads_refused", .measure = Measure::kCount, .help = "Reads that failed.",
     .line = "reads", .words = "refused", .of_node = field<&NodeStatus::reads_refused>},
    {.name = "writes", .measure = Measure::kCount, .help = "Writes that were acknowledged here.",
     .of_node = field<&NodeStatus::writes>},
    {.name = "writes_refused", .measure = Measure::kCount,
     .help = "Writes of clients for which there was no memory (OOM).",
     .of_server = [](const MetricSource& source) -> Value { return writes_refused(source.front); }},

    // ---- the process ----
    {.section = Section::kServer, .redis = "redis_version",
     .measure = Measure::kText, .help = "Whose commands and replies ram's follow.",
     .of_server = [](const MetricSource&) -> Value { return std::string(kRedisVersion); }},
    {.name = "version", .section = Section::kServer, .redis = "ram_version",
     .measure = Measure::kText, .help = "The version of ram.",
     .of_node = field<&NodeStatus::version>},
    {.name = "uptime_ms", .help = "For how long this node has run.",
     .of_node = field<&NodeStatus::uptime_ms>},
    {.name = "leave_timeout_ms", .help = "How long it may take to leave its cluster.",
     .of_server = leave_timeout},

    // ---- memory ----
    {.name = "memory_bytes", .section = Section::kMemory, .redis = "used_memory",
     .measure = Measure::kBytes, .help = "What the data takes, with its index.",
     .of_node = field<&NodeStatus::memory_bytes>},
    {.section = Section::kMemory, .redis = "used_memory_rss",
     .prometheus = "resident_memory_bytes", .measure = Measure::kBytes,
     .help = "What the whole process has in memory.",
     .of_server = [](const MetricSource&) -> Value { return resident_bytes(); }},
    {.section = Section::kMemory, .redis = "used_memory_peak",
     .prometheus = "memory_peak_bytes", .measure = Measure::kBytes,
     .help = "The most that the data took.", .of_server = memory_peak},
    {.section = Section::kMemory, .redis = "used_memory_dataset", .help = "As used_memory.",
     .of_node = field<&NodeStatus::memory_bytes>},
    {.section = Section::kMemory, .redis = "total_system_memory",
     .prometheus = "system_memory_bytes", .measure = Measure::kBytes,
     .help = "What the machine has.",
     .of_server = [](const MetricSource&) -> Value { return system_memory_bytes(); }},
    {.name = "memory_bytes_max", .section = Section::kMemory,
     .prometheus = "memory_max_bytes", .measure = Measure::kBytes,
     .help = "What the data may take: the least `--max-memory` of all members.",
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
    {.name = "scripts", .section = Section::kMemory, .redis = "number_of_cached_scripts",
     .prometheus = "scripts", .help = "Scripts that all nodes know, loaded or cached.",
     .of_node = field<&NodeStatus::scripts>},
    {.name = "scripts_loaded", .section = Section::kMemory, .prometheus = "scripts_loaded",
     .help = "Those from `SCRIPT LOAD`, which are never evicted.",
     .of_node = field<&NodeStatus::scripts_loaded>},
    {.section = Section::kMemory, .redis = "maxmemory_policy",
     .measure = Measure::kText, .help = "What goes when memory runs short (`--when-full`).",
     .of_server =
         [](const MetricSource& source) -> Value {
           return std::string(policy_of(source.front.options()));
         }},
    {.section = Section::kMemory, .redis = "mem_fragmentation_ratio",
     .measure = Measure::kText, .help = "What the process has in memory by what it uses.",
     .of_server = fragmentation},
    {.section = Section::kMemory, .redis = "mem_clients_normal",
     .help = "Bytes of requests and replies under way.", .of_server = buffered},
    {.section = Section::kMemory, .redis = "mem_allocator",
     .measure = Measure::kText, .help = "The allocator's name and version.",
     .of_server =
         [](const MetricSource& source) -> Value { return source.front.options().allocator; }},

    // ---- what keeps it from more ----
    {.name = "waiting_for", .measure = Measure::kText,
     .help = "What is wrong or waited for, a line for people; empty: nothing.",
     .of_node = field<&NodeStatus::waiting_for>},
    {.name = "ancestor", .measure = Measure::kText,
     .help = "The cluster that this one was recovered from; empty: none.",
     .of_node = field<&NodeStatus::ancestor>},
    {.name = "age_ms", .help = "How old a stale read here may be; -1: not known.",
     .of_node = field<&NodeStatus::age_ms>},
    {.name = "lease_reason", .measure = Measure::kText,
     .help = "Why this node holds no lease: off, clock, joining, installing, no-leader, not-ready, "
             "no-majority, not-granted.",
     .of_node = field<&NodeStatus::lease_reason>},
    {.name = "delayed_by", .measure = Measure::kText,
     .help = "At the leader: for whose lease writes wait now, or the address of who receives a "
             "state and slows them.",
     .of_node = field<&NodeStatus::delayed_by>},
    {.name = "delayed_ms", .measure = Measure::kCount,
     .help = "At the leader: for how long writes have waited for leases, for all members together.",
     .of_node = field<&NodeStatus::delayed_ms>},
    {.name = "level", .help = "What all members use together; 0: that of 0.1.",
     .of_node = field<&NodeStatus::level>},
    {.name = "level_waits_for", .measure = Measure::kText,
     .help = "What keeps it from being this version's; empty: nothing.",
     .of_node = field<&NodeStatus::level_waits_for>},

    {.name = "certificate_until", .prometheus = "certificate_until_timestamp_seconds",
     .help = "Until when the certificate of `--tls-cert` is good, by the wall clock: since 1970, "
             "in milliseconds (in /metrics, seconds). 0: there is none.",
     .of_server =
         [](const MetricSource& source) -> Value {
           return source.front.options().certificate_until_ms;
         }},
    {.name = "certificate_expiring",
     .help = "1: that certificate has expired, or has less than a tenth of its lifetime left.",
     .of_server =
         [](const MetricSource& source) -> Value {
           return uint64_t{source.front.options().certificate_trouble.empty() ? 0U : 1U};
         }},
    {.name = "certificate_trouble", .measure = Measure::kText,
     .help = "What is wrong with it, a line for people; empty: nothing.",
     .of_server =
         [](const MetricSource& source) -> Value {
           return source.front.options().certificate_trouble;
         }},

    // ---- clients ----
    {.section = Section::kClients, .redis = "connected_clients",
     .prometheus = "clients", .help = "Connections of clients.",
     .of_server =
         [](const MetricSource& source) -> Value {
           return uint64_t{source.front.connections().size()};
         }},
    {.section = Section::kClients, .redis = "maxclients", .prometheus = "clients_max",
     .help = "How many connections there may be.",
     .of_server =
         [](const MetricSource& source) -> Value {
           return uint64_t{source.front.options().clients_max};
         }},
    {.section = Section::kClients, .redis = "client_recent_max_input_buffer",
     .help = "The most bytes of requests that one has under way.", .of_server = largest_input},
    {.section = Section::kClients, .redis = "client_recent_max_output_buffer",
     .help = "The most bytes of replies that one has not read.", .of_server = largest_output},
    {.section = Section::kClients, .redis = "blocked_clients", .prometheus = "clients_blocked",
     .help = "Connections that are in WAIT.",
     .of_server = blocked},
    {.section = Section::kClients, .redis = "tracking_clients",
     .help = "Connections that are told which of their keys change.",
     .of_server =
         [](const MetricSource& source) -> Value {
           return uint64_t{source.front.tracking().clients()};
         }},
    {.name = "waiting_commands", .help = "Commands that wait for the node.",
     .of_server =
         [](const MetricSource& source) -> Value {
           return uint64_t{source.front.waiting_commands()};
         }},
    {.name = "unread_bytes", .help = "Bytes of replies that clients have not read.",
     .of_server =
         [](const MetricSource& source) -> Value { return uint64_t{source.front.unread_bytes()}; }},

    // ---- what happened so far ----
    {.section = Section::kStats, .redis = "total_connections_received",
     .prometheus = "connections_received", .measure = Measure::kCount,
     .help = "Connections that were taken.",
     .of_server = counted<&FrontStats::connections_received>},
    {.section = Section::kStats, .redis = "total_commands_processed",
     .prometheus = "commands_processed", .measure = Measure::kCount,
     .help = "Commands that were answered.", .of_server = counted<&FrontStats::commands_processed>},
    {.section = Section::kStats, .redis = "instantaneous_ops_per_sec",
     .help = "Commands in a second, of late.",
     .of_server = counted<&FrontStats::commands_per_second>},
    {.section = Section::kStats, .redis = "total_net_input_bytes",
     .prometheus = "input_bytes", .measure = Measure::kCount,
     .help = "Bytes from clients.", .of_server = counted<&FrontStats::input_bytes>},
    {.section = Section::kStats, .redis = "total_net_output_bytes",
     .prometheus = "output_bytes", .measure = Measure::kCount,
     .help = "Bytes to clients.", .of_server = counted<&FrontStats::output_bytes>},
    {.section = Section::kStats, .redis = "tracking_total_keys",
     .help = "Keys that they have read, and that have not changed since.",
     .of_server =
         [](const MetricSource& source) -> Value {
           return uint64_t{source.front.tracking().keys().size()};
         }},
    {.section = Section::kStats, .redis = "rejected_connections",
     .prometheus = "connections_rejected", .measure = Measure::kCount,
     .help = "Connections that were one too many.",
     .of_server = counted<&FrontStats::connections_rejected>},
    {.name = "expired_keys", .section = Section::kStats, .redis = "expired_keys",
     .measure = Measure::kCount, .help = "Keys that this node removed as their time was up.",
     .line = "data", .words = "expired", .of_node = field<&NodeStatus::expired_keys>},
    {.name = "evicted_keys", .section = Section::kStats, .redis = "evicted_keys",
     .measure = Measure::kCount,
     .help = "Keys that this node had removed before their time, to make room for writes.",
     .of_node = field<&NodeStatus::evicted_keys>},
    {.name = "memory_limited_by", .measure = Measure::kText,
     .help = "Whose `--max-memory` is the least; empty: this node's own.",
     .of_node = field<&NodeStatus::memory_limited_by>},
    {.section = Section::kStats, .redis = "evicted_clients",
     .prometheus = "clients_evicted", .measure = Measure::kCount,
     .help = "Connections that were closed for what they left unread.",
     .of_server = counted<&FrontStats::connections_evicted>},
    {.section = Section::kStats, .redis = "client_output_buffer_limit_disconnections",
     .prometheus = "subscribers_closed", .measure = Measure::kCount,
     .help = "Connections that were closed as they did not read what they subscribe to.",
     .of_server = counted<&FrontStats::subscribers_closed>},
    {.section = Section::kStats, .redis = "pubsub_channels", .prometheus = "subscribed_channels",
     .help = "Channels that clients of this node subscribe to.",
     .of_server = topics<ChannelKind::kPlain>},
    {.section = Section::kStats, .redis = "pubsub_patterns", .prometheus = "subscribed_patterns",
     .help = "Patterns of channels, the same.", .of_server = topics<ChannelKind::kPattern>},
    {.section = Section::kStats, .redis = "pubsubshard_channels",
     .help = "Channels of SSUBSCRIBE, the same.", .of_server = topics<ChannelKind::kSharded>},
    {.section = Section::kStats, .redis = "keyspace_hits",
     .prometheus = "keyspace_hits", .measure = Measure::kCount,
     .help = "Keys that reads found.",
     .of_server =
         [](const MetricSource& source) -> Value { return source.front.stats().lookups.hits; }},
    {.section = Section::kStats, .redis = "keyspace_misses",
     .prometheus = "keyspace_misses", .measure = Measure::kCount,
     .help = "Keys that reads looked for, and there were none.",
     .of_server =
         [](const MetricSource& source) -> Value { return source.front.stats().lookups.misses; }},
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

uint64_t writes_refused(const Front& front) {
  const auto found = front.stats().errors.find("OOM");
  return found == front.stats().errors.end() ? 0 : found->second;
}

std::string info_name(const Metric& metric) {
  return metric.redis.empty() ? "ram_" + std::string(metric.name) : std::string(metric.redis);
}

}  // namespace ram::resp
