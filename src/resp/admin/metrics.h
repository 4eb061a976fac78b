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
  kRam,
};

enum class Measure : uint8_t {
  kState,  // a number that goes up and down
  kText,
  kCount,  // only grows while the process runs
  kBytes,  // a state; INFO tells it to people, too
};

struct Metric {
  // In RAM.STATUS: a contract, never renamed. Empty: it is told by INFO alone.
  std::string_view name;
  // What Redis calls it. Empty: INFO has it in its section `ram`, as "ram_" and the name.
  Section section = Section::kRam;
  std::string_view redis;
  // In /metrics, before what metric_name() makes of it. Empty: as `name`.
  std::string_view prometheus;
  Measure measure = Measure::kState;
  std::string_view help;
  // In which line `ram status` has it, and the words behind the number. Empty: it is not a number
  // that stands there by itself.
  std::string_view line;
  std::string_view words;
  // One of them: what the node says, or what is known here.
  Value (*of_node)(const NodeStatus& node) = nullptr;
  Value (*of_server)(const MetricSource& source) = nullptr;

  Value get(const MetricSource& source) const {
    return of_node ? of_node(source.node) : of_server(source);
  }
};

// In the order of the output.
std::span<const Metric> all_metrics();

// Client writes that were refused for lack of memory.
uint64_t writes_refused(const Front& front);

// A field of RAM.MEMBERS and of the web page. These names are never changed either.
struct MemberField {
  std::string_view name;
  Value (*get)(const Member& member);
};
std::span<const MemberField> member_fields();

// The name in /metrics: "ram_", with the usual suffixes. Empty: it is not there, as it is no number
// or has no name. Times are told in milliseconds here, and in seconds there.
std::string metric_name(const Metric& metric);
bool is_in_seconds(std::string_view metric);

// Clients make one map of all sections: what Redis has no word for is under a name of its own.
std::string info_name(const Metric& metric);

}  // namespace ram::resp
