// How a small cluster is deployed. Each seed draws one way.
//
// Plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/clock.h"
#include "sim/world.h"

namespace ram::sim::small {

inline constexpr size_t kNodesMax = 5;

enum class Finding : uint8_t {
  kFullLists,
  kListlessFirst,  // the first node has no --join
  kDiscovery,      // as in Erlang: each process has a new port, and gets its list while it runs
};

// The first procedure. Consecutive seeds take turns, so that a small batch sees the rare events.
enum class Opening : uint8_t { kBlockedBootstrap, kShrink, kLastCopy, kAny };

struct Setup {
  Opening opening = Opening::kAny;
  size_t nodes = 0;       // at first
  size_t non_voting = 0;  // of these
  Finding finding = Finding::kFullLists;
  bool updates_lists = false;  // a node that starts lists the current nodes, not the first ones
  size_t expect = 0;           // with discovery
  Duration discovery_late_max{};
  bool has_new_names = false;  // a node gets one when it is replaced
  bool has_new_ips = false;    // the same; with lists, its address is a stable DNS name
  Duration dns_late_max{};
  bool is_systemd = false;  // otherwise Kubernetes, which never extends its grace period
  bool waits_for_readiness = false;
  Duration restart_delay_max{};
  Duration grace_period{};
  uint64_t copy_bytes_per_ms = 0;   // of snapshots; 0: no limit
  bool has_short_logs = false;      // a member that was away needs a snapshot
  Duration delay_max{};             // of a frame
  bool has_unmarked_nodes = false;  // see Launch::is_unmarked
  bool favors_pairs = false;        // most procedures are aimed at two voters
};

// `nodes`: 0 lets the seed decide.
Setup draw_setup(const World& world, uint64_t seed, size_t nodes);

std::string describe(const Setup& setup);

}  // namespace ram::sim::small
