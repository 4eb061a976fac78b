// What all members of a cluster agree on: fixed at its founding, carried in the replicated state.
//
// A node whose flags differ takes the cluster's (docs/internals/read-leases.md A4). Everything else
// about leases and heartbeats follows from these.
//
// Records change them: one raises the level, and one replaces the options of an only member.
//
//   parameters = version:u8  cluster.high:u64  cluster.low:u64
//                ancestors:u8 (high:u64 low:u64)*  failover_after:u64 (ns)
//                voters_max:u32  leases:u8 (0 or 1)  clock_drift:u32 (per mille)
//                level:u8 (at least 3)  owner_timeout:u64 (ns)  order:u64
//                the version is 4, or 5 with `keeps_long_pace`
#pragma once

#include <cstdint>
#include <vector>

#include "base/clock.h"
#include "base/codec.h"
#include "base/ids.h"
#include "base/level.h"

namespace ram::machine {

struct Parameters {
  ClusterId cluster;
  // What this one was recovered from, and that one before, newest first; none: it was founded.
  std::vector<ClusterId> ancestors;
  Duration failover_after = std::chrono::milliseconds(500);  // election timeout
  uint32_t voters_max = 5;
  // False: no clock is trusted, and no node reads by a lease.
  bool leases = true;
  // By how much two clocks' rates may differ.
  uint32_t clock_drift_permille = 200;
  // What all members understand.
  Level level = kLevelOfThis;
  // For how long a silent node keeps the keys of its owners.
  Duration owner_timeout = std::chrono::seconds(5);
  // The seed of the hash that orders keys for scans, the same at every node that has started since.
  // 0: there is none yet. Who knows it can choose keys that collide: it is told to members alone,
  // and nothing that clients see is made from it.
  uint64_t order = 0;
  // The raise to level 3 found the links too slow for the short lease (base/timeouts.h).
  bool keeps_long_pace = false;

  bool has_short_pace() const { return !keeps_long_pace; }

  // From now on this is another cluster, recovered from what it was.
  void found_anew(ClusterId id);
  bool goes_on_from(ClusterId id) const;
  // The options are failover_after, voters_max, leases, clock_drift_permille and owner_timeout.
  void take_options_of(const Parameters& other);
  bool has_options_of(const Parameters& other) const;
  bool operator==(const Parameters&) const = default;
};

void encode(Writer& writer, const Parameters& parameters);
// Fails the reader if what it reads are no parameters, or their values are out of range. A level
// below kLevelStoredMin is out of range.
Parameters decode_parameters(Reader& reader);
// Whether `reader` is at parameters that have a level, and that level is below kLevelStoredMin.
bool has_unsupported_level(Reader reader);

// Of all but the order.
uint64_t digest_of(const Parameters& parameters);

}  // namespace ram::machine
