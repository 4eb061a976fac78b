#include "http/metrics.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <initializer_list>
#include <iterator>
#include <set>
#include <utility>
#include <variant>

#include "base/text.h"
#include "resp/admin/health.h"
#include "resp/admin/metric_families.h"

namespace ram::http {
namespace {

namespace families = resp::metric_families;

using Label = std::pair<std::string_view, std::string_view>;
using Labels = std::initializer_list<Label>;

// The buckets range from 16 microseconds to 8 seconds. Graphs need no finer resolution.
constexpr size_t kFirstPower = 4;
constexpr size_t kLastPower = 23;

// Prints all significant digits, because timestamps count from 1970.
std::string text_of(double number) {
  char text[32];  // the longest double is shorter
  return {text, std::to_chars(std::begin(text), std::end(text), number).ptr};
}

double seconds(Duration time) {
  return std::chrono::duration<double>(time).count();
}

// Escapes backslashes and newlines, which would corrupt the line. Quotes are escaped only in
// labels.
std::string escaped(std::string_view text, bool quoted) {
  std::string out;
  for (const char c : text) {
    if (c == '\n') {
      out += "\\n";
      continue;
    }
    if (c == '\\' || (quoted && c == '"')) out += '\\';
    out += c;
  }
  return out;
}

class Writer {
 public:
  // Unless `shard` is empty, every sample gets it as a label.
  Writer(std::string& out, std::string_view shard) : out_(out), shard_(shard) {}

  // All samples of a family must follow this call directly.
  void family(std::string_view name, std::string_view type, std::string_view help) {
    name_ = name;
    out_.append("# HELP ").append(name).append(" ").append(escaped(help, false)).append("\n");
    out_.append("# TYPE ").append(name).append(" ").append(type).append("\n");
  }
  void family(const resp::MetricFamily& of) { family(of.name, of.type, of.help); }
  void sample(Labels labels, std::string_view value, std::string_view suffix = "") {
    out_.append(name_).append(suffix);
    char before = '{';
    const auto add = [&](const Label& label) {
      // A name can hold any bytes, but the format allows only UTF-8.
      out_.append(1, before).append(label.first).append("=\"");
      out_.append(escaped(printable(label.second), true)).append("\"");
      before = ',';
    };
    std::ranges::for_each(labels, add);
    if (!shard_.empty() && std::ranges::count(labels, "shard", &Label::first) == 0) {
      add({"shard", shard_});
    }
    if (before == ',') out_ += '}';
    out_.append(" ").append(value).append("\n");
  }
  void sample(Labels labels, uint64_t value, std::string_view suffix = "") {
    sample(labels, std::to_string(value), suffix);
  }
  void sample(Labels labels, double value, std::string_view suffix = "") {
    sample(labels, text_of(value), suffix);
  }

