#include "node/reads/round_trips.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <ratio>

#include "node/peer/member_description.h"

namespace ram::node {
namespace {

// tidy: timeout: the end of the range of --failover-after
constexpr Duration kLongestFailoverAfter = std::chrono::minutes(1);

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

bool RoundTrips::Lowest::allows_short_lease(const lease::Times& times) const {
  return round_trip_with_margin(std::min(previous, current)) <= times.shortened().round_trip_max();
}

bool RoundTrips::is_measured(const Context& context, NodeId member,
                             const lease::Times& times) const {
  const auto found = lowest_.find(member);
  if (found == lowest_.end()) return false;
  const Lowest& lowest = found->second;
  const Instant window_start = lowest.window_end - context.timeouts.round_trip_window;
  return lowest.allows_short_lease(times) || lowest.previous != kUnknown ||
         context.now - window_start >= context.timeouts.election_max;
}

Duration RoundTrips::lowest_of(NodeId member) const {
  const auto found = lowest_.find(member);
  return found == lowest_.end() ? kUnknown
                                : std::min(found->second.previous, found->second.current);
}

bool RoundTrips::allow_short_lease(const lease::Times& times) const {
  return std::ranges::all_of(
      lowest_, [&](const auto& entry) { return entry.second.allows_short_lease(times); });
}

void RoundTrips::report_slowest(const Context& context, Duration limit) {
  SlowLink slowest{.member = NodeId(), .round_trip = limit};
  for (const auto& [member, lowest] : lowest_) {
    const Duration round_trip = std::min(lowest.previous, lowest.current);
    if (!lowest.is_reachable) continue;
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

std::string RoundTrips::advice(Instant now, const consensus::Configuration& members,
                               const lease::Times& times) const {
  using std::chrono::milliseconds;
  using Tenths = std::chrono::duration<int64_t, std::deci>;
  const consensus::Server* const server = members.find(reported_.member);
  if (now >= reported_until_ || server == nullptr) return {};
  const auto description = decode_description(server->description);
  // All times grow in proportion to the setting.
  const double factor =
      std::chrono::duration<double>(round_trip_with_margin(reported_.round_trip)) /
      times.shortened().round_trip_max();
  const milliseconds setting = std::chrono::ceil<Tenths>(factor * times.election);
  const std::string cure =
      setting <= kLongestFailoverAfter
          ? "bootstrap the cluster with --failover-after " + std::to_string(setting.count()) + "ms"
          : "no --failover-after is long enough for that link";
  return "a faster link: a round trip from the leader to " +
         (description ? description->name : "a member") + " takes " +
         std::to_string(reported_.round_trip / milliseconds(1)) +
         " ms, so some reads there are not local; " + cure;
}

}  // namespace ram::node
