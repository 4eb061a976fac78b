// Progress: which members receive what the leader sends, and the leader's silence without a
// majority.

#include "node/progress/availability.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "base/slowest_link.h"
#include "consensus/entry_log.h"

namespace ram::node {

void Availability::on_leader_change() {
  led_ = {};
  impairments_.clear();
}

bool Availability::has_vote(NodeId id) const {
  const consensus::Server* server = node_.replica().latest().find(id);
  return server != nullptr && server->role == consensus::Role::kVoter;
}

void Availability::sample(Instant now) {
  const Timeouts& timeouts = node_.timeouts();
  const Instant before = std::exchange(sampled_, now);
  const bool is_first = std::exchange(deadline_, now + timeouts.progress_gap_max) == kNever;
  const Duration gap = is_first ? Duration() : std::max(now - before, Duration());
  measure_own_delay(now, gap);
  backoffs_.age(gap, node_.leases().times());
  if (!node_.leads()) return watch_entry_bytes(now, before);
  Duration elapsed = std::exchange(led_.term, node_.replica().term()) ? gap : Duration();
  if (elapsed > node_.pace().own_pause) {
    led_.wait.since = std::min(led_.wait.since + gap, now);
    // A part of the pause counts, or a leader under a CPU quota would renew a stalled member's
    // lease for ever.
    elapsed = node_.pace().heartbeat;
    node_.leases().leader().skip_pause(now, gap - elapsed);
  }
  follow_members();
  observe_members(now, elapsed);
  if (!leads()) return;
  query_members(now);
  watch_leases(now, elapsed);
  watch_receivers(now);
  watch_backpressure(now, elapsed);
  watch_probe(now, elapsed);
  if (is_starved()) hand_over(now, "is starved of CPU time");
  if (node_.options().avoid_leading || !node_.leases().is_guarded()) yield_leadership(now);
  publish(now);
}

// A large entry can fill the network's queues, so that the leader's heartbeats are lost.
void Availability::watch_entry_bytes(Instant now, Instant previous_sample) {
  const NodeId leader = node_.leader();
  const NodeId sender = node_.peers().incarnations().incarnation_of(leader);
  const uint64_t bytes = leader ? network_.bytes_received(sender, Lane::kLog).value_or(0) : 0;
  const uint64_t before = std::exchange(leader_bytes_, bytes);
  // The pings of read barriers take the log lane too. They must not delay an election.
  constexpr uint64_t kPingBytesMax = 192;  // with the frame's header, and TLS
  const uint64_t of_pings = std::exchange(pings_, 0) * kPingBytesMax;
  // The first count of a connection is its handshake.
  if (before == 0 || bytes <= before + of_pings) return;
  // A whole entry has restarted the timer already, at its exact time. And a leader that has stopped
  // its heartbeats must not keep its followers by other messages.
  const Instant heard = node_.replica().leader_heard();
  if (heard > previous_sample || other_log_message_ >= heard) return;
  node_.replica().on_entry_bytes(now);
}

void Availability::follow_members() {
  const consensus::Configuration& latest = node_.replica().latest();
  std::erase_if(led_.members, [&](const auto& one) { return latest.find(one.first) == nullptr; });
  for (const consensus::Server& server : latest.servers) {
    if (server.id == node_.id() || led_.members.contains(server.id)) continue;
    led_.members[server.id].name = name_of(server.id);
  }
}

void Availability::observe_members(Instant now, Duration elapsed) {
  const consensus::Replica& replica = node_.replica();
  for (auto& [id, member] : led_.members) {
    const LogIndex match = replica.match(id);
    member.progress.observe({.now = now,
                             .elapsed = elapsed,
                             .echo = node_.leases().leader().echo(id),
                             .match = match,
                             .sent = is_silent() ? led_.silent_after : replica.last(),
                             .transfer_time = transfer_time(match),
                             .commit = replica.commit()});
    membership_.set_stalled_for(id, member.progress.stalled_for());
  }
  watch_majority(now);
}

// A new leader knows no match of a member that is already installing a snapshot.
bool Availability::needs_snapshot(NodeId member) const {
  const LogIndex match = node_.replica().match(member);
  if (match) return match < node_.replica().log().offset();
  const auto found = led_.members.find(member);
  return found != led_.members.end() &&
         found->second.progress.last_answer().counts == ProgressAnswer::Counts::kSnapshot;
}

bool Availability::is_behind(Instant now, NodeId member) const {
  if (membership_.admission().stalled(now, member)) return true;
  const auto found = led_.members.find(member);
  return found != led_.members.end() &&
         found->second.progress.lag() >= node_.timeouts().election_max;
}

bool Availability::is_receiving(Instant now, NodeId member) const {
  const auto found = led_.members.find(member);
  return found != led_.members.end() &&
         now < found->second.progress.log_bytes_seen() + node_.timeouts().missed_heartbeats;
}

// One link may have to carry the same entries for all members.
Duration Availability::transfer_time(LogIndex match) const {
  const consensus::EntryLog& log = node_.replica().log();
  const size_t bytes = match < log.offset() ? kRecordBytesMax : log.bytes_after(match);
  return carried_in(node_.replica().latest().servers.size() * std::min(bytes, kRecordBytesMax));
}

void Availability::watch_majority(Instant now) {
  const consensus::Configuration& latest = node_.replica().latest();
  const Duration patience = node_.pace().first_turn;
  size_t answering = latest.voters();
  size_t progressing = latest.voters();
  for (const auto& [id, member] : led_.members) {
    if (!has_vote(id)) continue;
    const MemberProgress& progress = member.progress;
    const bool answers = progress.unanswered_for() < node_.timeouts().missed_heartbeats;
    // Snapshots come from any member, so another leader would not help.
    const bool installs =
        answers && progress.last_answer().counts == ProgressAnswer::Counts::kSnapshot;
    // Another leader would not help with a full or slow disk either, and this one can still serve
    // reads.
    const bool is_full = answers && node_.full_until().contains(id);
    const bool syncs = answers && node_.replica().is_syncing(id);
    if (!answers) --answering;
    if (progress.stalled_for() >= patience && !installs && !is_full && !syncs) --progressing;
  }
  const bool others_can_elect = latest.voters() > latest.majority();
  if (progressing >= latest.majority() || !others_can_elect) {
    led_.retried = kNever;
    if (!is_silent()) return;
    unfit_until_ = Instant::min();
    end_silence(now);
    return;
  }
  const bool is_cut_off = answering < latest.majority();
  const bool is_back = std::exchange(led_.was_cut_off, is_cut_off) && !is_cut_off;
  if (!is_cut_off) unfit_until_ = now + node_.timeouts().lag_backoff_max;
  if (!is_silent()) {
    if (led_.retried == kNever || now - led_.retried >= patience) fall_silent();
  } else if ((led_.may_retry || is_back) && led_.retried == kNever) {
    led_.retried = now;
    end_silence(now);
  }
}

// A leader that stepped down instead could win again with its longer log, and would force an
// election whenever its only living follower pauses.
void Availability::fall_silent() {
  led_.silent_after = node_.replica().last();
  led_.may_retry = false;
  node_.log().info(
      "no majority of the voters makes progress; this leader stops its heartbeats, so that the "
      "others can elect another");
}

void Availability::end_silence(Instant now) {
  led_.silent_after = {};
  node_.log().info("this leader sends heartbeats again");
  for (auto& [id, member] : led_.members) {
    if (const std::optional<LogIndex> kept = std::exchange(member.withheld_after, std::nullopt)) {
      node_.replica().lost(now, id, *kept);
    }
  }
}

bool Availability::withholds(NodeId to, const consensus::Message& message) {
  if (!leads()) return false;
  const auto* append = std::get_if<consensus::AppendEntries>(&message);
  if (append == nullptr) return std::holds_alternative<consensus::InstallSnapshot>(message);
  const auto found = led_.members.find(to);
  if (found != led_.members.end() && !append->entries.empty()) {
    std::optional<LogIndex>& after = found->second.withheld_after;
    after = std::min(after.value_or(append->previous), append->previous);
  }
  return true;
}

// A healthy cluster needs no queries, because its members acknowledge entries and heartbeats.
void Availability::query_members(Instant now) {
  const bool may_hand_over = is_starved() || led_.probe.origin;
  for (const auto& [id, member] : led_.members) {
    const bool answers = member.progress.unanswered_for() < node_.timeouts().silence;
    const bool may_take_over = may_hand_over || membership_.succession().should_yield_to(now, id);
    if (is_silent() || (answers && (member.progress.is_waiting() || may_take_over))) {
      node_.peers().post_to(id, ProgressQuery{led_.term, now});
    }
  }
}

void Availability::on_message(Instant now, const Peer& from, const Heading& heading,
                              const ProgressQuery& query) {
  if (!node_.accepts(heading) || query.term != node_.replica().term()) return;
  const bool is_unfit = own_delay_sum_ >= node_.timeouts().member_delay_max || now < unfit_until_;
  ProgressAnswer answer{.term = query.term, .echo = query.sent, .is_unfit_to_lead = is_unfit};
  const auto count = [&](ProgressAnswer::Counts what, std::optional<uint64_t> bytes) {
    if (bytes) answer.counts = what;
    answer.bytes = bytes.value_or(0);
  };
  if (node_.replica().installing()) {
    count(ProgressAnswer::Counts::kSnapshot, network_.bytes_received(NodeId(), Lane::kBulk));
  } else if (node_.peers().heard_directly(now, from.id)) {
    count(ProgressAnswer::Counts::kLog, network_.bytes_received(heading.sender(), Lane::kLog));
  }
  node_.peers().post_to(from.id, answer);
}

void Availability::on_message(Instant now, const Peer& from, const Heading& heading,
                              const ProgressAnswer& answer) {
  if (!node_.accepts(heading) || !leads() || answer.term != led_.term) return;
  if (answer.counts == ProgressAnswer::Counts::kPadding) {
    if (led_.probe.origin && has_vote(from.id)) led_.probe.arrived.insert(from.id);
    return;
  }
  if (answer.echo > now) return;
  const auto found = led_.members.find(from.id);
  if (found == led_.members.end()) return;
  Watched& member = found->second;
  member.receiver_wait.on_answer(member.progress.last_answer(), answer);
  member.progress.on_answer(answer);
}

}  // namespace ram::node
