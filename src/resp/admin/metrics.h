// The table of metrics. RAM.STATUS, INFO, /metrics, the web page, `ram status` and the list in
// docs/reference/metrics.md are views of its rows.
//
// To add a metric, add a row in metrics.cc. A metric of the node also needs a field of NodeStatus
// (include/ram/node.h), and a line in node/report/reporter.cc that fills it.
//
// Loop thread of the front only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "ram/node.h"

namespace ram::resp {

class Front;
struct FrontReport;

// What metrics are read from.
struct MetricSource {
  const Front& front;          // for the configuration and the ServerState
  const FrontReport& clients;  // of all fronts
  const NodeStatus& node;
};

using Value = std::variant<std::string, uint64_t, int64_t>;

// In INFO keyspace: the prefix of a named table, and the sum of those that are not listed.
inline constexpr std::string_view kNamedTablePrefix = "table_";
inline constexpr std::string_view kOtherTablesField = "tables_other";
// In INFO tables: the prefix of each table. Clients merge all sections, so it differs from those.
inline constexpr std::string_view kTableMemoryPrefix = "memory_of_";

// The sections of INFO.
enum class Section : uint8_t {
  kServer,
  kClients,
  kMemory,
  kPersistence,
  kStats,
  kReplication,
  kCpu,
  kCommandstats,
  kLatencystats,
  kErrorstats,
  kCluster,
  kKeyspace,
  kTables,
  kRam,
};

enum class Measure : uint8_t {
  kState,  // a gauge: it goes up and down
  kText,
  kCount,  // only grows while the process runs
  kBytes,  // a gauge that INFO also shows in human-readable form
};

struct Metric {
  // The name in RAM.STATUS. Clients rely on it, so it never changes. Empty: only INFO has the
  // metric.
  std::string_view name;
  // The section and name in Redis' INFO. If `redis` is empty, INFO shows the metric in the section
  // `ram`, as "ram_" + `name`.
  Section section = Section::kRam;
  std::string_view redis;
  // The name in /metrics, before metric_name() adds its prefix and suffixes. Empty: the same as
  // `name`.
  std::string_view prometheus;
  Measure measure = Measure::kState;
  std::string_view help;
  // The line of `ram status` that shows it, and the words after the number. Empty: `ram status`
  // does not show it as a number of its own.
  std::string_view line;
  std::string_view words;
  // Exactly one is set. The value comes from the node's status, or from the server.
  Value (*of_node)(const NodeStatus& node) = nullptr;
  Value (*of_server)(const MetricSource& source) = nullptr;

  Value get(const MetricSource& source) const {
    return of_node ? of_node(source.node) : of_server(source);
  }
};

// In the order of the output.
std::span<const Metric> all_metrics();

// A field of RAM.MEMBERS and of the web page. These names are never changed either.
struct MemberField {
  std::string_view name;
  Value (*get)(const Member& member);
};
std::span<const MemberField> member_fields();

// The name in /metrics: "ram_", with the usual suffixes. Empty if the metric is not exported,
// because it is not a number or has no name. Times are in milliseconds here, and in seconds in
// /metrics.
std::string metric_name(const Metric& metric);
bool is_in_seconds(std::string_view metric);

// The name in INFO. Clients merge all sections into one map, so a metric that Redis lacks gets a
// distinct name.
std::string info_name(const Metric& metric);

}  // namespace ram::resp
