#include "resp/admin/server_info.h"

#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <tuple>
#include <variant>

#include "base/ascii.h"
#include "base/eviction_policy.h"
#include "base/text.h"
#include "resp/admin/health.h"
#include "resp/admin/metrics.h"
#include "resp/admin/shard.h"
#include "resp/protocol/words.h"
#include "resp/session/front.h"
#include "resp/stats/command_stats.h"
#include "value/keys/key_events.h"

namespace ram::resp {
namespace {

class Lines {
 public:
  explicit Lines(std::string& out) : out_(out) {}

  Lines& add(std::string_view field, std::string_view value) {
    out_.append(field).append(":").append(value).append("\r\n");
    return *this;
  }
  Lines& add(std::string_view field, uint64_t value) { return add(field, std::to_string(value)); }
  void add(std::string_view whole_lines) { out_.append(whole_lines); }

 private:
  std::string& out_;
};

// ---- what Redis' clients look for, and is no metric of its own ----

struct Told {
  MetricSource source;
  const Topology& topology;
  const std::vector<TableInfo>& tables;
};

std::string operating_system() {
  utsname names{};
  uname(&names);
  return std::string(names.sysname) + " " + names.release + " " + names.machine;
}

void server(const Told& told, Lines lines) {
  const NodeStatus& node = told.source.node;
  const uint64_t up_seconds = node.uptime_ms / 1000;
  lines.add("redis_mode", told.source.front.options().redis_cluster ? "cluster" : "standalone")
      .add("os", operating_system())
      .add("arch_bits", 8 * sizeof(void*))
      .add("multiplexing_api", "libuv")
      .add("io_threads_active", uint64_t{told.source.front.server().front_count() > 1})
      .add("process_id", static_cast<uint64_t>(getpid()))
      .add("run_id", redis_node_id(node.id))
      .add("tcp_port", uint64_t{told.source.front.options().port})
      .add("server_time_usec", static_cast<uint64_t>(told.source.front.clock().wall_us()))
      .add("uptime_in_seconds", up_seconds)
      .add("uptime_in_days", up_seconds / 86'400);
}

// `loading` is how clients learn whether to wait, also for a memory-only node.
void persistence(const Told& told, Lines lines) {
  const bool loading = is_loading(told.source.node);
  lines.add("loading", uint64_t{loading});
  if (loading) lines.add("loading_eta_seconds", 1);
  const DiskInfo& disk = told.source.node.disk;
  const bool has_disk = disk.state != DiskState::kOff;
  const std::string_view last_save = disk.last_save_failed ? "err" : "ok";
  // Monitors warn of an old snapshot if they find this field.
  if (has_disk) lines.add("rdb_last_save_time", std::to_string(disk.last_save_ms / 1000));
  lines.add("rdb_changes_since_last_save", disk.changes_since_save)
      .add("rdb_bgsave_in_progress", uint64_t{disk.saving})
      .add("rdb_last_bgsave_status", last_save)
      .add("aof_enabled", uint64_t{has_disk})
      .add("aof_rewrite_in_progress", uint64_t{disk.saving})
      .add("aof_last_bgrewrite_status", last_save)
      .add("aof_last_write_status", disk.state == DiskState::kFull ? "err" : "ok");
}

// Every node takes writes, which is what clients call a master. One that can't is what they know as
// a replica that has lost its master: nobody writes there, and monitors raise the alarm.
void replication(const Told& told, Lines lines) {
  const NodeStatus& node = told.source.node;
  if (const ShardNode* const master = told.topology.other_master()) {  // --redis-roles leader
    // A node with --no-read-lease gives that reason only while it hears its leader.
    const int64_t silence_ms = node.lease_reason == NoLease::kNotAsked ? 0 : node.age_ms;
    lines.add("role", "slave")
        .add("master_host", master->host)
        .add("master_port", master->port)
        .add("master_link_status", "up")
        .add("master_last_io_seconds_ago", std::to_string(silence_ms / 1000))
        .add("master_sync_in_progress", 0)
        .add("slave_repl_offset", node.applied)
        .add("slave_priority", 100)
        .add("slave_read_only", 0);
  } else if (is_up(node)) {
    lines.add("role", "master");
  } else {
    const int64_t age_ms = node.age_ms;
    lines.add("role", "slave")
        .add("master_host", kNoMaster)
        .add("master_port", 0)
        .add("master_link_status", "down")
        .add("master_last_io_seconds_ago", "-1")
        .add("master_sync_in_progress", uint64_t{is_loading(node)})
        .add("master_link_down_since_seconds", std::to_string(age_ms < 0 ? -1 : age_ms / 1000))
        .add("slave_repl_offset", node.applied)
        .add("slave_read_only", 1);
  }
  const std::vector<ShardNode> replicas = told.topology.own_replicas();
  lines.add("connected_slaves", replicas.size());
  for (size_t i = 0; i < replicas.size(); ++i) {
    lines.add("slave" + std::to_string(i),
              "ip=" + replicas[i].host + ",port=" + std::to_string(replicas[i].port) +
                  ",state=online,offset=" + std::to_string(told.topology.offset_of(replicas[i])) +
                  ",lag=0");
  }
  lines
      .add("master_replid", node.cluster.empty() ? std::string(40, '0') : "00000000" + node.cluster)
      .add("master_repl_offset", node.applied);
}

void cpu(const Told&, Lines lines) {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto text = [](const timeval& time) {
    char line[48];
    std::snprintf(line, sizeof line, "%lld.%06lld", static_cast<long long>(time.tv_sec),
                  static_cast<long long>(time.tv_usec));
    return std::string(line);
  };
  lines.add("used_cpu_sys", text(usage.ru_stime)).add("used_cpu_user", text(usage.ru_utime));
}

void commandstats(const Told& told, Lines lines) {
  lines.add(commandstats_text(told.source.clients.commands.value()));
}

void errorstats(const Told& told, Lines lines) {
  for (const auto& [word, count] : told.source.clients.stats.errors) {
    lines.add("errorstat_" + word, "count=" + std::to_string(count));
  }
}

void latencystats(const Told& told, Lines lines) {
  lines.add(latencystats_text(told.source.clients.commands.value()));
}

void cluster(const Told& told, Lines lines) {
  lines.add("cluster_enabled", uint64_t{told.source.front.options().redis_cluster});
}

// Monitors poll INFO, and a cluster may have tens of thousands of tables.
constexpr ptrdiff_t kNamedTablesInInfo = 1'000;
constexpr size_t kLargestTablesInInfo = 100;

// As in a URL, so that no byte of a name can be taken for a separator.
std::string percent_encoded(std::string_view name) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string out;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    if ((c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' ||
        c == '-' || c == '.') {
      out += c;
    } else {
      out += {'%', kDigits[byte / 16U], kDigits[byte % 16U]};
    }
  }
  return out;
}

std::string keyspace_counts(const TableInfo& table) {
  std::string counts = "keys=" + std::to_string(table.size) +
                       ",expires=" + std::to_string(table.ending) + ",avg_ttl=0";
  // Under the names of Redis and of Valkey. Other tables keep the three fields of Redis 7.0.
  if (table.hashes_with_field_ttls > 0) {
    const std::string hashes = std::to_string(table.hashes_with_field_ttls);
    counts += ",subexpiry=" + hashes + ",keys_with_volatile_items=" + hashes;
  }
  return counts;
}

// Numbered tables are Redis' databases. The others get lines of the same shape, but not the prefix
// "db", after which tools expect a number.
void keyspace(const Told& told, Lines lines) {
  std::vector<const TableInfo*> named;
  for (const TableInfo& table : told.tables) {
    if (table.size == 0) continue;
    const bool numbered = !table.name.empty() && table.name.size() <= 5 &&
                          std::all_of(table.name.begin(), table.name.end(),
                                      [](char c) { return c >= '0' && c <= '9'; });
    if (numbered) {
      lines.add("db" + table.name, keyspace_counts(table));
    } else {
      named.push_back(&table);
    }
  }
  const auto listed = named.begin() + std::min(std::ssize(named), kNamedTablesInInfo);
  std::partial_sort(named.begin(), listed, named.end(), [](const TableInfo* a, const TableInfo* b) {
    return std::tie(b->size, a->name) < std::tie(a->size, b->name);
  });
  for (const TableInfo* table : std::span(named.begin(), listed)) {
    lines.add(std::string(kNamedTablePrefix) + percent_encoded(table->name),
              keyspace_counts(*table));
  }
  TableInfo others;
  for (const TableInfo* table : std::span(listed, named.end())) {
    others.size += table->size;
    others.ending += table->ending;
    others.hashes_with_field_ttls += table->hashes_with_field_ttls;
  }
  if (others.size > 0) lines.add(kOtherTablesField, keyspace_counts(others));
}

// The tables that take the most memory. Tools parse the lines of the keyspace by position, so those
// cannot get another field.
void table_memory(const Told& told, Lines lines) {
  std::vector<TableInfo> largest(std::min(told.tables.size(), kLargestTablesInInfo));
  std::ranges::partial_sort_copy(told.tables, largest, [](const TableInfo& a, const TableInfo& b) {
    return std::tie(b.bytes, a.name) < std::tie(a.bytes, b.name);
  });
  for (const TableInfo& table : largest) {
    if (table.size == 0) continue;
    lines.add(std::string(kTableMemoryPrefix) + percent_encoded(table.name),
              "bytes=" + std::to_string(table.bytes) + ",entries=" + std::to_string(table.size) +
                  ",expires=" + std::to_string(table.ending));
  }
}

// ---- metrics ----

void write(const Metric& metric, const MetricSource& source, Lines lines) {
  const std::string field = info_name(metric);
  const Value value = metric.get(source);
  if (const auto* text = std::get_if<std::string>(&value)) lines.add(field, printable(*text));
  if (const auto* number = std::get_if<int64_t>(&value)) lines.add(field, std::to_string(*number));
  if (const auto* number = std::get_if<uint64_t>(&value)) {
    lines.add(field, *number);
    if (metric.measure == Measure::kBytes) lines.add(field + "_human", human_bytes(*number));
  }
}

// `words`: beside its metrics. `always`: also when nobody says which.
struct Part {
  Section section;
  std::string_view title;
  void (*words)(const Told&, Lines) = nullptr;
  bool always = true;
};

constexpr Part kParts[] = {
    {Section::kServer, "Server", server},
    {Section::kClients, "Clients"},
    {Section::kMemory, "Memory"},
    {Section::kPersistence, "Persistence", persistence},
    {Section::kStats, "Stats"},
    {Section::kReplication, "Replication", replication},
    {Section::kCpu, "CPU", cpu},
    {Section::kCommandstats, "Commandstats", commandstats, false},
    {Section::kErrorstats, "Errorstats", errorstats},
    {Section::kLatencystats, "Latencystats", latencystats, false},
    {Section::kCluster, "Cluster", cluster},
    {Section::kKeyspace, "Keyspace", keyspace},
    {Section::kTables, "Tables", table_memory},
    {Section::kRam, "Ram"},
};

bool is_wanted(const Part& part, std::span<const std::string> names) {
  if (names.empty()) return part.always;
  return std::any_of(names.begin(), names.end(), [&](const std::string& name) {
    return is_word(name, part.title) || is_word(name, "all") || is_word(name, "everything") ||
           (is_word(name, "default") && part.always);
  });
}

}  // namespace

std::string_view policy_of(const Front& front) {
  const Moment now = front.node().moment();
  const std::optional<Found> set = now.get(value::kSettingsTable, kEvictionPolicySetting);
  const auto started_with = static_cast<size_t>(front.options().when_full);
  return kRedisEvictionPolicies.at(
      find_eviction_policy(set ? set->value : "").value_or(started_with));
}

std::string human_bytes(uint64_t bytes) {
  constexpr std::string_view kUnits = "BKMGTP";
  auto amount = static_cast<double>(bytes);
  size_t unit = 0;
  for (; amount >= 1024 && unit + 1 < kUnits.size(); ++unit) amount /= 1024;
  char text[32];
  std::snprintf(text, sizeof text, unit == 0 ? "%.0f%c" : "%.2f%c", amount, kUnits[unit]);
  return text;
}

FrontReport::Detail info_detail(std::span<const std::string> names) {
  const bool has_commands = std::ranges::any_of(kParts, [names](const Part& part) {
    return (part.section == Section::kCommandstats || part.section == Section::kLatencystats) &&
           is_wanted(part, names);
  });
  return has_commands ? FrontReport::Detail::kWithCommands : FrontReport::Detail::kTotals;
}

std::string info_text(const MetricSource& source, const Topology& topology,
                      const std::vector<TableInfo>& tables, std::span<const std::string> names) {
  const Told told{source, topology, tables};
  std::string text;
  for (const Part& part : kParts) {
    if (!is_wanted(part, names)) continue;
    if (!text.empty()) text += "\r\n";
    text.append("# ").append(part.title).append("\r\n");
    for (const Metric& metric : all_metrics()) {
      if (metric.section == part.section) write(metric, told.source, Lines(text));
    }
    if (part.words != nullptr) part.words(told, Lines(text));
  }
  return text;
}

}  // namespace ram::resp
