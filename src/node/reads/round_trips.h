// Measures the round trips between the leader and the members, and decides whether they allow a
// read lease without gaps (docs/internals/read-leases.md section 6). Only the lowest recent round
// trip of each member counts, so load is not mistaken for distance.
//
// One thread.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/ids.h"
#include "consensus/configuration.h"
#include "lease/leader_lease.h"
#include "lease/times.h"
#include "node/context.h"
#include "node/peer/peer_message.h"

namespace ram::node {

class RoundTrips {
 public:
  // ---- at the leader ----

  // Call it with each heartbeat.
  void measure(const Context& context, const lease::LeaderLease& leader);
  // Duration::max() if it is not measured.
  Duration lowest_of(NodeId member) const;
  // Tells all members of the slowest working link to a member that wants a lease, if it has long
  // been slower than `limit`.
  void report_slowest(const Context& context, const lease::LeaderLease& leader, Duration limit);
  // What to do if writes wait for `member` because it is further away than a majority needs.
  // Empty: it is not.
  std::string distance_advice(const consensus::Replica& replica, NodeId member) const;

  // ---- at any node ----

  void on_report(const Context& context, const SlowLink& link);
  // Returns a message that tells the operator what local reads need, or an empty string if they
  // work.
  std::string advice(Instant now, const consensus::Replica& replica,
                     const lease::Times& times) const;

 private:
  static constexpr Duration kUnknown = Duration::max();

  // The lowest round trip of two consecutive windows.
  struct Lowest {
    Duration previous = kUnknown;
    Duration current = kUnknown;
    Instant window_end{};
    bool is_reachable = true;
  };

  // The round trip that a majority needs, if that of `member` is clearly longer.
  std::optional<Duration> majority_round_trip_below(const consensus::Replica& replica,
                                                    NodeId member) const;

  std::map<NodeId, Lowest> lowest_;
  SlowLink reported_;
  Instant reported_until_ = Instant::min();
};

}  // namespace ram::node
