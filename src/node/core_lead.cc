// What a NodeCore does after an election, and with each heartbeat.

#include <algorithm>
#include <string>
#include <utility>

#include "base/slowest_link.h"
#include "machine/record.h"
#include "node/expiry/stamp_interval.h"
#include "node/node_core.h"
#include "node/peer/member_description.h"

namespace ram::node {

void NodeCore::report_quorum(Instant now) {
  node_.leader_watch().listen(now, node_.replica(), node_.timeouts().own_pause);
  const bool lost = node_.is_member() && node_.no_quorum(now);
  if (!node_.leader_watch().on_quorum(lost)) return;
  reporter_.look_at_members(now);
  if (!lost) return node_.log().info("a majority of the voters is reachable again");
  node_.log().error(
      "no leader for four election timeouts, and writes and reads are refused until there is "
      "one: " +
      reporter_.why_no_quorum(now));
}

// Tells the parts if the leader or the term has changed since the previous pass.
void NodeCore::follow_leadership(Instant now) {
  LeaderWatch& watch = node_.leader_watch();
  const consensus::Replica& replica = node_.replica();
  if (!watch.is_news(replica)) return;
  const bool begins = watch.begins(replica);
  const std::string term = std::to_string(replica.term().value);
  leadership_ = {ReservationGrants(node_.options().limits.held_bytes, grants().totals())};
  snapshots_.backpressure().on_leadership(node_.context(now), watch.led(), begins);
  if (begins) {
    node_.log().info("this node leads, term " + term);
    // The winner has every stable entry, unless a faulty peer has told it a higher index.
    node_.set_stable(std::min(node_.stable(), node_.log_end().last));
    level_.on_elected(now);
    failover_.on_elected(now);
    expiry_.restart();
    outbox_.restart();
  } else if (!node_.leads() && node_.leader() && node_.leader() != watch.leader()) {
    node_.log().info("following the leader at " + node_.peers().address_of(node_.leader()) +
                     ", term " + term);
  }
  shard_log_.stop();
  membership_.on_leader_change(now, begins);
  availability_.on_leader_change();
  watch.note(replica);
  reporter_.look_at_members(now);
  // Requests to the previous leader may be lost.
  reads_.asker().ask_again(kNever);
  own_.doubt();
  own_reservations_.on_leader_change();
  snapshots_.report_transfers(now);
  if (begins) raise_revision_to_clock(now);
  // The time that this node has measured must reach the log, and through it the members.
  if (begins) log_time(now, {});
  if (begins && !waits_for_disk()) log_adopted_options(now);
}

// The periodic work, in three steps: that of any node, of a node with a replica, and of the leader.
// The leader's step comes last, so that it decides on what the other two have just refreshed.
// Within a step, the order of the calls is the order of their messages and log records.
void NodeCore::heartbeat(Instant now) {
  beat_as_any_node(now);
  if (!node_.has_replica()) return;
  beat_as_replica(now);
  if (node_.leader_watch().leads(node_.replica())) {
    beat_as_leader(now);
  } else {
    level_.watch_level(now);  // the leader does this after its membership changes
    if (cluster_clock_.has_led_in(node_.replica().term())) tell_time();
  }
}

// Looks for a cluster, keeps a snapshot fetch going, and looks after memory.
void NodeCore::beat_as_any_node(Instant now) {
  membership_.beat(now, [&] { return reporter_.status(now).waiting_for; });
  snapshots_.keep_fetching(now);
  follow_shares(now);
  compactor_.beat(now);
}

// Refreshes this node's view of the members and of its limits, and then repeats the requests that
// may have been lost. Requires: a replica.
void NodeCore::beat_as_replica(Instant now) {
  if (!node_.slot().has_data()) beat_without_data(now);
  node_.slot().current().seal_if_idle();
  // Over a long time, a slewed clock would look like a suspend.
  if (node_.options().count_downtime) (void)read_raw_clock();
  incarnations_.check_own(now);
  ephemeral_.beat();
  watch_use(now);
  failover_.beat(now);
  node_.replica().review_election(
      [&](NodeId voter) { return availability_.is_heard(now, voter, node_.timeouts().silence); });
  reporter_.look_at_members(now);
  memory_.look(node_.replica().latest(), node_.slot().current(), node_.log());
  memory_.look_for_silent_limit(node_.replica().latest(), node_.slot().current(),
                                [this](NodeId id) { return reporter_.is_reachable(id); });
  waiters_.set_memory_limit(memory_.limit().bytes);
  listeners_.set_memory_limit(memory_.limit().bytes);
  usage_sharing_.beat();
  disk_reports_.beat(now, [&](NodeId voter) {
    const Obstacle obstacle = reporter_.obstacle_of(now, *node_.replica().latest().find(voter));
    return obstacle != Obstacle::kUnreachable && obstacle != Obstacle::kSnapshot;
  });
  snapshots_.keep_sending(now);
  reads_.asker().ask_again(now - node_.timeouts().resend_message);
  // Long ones take their time: to the leader, and from there to all others, perhaps on one link.
  const size_t ways = node_.replica().latest().servers.size();
  const Duration carried =
      carried_in(ways * own_.in_flight_bytes()) + node_.timeouts().resend_records;
  if (own_.in_flight() > 0 && !node_.leads() && node_.peers().has_log_backlog(node_.leader())) {
    records_in_transit_ = now;
  }
  // Records that wait for a long reservation, or for an even slower link, are not lost.
  if (const Instant sent = std::max({own_.oldest_sent(), last_renewal_, records_in_transit_});
      sent != kNever && now - sent >= carried) {
    own_.doubt();
  }
  availability_.watch_own_writes(own_, node_.machine().is_stopped() || now < writes_wait_until() ||
                                           node_.silence(now) >= node_.timeouts().silence);
  replication_waits_.ask(node_.context(now));
  recovery_.beat(now);
  membership_.meetings().beat(now,
                              [this](NodeId member) { return reporter_.is_reachable(member); });
  beat_shards(now);
  admin_.ask_leader(now);
  const bool leads = node_.leads() && node_.leader_watch().led();
  for (const NodeId rerouted : node_.peers().beat(now, leads)) resend_to(now, rerouted);
  subscriber_counts_.beat(now);
}

// Forgets former members, changes the membership, and announces cluster time. The records at the
// end are left to a later heartbeat while the disk is behind. Requires: this node leads.
void NodeCore::beat_as_leader(Instant now) {
  leadership_.rounds.keep(node_.replica().latest());
  outbox_.keep(node_.replica().latest());
  std::erase_if(leadership_.forwarded, [&](const auto& origin) {
    return find_incarnation(node_.replica().latest(), origin.first) == nullptr;
  });
  membership_.beat_changes(now, [&](SharedBytes& record) { submit_record(now, record); });
  level_.watch_level(now);
  if (persistence_) persistence_->leader().beat(now, membership_, disk_reports_);
  tell_time();
  if (waits_for_disk()) return;
  if (log_admission_.admits_timestamp(is_any_stopping(node_, membership_.departure(), now))) {
    log_time(now, stamp_interval(node_, membership_.departure(), now));
  }
  log_adopted_options(now);
  close_sessions(now);
}

void NodeCore::close_sessions(Instant now) {
  // What is held back while leadership moves may be dropped.
  if (!node_.replica().barrier_committed() || node_.replica().changing() ||
      membership_.is_handing_over())
    return;
  // Records from before the change may still create ephemeral keys, which need their session.
  if (node_.applied() < node_.replica().committed_configuration_index()) return;
  std::erase_if(leadership_.closing,
                [&](NodeId origin) { return node_.machine().sessions().find(origin) == nullptr; });
  for (const auto& [origin, session] : node_.machine().sessions().all()) {
    if (find_incarnation(node_.replica().committed(), origin) != nullptr ||
        leadership_.closing.contains(origin))
      continue;
    // What its owners left is found by its session.
    if (rows_of(node_.slot().current(), origin) > 0) continue;
    leadership_.closing.insert(origin);
    SharedBytes record(machine::encode_close_session(origin));
    submit_record(now, record);
  }
}

}  // namespace ram::node
