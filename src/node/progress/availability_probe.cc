// Finds out whether large packets reach this leader.
//
// Only its origin sees that a forwarded write does not arrive, and it cannot tell which end is at
// fault. So it tells the leader, which has every voter send it a padded message. Those use the bulk
// lane, where a lost one blocks neither heartbeats nor writes.

#include <algorithm>
#include <utility>

#include "base/slowest_link.h"
#include "node/progress/availability.h"

namespace ram::node {

// ---- a follower ----

void Availability::watch_own_writes(const OwnRecords& own, bool may_wait) {
  const bool has_moved = std::exchange(own_applied_, own.floor()) != own.floor();
  const bool is_current = node_.applied() >= node_.leader_watch().told_commit();
  const bool waits = own.in_flight() > 0 && !has_moved && !may_wait && !node_.leads();
  if (is_current) own_writes_waited_ += node_.timeouts().heartbeat;
  if (!waits) own_writes_waited_ = {};
  const size_t bytes = own.in_flight_bytes() * node_.replica().latest().servers.size();
  are_own_writes_stuck_ = own_writes_waited_ >= node_.timeouts().no_quorum + carried_in(bytes);
  const bool is_overdue = std::exchange(had_own_writes_, own.in_flight() > 0) && waits;
  if (!node_.leader()) return;
  // An empty message on the log lane. If the record's last packet was lost, TCP now sees the gap,
  // and resends it without waiting for its timer.
  if (is_overdue) node_.peers().post_to(node_.leader(), KeyTouches{});
  if (own_writes_waited_ < node_.timeouts().missed_heartbeats) return;
  const Impairment waiting{Impairment::Kind::kWritesWait, node_.id(), node_.options().name};
  node_.peers().post_to(node_.leader(), ImpairmentReport{node_.replica().term(), {waiting}, {}});
}

void Availability::send_padding() {
  constexpr uint64_t kPaddingBytes = 10'000;  // more than a jumbo frame
  if (!has_vote(node_.id())) return;
  // A relay would carry it on another lane.
  node_.peers().post(node_.peers().address_of(node_.leader()), node_.leader(),
                     ProgressAnswer{.term = node_.replica().term(),
                                    .counts = ProgressAnswer::Counts::kPadding,
                                    .bytes = kPaddingBytes});
}

// ---- the leader ----

void Availability::on_writes_wait(Instant now, NodeId origin) {
  Probe& probe = led_.probe;
  if (!probe.origin && now >= probe.not_before) probe.origin = origin;
  if (probe.origin == origin) probe.reported = now;
}

void Availability::watch_probe(Instant now, Duration elapsed) {
  Probe& probe = led_.probe;
  if (!probe.origin) return;
  const Timeouts& timeouts = node_.timeouts();
  probe.length += elapsed;
  const bool has_passed = probe.arrived.size() + 1 >= node_.replica().latest().majority();
  const bool is_wanted =
      led_.members.contains(probe.origin) && now - probe.reported < timeouts.report_interval;
  if (has_passed || !is_wanted || probe.length >= timeouts.election_max) {
    probe = {};
    if (is_wanted) probe.not_before = now + timeouts.election_max;
    return;
  }
  const auto is_blocked = [&](const auto& one) {
    const auto& [id, member] = one;
    return has_vote(id) && !probe.arrived.contains(id) && node_.peers().heard_directly(now, id) &&
           member.progress.unanswered_for() < timeouts.missed_heartbeats;
  };
  // If only one voter's padding is missing, the fault may be at that voter.
  if (probe.length < timeouts.silence || std::ranges::count_if(led_.members, is_blocked) < 2)
    return;
  unfit_until_ = now + timeouts.lag_backoff_max;
  hand_over(now, "receives no large packets (check the MTU and the firewall)");
}

}  // namespace ram::node
