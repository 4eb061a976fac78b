// What a server tells about itself, a row for each fact. RAM.STATUS, INFO, /metrics, the page,
// `ram status` and the list in docs/commands.md are views of these rows.
//
// To add one: a row in facts.cc, and where it is counted. One of the node also takes a field of
// NodeStatus (include/ram/node.h), and the line of node/core_report.cc that fills it.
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

// What there is to be looked at.
struct Seen {
  const Front& front;
  const NodeStatus& node;
};

using Value = std::variant<std::string, uint64_t, int64_t>;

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

struct Fact {
  // In RAM.STATUS: a contract, never renamed. Empty: it is told by INFO alone.
  std::string_view name;
  // What Redis calls it. Empty: INFO has it in its section `ram`, as "ram_" and the name.
  Section section = Section::kRam;
  std::string_view redis;
  // In /metrics, before what metric_name() makes of it. Empty: as `name`.
  std::string_view metric;
  Measure measure = Measure::kState;
  std::string_view help;
  // In which line `ram status` has it, and the words behind the number. Empty: it is not a number
  // that stands there by itself.
  std::string_view line;
  std::string_view words;
  // One of them: what the node says, or what is known here.
  Value (*of_node)(const NodeStatus& node) = nullptr;
  Value (*of_server)(const Seen& seen) = nullptr;

  Value get(const Seen& seen) const { return of_node ? of_node(seen.node) : of_server(seen); }
};

// In the order in which they are told.
std::span<const Fact> facts();

// Those of clients for which there was no memory.
uint64_t writes_refused(const Front& front);

// What a node tells of a member, in RAM.MEMBERS and on the page. Names are a contract, too.
struct MemberFact {
  std::string_view name;
  Value (*get)(const Member& member);
};
std::span<const MemberFact> member_facts();

// The name in /metrics: "ram_", with the usual suffixes. Empty: it is not there, as it is no number
// or has no name. Times are told in milliseconds here, and in seconds there.
std::string metric_name(const Fact& fact);
bool is_in_seconds(std::string_view metric);

// Clients make one map of all sections: what Redis has no word for is under a name of its own.
std::string info_name(const Fact& fact);

}  // namespace ram::resp