 private:
  std::string& out_;
  const std::string_view shard_;
  std::string name_;
};

void write_health(const NodeStatus& node, Writer& out) {
  out.family(families::kState);
  for (const NodeState state :
       {NodeState::kOk, NodeState::kJoining, NodeState::kNoQuorum, NodeState::kLeaving}) {
    out.sample({{"state", state_name(state)}}, uint64_t{node.state == state});
  }
  out.family(families::kHealth);
  for (const Health health : {Health::kOk, Health::kDegraded, Health::kDown}) {
    out.sample({{"health", health_name(health)}}, uint64_t{node.health == health});
  }
  out.family(families::kHealthCode);
  for (const HealthCode code : health_codes()) {
    out.sample({{"code", health_code_name(code)}, {"severity", resp::severity_name(code)}},
               uint64_t{resp::has_reason(node, code)});
  }
}

// Scrape targets often have labels named `cluster` and `role`, and Prometheus then renames ours.
// `ram_cluster` and `ram_role` repeat them under names that rules can rely on.
void write_node(const NodeStatus& node, const resp::ShardView& shard, Writer& out) {
  // Until its shard has started, a node is in its parent's cluster, or in one that may be
  // cancelled. That id would look like a cluster of this shard that was replaced.
  const bool is_visiting = shard.is_copy() || shard.served().state == ShardState::kWaiting;
  const std::string_view cluster = is_visiting ? std::string_view() : node.cluster;
  char id[17];
  std::snprintf(id, sizeof id, "%016llx", static_cast<unsigned long long>(node.id));
  out.family(families::kInfo);
  out.sample({{"name", node.name},
              {"id", id},
              {"cluster", cluster},
              {"version", node.version},
              {"ram_cluster", cluster}},
             uint64_t{1});
  write_health(node, out);
  out.family(families::kRole);
  for (const NodeRole role :
       {NodeRole::kLeader, NodeRole::kFollower, NodeRole::kStandby, NodeRole::kJoining}) {
    out.sample({{"role", role_name(role)}, {"ram_role", role_name(role)}},
               uint64_t{node.role == role});
  }
}

void write_metric(const StatusSnapshot::Sample& sample, Writer& out) {
  const std::string name = resp::metric_name(*sample.metric);
  if (name.empty() || std::holds_alternative<std::string>(sample.value)) return;
  const bool counts = sample.metric->measure == resp::Measure::kCount;
  out.family(name, counts ? "counter" : "gauge", sample.metric->help);
  const auto* const is_signed = std::get_if<int64_t>(&sample.value);
  if (is_signed != nullptr && *is_signed < 0) return out.sample({}, "NaN");
  const uint64_t number =
      is_signed != nullptr ? static_cast<uint64_t>(*is_signed) : std::get<uint64_t>(sample.value);
  if (!resp::is_in_seconds(name)) return out.sample({}, number);
  out.sample({}, static_cast<double>(number) / 1000);
}

// Only the leader exports these, so that a sum over a cluster counts each member once.
void write_members(const StatusSnapshot& snapshot, Writer& out) {
  if (snapshot.node.role != NodeRole::kLeader) return;
  const auto each = [&](const resp::MetricFamily& family, auto value) {
    out.family(family);
    for (const Member& member : snapshot.members) {
      if (member.state == MemberState::kJoining) continue;
      const std::string_view role = member.voter ? "voter" : "standby";
      out.sample({{"member", member.name}, {"role", role}, {"ram_role", role}}, value(member));
    }
  };
  each(families::kMemberUp,
       [](const Member& member) { return uint64_t{member.state != MemberState::kSilent}; });
  each(families::kMemberLag, [](const Member& member) { return member.lag; });
  each(families::kMemberDelay,
       [](const Member& member) { return static_cast<double>(member.delayed_ms) / 1000; });
  each(families::kMemberReserved, [](const Member& member) {
    return static_cast<double>(member.recently_reserved_ms) / 1000;
  });
}

void write_tables(const StatusSnapshot& snapshot, const access::Rights& rights, Writer& out) {
  const auto each = [&](const resp::MetricFamily& family, uint64_t TableInfo::*figure) {
    out.family(family);
    // An escaped name can equal another table's, and Prometheus rejects a repeated series.
    std::set<std::string> labels;
    for (const TableInfo& table : snapshot.largest_tables) {
      if (!rights.may_use_table(table.name) || !labels.insert(printable(table.name)).second)
        continue;
      out.sample({{"table", table.name}}, table.*figure);
    }
  };
  each(families::kTableBytes, &TableInfo::bytes);
  each(families::kTableKeys, &TableInfo::size);
}

void write_disk(const DiskInfo& disk, Writer& out) {
  out.family(families::kDisk);
  for (const DiskState state :
       {DiskState::kOff, DiskState::kPending, DiskState::kOk, DiskState::kFull}) {
    out.sample({{"state", disk_state_name(state)}}, uint64_t{disk.state == state});
  }
  out.family(families::kSyncDuration);
  for (const DiskInfo::SyncBucket& bucket : disk.sync_times) {
    const std::string limit = text_of(static_cast<double>(bucket.at_most_us) / 1e6);
    out.sample({{"le", limit}}, bucket.syncs, "_bucket");
  }
  out.sample({{"le", "+Inf"}}, disk.syncs, "_bucket");
  out.sample({}, static_cast<double>(disk.sync_us) / 1e6, "_sum");
  out.sample({}, disk.syncs, "_count");
}

void write_import(const resp::ImportStatus& status, Writer& out) {
  out.family(families::kMigration);
  for (const std::string_view state : resp::kMigrationStates) {
    out.sample({{"state", state}}, uint64_t{status.migration == state});
  }
  out.family(families::kImport);
  out.sample({{"tables", status.table_names}}, uint64_t{status.table_count > 0});
}

void write_commands(const StatusSnapshot& snapshot, Writer& out) {
  const auto each = [&](const resp::MetricFamily& family, auto value) {
    out.family(family);
    for (const auto& [command, counts] : snapshot.commands) {
      out.sample({{"command", command->name}}, value(counts));
    }
  };
  each(families::kFailures, [](const resp::CommandCounts& counts) { return counts.failed; });
  each(families::kRejections, [](const resp::CommandCounts& counts) { return counts.rejected; });

  out.family(families::kDuration);
  for (const auto& [command, counts] : snapshot.commands) {
    const std::string_view name = command->name;
    for (size_t power = kFirstPower; power <= kLastPower; ++power) {
      const std::string limit = text_of(static_cast<double>(uint64_t{1} << power) / 1e6);
      out.sample({{"command", name}, {"le", limit}}, counts.latencies.within(power), "_bucket");
    }
    out.sample({{"command", name}, {"le", "+Inf"}}, counts.latencies.count(), "_bucket");
    out.sample({{"command", name}}, seconds(counts.latencies.total()), "_sum");
    out.sample({{"command", name}}, counts.latencies.count(), "_count");
  }
}

}  // namespace

std::string metrics_text(const StatusSnapshot& snapshot, const access::Rights& rights) {
  std::string text;
  const resp::ShardView& shard = snapshot.shard;
  Writer out(text, shard.name());
  write_node(snapshot.node, shard, out);
  const DiskInfo& disk = snapshot.node.disk;
  for (const StatusSnapshot::Sample& sample : snapshot.metrics) {
    // A zero would look like a full disk.
    const bool is_unknown =
        sample.metric->name == "disk_free_bytes" && (disk.state == DiskState::kOff || disk.loading);
    write_metric(is_unknown ? StatusSnapshot::Sample{sample.metric, int64_t{-1}} : sample, out);
  }
  out.family(families::kKeys);
  out.sample({}, snapshot.keys);
  out.family(families::kTables);
  out.sample({}, snapshot.tables);
  write_tables(snapshot, rights, out);
  write_disk(disk, out);
  out.family(families::kShardState);
  out.sample({{"shard", shard.name()}, {"state", shard.state_name(snapshot.node)}},
             uint64_t{!shard.name().empty()});
  write_import(snapshot.import_status, out);
  write_members(snapshot, out);
  write_commands(snapshot, out);
  return text;
}

std::string health_metrics_text(const StatusSnapshot& snapshot) {
  std::string text;
  Writer out(text, snapshot.shard.name());
  write_health(snapshot.node, out);
  return text;
}

}  // namespace ram::http
