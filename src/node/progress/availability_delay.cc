// Delay: how long writes wait for the leader's CPU, for a member's lease, or for a joiner.

#include <algorithm>
#include <iterator>
#include <utility>

#include "node/peer/member_description.h"
#include "node/progress/availability.h"

namespace ram::node {

Duration Availability::noticeable_delay() const {
  return std::max(node_.pace().own_pause, node_.timeouts().delay_min);
}

// ---- the leader ----

void Availability::measure_own_delay(Instant now, Duration gap) {
  // A long pass that shares its core with a few other threads is not starved.
  constexpr int kThreadsPerCore = 4;
  const Timeouts& timeouts = node_.timeouts();
  const Duration cpu_time = node_.options().cpu_time ? node_.options().cpu_time() : Duration();
  const Duration running = cpu_time - std::exchange(cpu_time_, cpu_time);
  const Duration waiting = gap - running - timeouts.short_pace.heartbeat;
  if (waiting > timeouts.delay_min && waiting > kThreadsPerCore * running) {
    // One long pause does not predict another.
    own_delay_.add(now, std::min(waiting, timeouts.silence));
  }
  own_delay_sum_ = own_delay_.since(now - timeouts.delay_window);
}

void Availability::hand_over(Instant now, const char* why) {
  const std::string name = try_hand_over(now, [](NodeId) { return true; });
  if (name.empty()) return;
  node_.log().warning(std::string("this leader ") + why + ", and hands over to " + name);
}

void Availability::yield_leadership(Instant now) {
  const std::string name = try_hand_over(
      now, [&](NodeId id) { return membership_.succession().should_yield_to(now, id); });
  if (name.empty()) return;
  const char* const why =
      node_.options().avoid_leading ? "has --avoid-leading" : "can grant no read leases";
  node_.log().info(std::string("this leader ") + why + ", and hands over to " + name);
}

// The successor must be better off, so leadership stays where it is when all nodes are starved.
std::string Availability::try_hand_over(Instant now, FunctionRef<bool(NodeId)> is_wanted) {
  if (now < next_hand_over_ || membership_.is_handing_over()) return {};
  const Timeouts& timeouts = node_.timeouts();
  for (const Successor& next : membership_.succession().successors(now)) {
    const auto found = led_.members.find(next.id);
    if (found == led_.members.end() || !is_wanted(next.id)) continue;
    const Watched& member = found->second;
    const ProgressAnswer& answer = member.progress.last_answer();
    if (answer.echo < now - timeouts.election_max || answer.is_unfit_to_lead) continue;
    if (now < member.prompt_from || backoffs_.credit(member.name, {}) > Duration()) continue;
    if (!membership_.transfer_to(now, next.id).empty() || !membership_.is_handing_over()) continue;
    // Only a series of transfers is slowed down.
    if (now - timeouts.lag_backoff_max > next_hand_over_) hand_over_wait_ = {};
    hand_over_wait_ =
        std::max(std::min(2 * hand_over_wait_, timeouts.lag_backoff_max), timeouts.lag_backoff_min);
    next_hand_over_ = now + hand_over_wait_;
    return member.name;
  }
  return {};
}

// ---- lease holders ----

void Availability::note_wait(Instant now, NodeId blocker) {
  if (!led_.term) return;
  Wait& wait = led_.wait;
  if (wait.member && node_.stable() < wait.index) {
    wait.member = blocker;
    if (now - wait.since >= LateMembers::kWaitMin) find_late_members(now, wait);
    return;
  }
  if (!wait.late.empty()) led_.late_members.add(now, wait.late, now - wait.since);
  if (wait.member && now - wait.since > node_.timeouts().delay_min) count_wait(now, wait);
  wait = {blocker, blocker ? node_.replica().commit() : LogIndex(), now};
}

// This pass has read all answers, so a pause of the leader makes no member late.
void Availability::find_late_members(Instant now, Wait& wait) const {
  const lease::LeaderLease& leases = node_.leases().leader();
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (server.id != node_.id() && leases.match(server.id) < wait.index &&
        leases.leased(now, server.id)) {
      wait.late.insert(server.id);
    }
  }
}

