#include "node/reads/round_trips.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <ratio>
#include <vector>

#include "node/peer/member_description.h"

namespace ram::node {
namespace {

// tidy: timeout: the end of the range of --failover-after
constexpr Duration kLongestFailoverAfter = std::chrono::minutes(1);

// tidy: timeout: no wait, but the least extra round trip that is worth an operator's attention
constexpr Duration kDistanceMin = std::chrono::milliseconds(10);

std::string in_milliseconds(Duration duration) {
  return std::to_string(duration / std::chrono::milliseconds(1)) + " ms";
}

std::string name_in(const consensus::Server& server) {
  const auto description = decode_description(server.description);
  return description ? description->name : "a member";
}

std::string no_lease_advice(const std::string& name) {
  return "restart " + name +
         " with --no-read-lease and --avoid-leading, so that writes do not wait for it; it then "
         "reads through the leader, and may lack the newest writes";
}

// The margin is for jitter, and for the links of another leader.
Duration round_trip_with_margin(Duration round_trip) {
  return round_trip + round_trip / 4;
}

}  // namespace

void RoundTrips::measure(const Context& context, const lease::LeaderLease& leader) {
  const Instant now = context.now;
  const Duration window = context.timeouts.round_trip_window;
  std::erase_if(lowest_, [&](const auto& entry) {
    return context.replica.latest().find(entry.first) == nullptr ||
           now >= entry.second.window_end + context.timeouts.silence;
  });
  for (const consensus::Server& server : context.replica.latest().servers) {
    const std::optional<Duration> sample =
        leader.latest_round_trip(server.id, now - context.timeouts.missed_heartbeats);
    if (const auto known = lowest_.find(server.id); known != lowest_.end()) {
      known->second.is_reachable = sample.has_value();
    }
    if (!sample) continue;
    Lowest& lowest = lowest_[server.id];
    if (now >= lowest.window_end) lowest = {.previous = lowest.current, .window_end = now + window};
    lowest.current = std::min(lowest.current, *sample);
  }
}

Duration RoundTrips::lowest_of(NodeId member) const {
  const auto found = lowest_.find(member);
  return found == lowest_.end() ? kUnknown
                                : std::min(found->second.previous, found->second.current);
}

std::optional<Duration> RoundTrips::majority_round_trip_below(const consensus::Replica& replica,
                                                              NodeId member) const {
  const Duration own = lowest_of(member);
  if (!replica.is_leader() || own == kUnknown) return std::nullopt;
  std::vector<Duration> round_trips;
  for (const consensus::Server& server : replica.latest().servers) {
    if (server.role != consensus::Role::kVoter) continue;
    round_trips.push_back(server.id == replica.id() ? Duration() : lowest_of(server.id));
  }
  std::ranges::sort(round_trips);
  const Duration needed = round_trips[replica.latest().majority() - 1];
  return needed < own - kDistanceMin ? std::optional(needed) : std::nullopt;
}

std::string RoundTrips::distance_advice(const consensus::Replica& replica, NodeId member) const {
  const consensus::Server* const server = replica.latest().find(member);
  const std::optional<Duration> needed = majority_round_trip_below(replica, member);
  if (server == nullptr || !needed) return {};
  return "a round trip to it takes " + in_milliseconds(lowest_of(member)) +
         ", and a majority needs " + in_milliseconds(*needed) + ": " +
         no_lease_advice(name_in(*server));
}

void RoundTrips::report_slowest(const Context& context, const lease::LeaderLease& leader,
                                Duration limit) {
  SlowLink slowest{.member = NodeId(), .round_trip = limit};
  for (const auto& [member, lowest] : lowest_) {
    const Duration round_trip = std::min(lowest.previous, lowest.current);
    if (!lowest.is_reachable || !leader.wants_lease(member)) continue;
    if (lowest.previous == kUnknown || round_trip <= slowest.round_trip) continue;
    slowest = {.member = member, .round_trip = round_trip};
  }
  if (!slowest.member) return;
  on_report(context, slowest);
  for (const consensus::Server& server : context.replica.latest().servers) {
    if (server.id != context.replica.id()) context.peers.post_to(server.id, slowest);
  }
}

void RoundTrips::on_report(const Context& context, const SlowLink& link) {
  reported_ = link;
  reported_until_ = context.now + context.timeouts.silence;
}

std::string RoundTrips::advice(Instant now, const consensus::Replica& replica,
                               const lease::Times& times) const {
  using std::chrono::milliseconds;
  using Tenths = std::chrono::duration<int64_t, std::deci>;
  const consensus::Server* const server = replica.latest().find(reported_.member);
  if (now >= reported_until_ || server == nullptr) return {};
  const std::string name = name_in(*server);
  const std::string fault = "a faster link: a round trip from the leader to " + name + " takes " +
                            in_milliseconds(reported_.round_trip) +
                            ", so some reads there are not local; ";
  if (majority_round_trip_below(replica, server->id)) return fault + no_lease_advice(name);
  // All times grow in proportion to the setting.
  const double factor =
      std::chrono::duration<double>(round_trip_with_margin(reported_.round_trip)) /
      times.shortened().round_trip_max();
  const milliseconds setting = std::chrono::ceil<Tenths>(factor * times.election);
  const std::string cure =
      setting <= kLongestFailoverAfter
          ? "bootstrap the cluster with --failover-after " + std::to_string(setting.count()) + "ms"
          : "no --failover-after is long enough for that link";
  if (replica.is_leader()) return fault + cure;
  // Only the leader knows the other round trips.
  return fault + "if a majority is near the leader, " + no_lease_advice(name) + "; otherwise " +
         cure;
}

}  // namespace ram::node