std::vector<NodeId> Availability::late_members(Instant now) const {
  if (!leads()) return {};
  const consensus::Configuration& members = node_.replica().latest();
  const bool is_fleet = members.servers.size() >= LateMembers::kFleetMembersMin;
  return led_.late_members.worst(now, [&](NodeId id) {
    return members.find(id) != nullptr && (is_fleet || !has_vote(id)) &&
           !membership_.admission().silent(now, id) && node_.leases().leader().wants_lease(id);
  });
}

void Availability::count_wait(Instant now, const Wait& wait) {
  const Timeouts& timeouts = node_.timeouts();
  const auto found = led_.members.find(wait.member);
  if (found == led_.members.end()) return;
  Watched& member = found->second;
  const Duration length = now - wait.since;
  if (!node_.leases().leader().has_entered(wait.member)) return;  // a wait for old leases (R4)
  if (length - noticeable_delay() <= node_.round_trips().lowest_of(wait.member)) return;
  member.delay.add(now, length);
  const bool is_slow = member.delay.since(now - timeouts.delay_window) >= timeouts.member_delay_max;
  const bool outlasted_lease = node_.leases().leader().match(wait.member) < wait.index;
  if (is_slow) member.slow_until = now + timeouts.delay_window;
  // One stall can outlast a short grant. It lengthens the next ones, so it needs no back-off unless
  // it goes on for a whole lease (watch_leases).
  const bool was_short = node_.leases().leader().has_short_grant(wait.member);
  if (outlasted_lease && was_short) member.missed = wait.index;
  if (is_slow || (outlasted_lease && !was_short) || length >= node_.leases().times().lag)
    back_off(now, wait.member, member);
}

void Availability::back_off(Instant now, NodeId id, Watched& member) {
  if (!backoffs_.begin(member.name, node_.leases().times())) return;
  node_.leases().leader().withhold(id, now + backoffs_.credit(member.name, {}));
  node_.log().info("writes have waited for " + member.name +
                   ", which gets no read lease until it keeps up");
}

void Availability::watch_leases(Instant now, Duration elapsed) {
  const Timeouts& timeouts = node_.timeouts();
  lease::LeaderLease& leases = node_.leases().leader();
  for (auto& [id, member] : led_.members) {
    if (member.missed && leases.match(id) >= member.missed) member.missed = {};
    if (member.missed && member.progress.stalled_for() >= node_.pace().lease) {
      member.missed = {};
      back_off(now, id, member);
    }
    if (leases.lags(id) || member.progress.stalled_for() >= noticeable_delay()) {
      member.prompt_from = now + timeouts.lag;
    }
    const Duration kept_up = now >= member.prompt_from ? elapsed : Duration();
    if (const Duration remaining = backoffs_.credit(member.name, kept_up); remaining > Duration()) {
      leases.withhold(id, now + std::max(remaining, timeouts.progress_gap_max));
    }
    const bool is_absent = member.progress.unanswered_for() >= timeouts.silence;
    const bool grants_leases = node_.leases().times().on && node_.leases().is_guarded();
    const bool lacks_lease = grants_leases && !leases.leased(now, id) && !is_absent &&
                             (leases.wants_lease(id) || !takes_no_lease(description_of(id)));
    member.unleased_for = lacks_lease ? member.unleased_for + elapsed : Duration();
  }
}

// ---- receivers of snapshots ----

void Availability::watch_backpressure(Instant now, Duration elapsed) {
  const Timeouts& timeouts = node_.timeouts();
  const NodeId slowest = backpressure_.slowed_by();
  if (slowest && backpressure_.window(node_.context(now)) == 0) {
    led_.backpressure[slowest].add(now, elapsed);
  }
  for (auto next = led_.backpressure.begin(); next != led_.backpressure.end();) {
    const NodeId receiver = next->first;
    const Duration delay = next->second.since(now - timeouts.delay_window);
    next = delay == Duration() ? led_.backpressure.erase(next) : std::next(next);
    if (delay < timeouts.member_delay_max || description_of(receiver).empty()) continue;
    if (must_catch_up(now, receiver) || !led_.outpaced.insert(receiver).second) continue;
    node_.log().warning("the link to " + name_of(receiver) +
                        " is slower than the writes; it can catch up only when there are fewer");
  }
  std::erase_if(led_.outpaced, [&](NodeId receiver) {
    const bool is_over = description_of(receiver).empty() || must_catch_up(now, receiver) ||
                         node_.replica().match(receiver) >= node_.stable();
    if (is_over) led_.backpressure.erase(receiver);
    return is_over;
  });
}

void Availability::watch_receivers(Instant now) {
  const consensus::Replica& replica = node_.replica();
  const NodeId slowest = backpressure_.slowed_by();
  for (auto& [id, member] : led_.members) {
    // A wait also ends with its member's silence, because that may return with another link.
    const bool has_caught_up = replica.match(id) >= node_.stable() ||
                               membership_.admission().keeps_up(id, replica) ||
                               membership_.admission().silent(now, id);
    member.receiver_wait.observe({.now = now,
                                  .log_bytes = replica.log().total_bytes(),
                                  .is_outpaced = led_.outpaced.contains(id),
                                  .are_writes_slowed = static_cast<bool>(slowest),
                                  .is_slowest = slowest == id,
                                  .has_caught_up = has_caught_up},
                                 node_.timeouts());
  }
}

bool Availability::must_catch_up(Instant now, NodeId receiver) const {
  const auto found = led_.members.find(receiver);
  return (found != led_.members.end() && found->second.receiver_wait.do_writers_wait()) ||
         restores_a_voter(now, receiver);
}

std::string Availability::description_of(NodeId id) const {
  if (const consensus::Server* server = node_.replica().latest().find(id)) {
    return server->description;
  }
  for (const Admission::Candidate& joiner : membership_.admission().candidates(node_.replica())) {
    if (joiner.id == id) return joiner.description;
  }
  return {};
}

std::string Availability::name_of(NodeId id) const {
  const auto description = decode_description(description_of(id));
  return description ? description->name : node_.peers().address_of(id);
}

bool Availability::restores_a_voter(Instant now, NodeId receiver) const {
  const auto is_working_voter = [&](const consensus::Server& server) {
    return server.role == consensus::Role::kVoter && server.id != receiver &&
           (server.id == node_.id() || !membership_.admission().stalled(now, server.id));
  };
  const auto working = std::ranges::count_if(node_.replica().latest().servers, is_working_voter);
  // A voter that is down may have lost its vote already.
  const auto is_missing = [&](const consensus::Server& server) {
    return server.id != receiver && server.id != node_.id() &&
           membership_.admission().stalled(now, server.id) && may_vote(server.description);
  };
  // A complete, odd set of voters tolerates no further failure with one more.
  const bool is_complete = working >= 3 && working % 2 == 1 &&
                           std::cmp_equal(working, node_.replica().latest().voters()) &&
                           std::ranges::none_of(node_.replica().latest().servers, is_missing);
  return !is_complete && may_vote(description_of(receiver)) &&
         std::cmp_less(working, node_.machine().parameters().voters_max);
}

void Availability::on_message(Instant now, const Peer& from, const Heading& heading,
                              const DataDropped& told) {
  if (!node_.accepts_from_member(from, heading) || !leads() || told.term != led_.term) return;
  const auto found = led_.members.find(from.id);
  if (found != led_.members.end()) found->second.receiver_wait.on_data_dropped(now);
}

}  // namespace ram::node
