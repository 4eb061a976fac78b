// How a NodeCore keeps cluster time, and expires keys by it (cluster_clock.h, expiry.h).

#include <algorithm>
#include <string>
#include <utility>

#include "consensus/entry_log.h"
#include "machine/record.h"
#include "node/expiry/overdue_keys.h"
#include "node/node_core.h"
#include "value/answer.h"

namespace ram::node {

using consensus::EntryKind;
using std::chrono::milliseconds;

// Returns the latest timestamp, applied or not. Timestamps never decrease along the log.
ElapsedMs NodeCore::stamp_in_log() const {
  ElapsedMs stamp = node_.machine().elapsed();
  const consensus::EntryLog& log = node_.replica().log();
  for (LogIndex index = node_.applied().next(); index <= log.last(); ++index) {
    if (log.at(index).kind != EntryKind::kRecord) continue;
    stamp = std::max(stamp, machine::RecordReader(log.at(index).payload.view()).header().elapsed);
  }
  return stamp;
}

// The reading of the clock that cluster time is measured by.
Duration NodeCore::read_raw_clock() {
  const Clock& clock = node_.clock();
  if (!node_.options().count_downtime) return clock.raw();
  const Instant before = clock.now();
  const Duration raw = clock.raw();
  const Duration slept = suspends_.look(before, raw, clock.now());
  if (slept > Duration::zero() && node_.slot().current().has_deadlines()) {
    node_.log().info("this node did not run for " +
                     std::to_string(slept / std::chrono::seconds(1)) +
                     " s; TTLs count that time, because of --count-downtime");
  }
  return raw + suspends_.total();
}

// Returns the current cluster time. Requires: this node leads, or has led in the current term.
ElapsedMs NodeCore::count_time() {
  const Duration raw = read_raw_clock();
  if (const Term term = node_.replica().term(); !cluster_clock_.has_led_in(term)) {
    const Term last = node_.replica().term_at(node_.replica().barrier().previous());
    const ElapsedMs stamped = stamp_in_log();
    const ElapsedMs by_wall{static_cast<int64_t>(stamped) + count_downtime().count()};
    // TimeEstimate starts at 0 and ignores an unchanged time, so readers would not count on from 0.
    cluster_clock_.lead(
        term, std::max({cluster_clock_.measure(last, stamped, raw), by_wall, ElapsedMs(1)}), raw);
    publish_time();
  }
  return cluster_clock_.now(raw);
}

// How far a new leader moves cluster time past the log's last stamp, by its wall clock. That clock
// may be wrong, so a node that has been able to measure the time does not ask it.
milliseconds NodeCore::count_downtime() {
  if (cluster_clock_.has_heard() || !may_have_ttls()) return {};
  machine::WallStamps stamps = node_.machine().stamps();
  const consensus::EntryLog& log = node_.replica().log();
  for (LogIndex index = node_.applied().next(); index <= log.last(); ++index) {
    if (log.at(index).kind != EntryKind::kRecord) continue;
    stamps.add(machine::RecordReader(log.at(index).payload.view()).header().time);
  }
  const WallMs stamp = stamps.last_write(node_.clock().wall());
  const milliseconds gap(static_cast<int64_t>(node_.clock().wall()) - static_cast<int64_t>(stamp));
  if (stamp <= WallMs(0) || gap <= kDowntimeMin) return {};
  const bool counts = node_.options().count_downtime;
  node_.log().info("the last write was " + std::to_string(gap / std::chrono::seconds(1)) +
                   " s ago by this node's wall clock; " +
                   (counts ? "TTLs count that time, because of --count-downtime"
                           : "without --count-downtime, TTLs omit the time before its start"));
  return counts ? gap : milliseconds();
}

// The log's entries from `from` on are new. A stamp also announces the time of its leader, and
// members need that before they have applied it.
void NodeCore::note_stamps(LogIndex from) {
  const consensus::EntryLog& log = node_.replica().log();
  for (LogIndex index = log.last(); index >= from && log.has(index); index = index.previous()) {
    const consensus::LogEntry& entry = log.at(index);
    if (entry.kind != EntryKind::kRecord) continue;
    const Duration raw = read_raw_clock();
    cluster_clock_.on_stamps(raw);
    if (entry.term <= cluster_clock_.told_in()) return;
    // An entry from this node's disk, or from an earlier leader, says nothing about the present.
    if (!node_.leader() || entry.term < node_.replica().term()) return;
    const ElapsedMs stamp = machine::RecordReader(entry.payload.view()).header().elapsed;
    cluster_clock_.hear(entry.term, stamp, raw);
    return publish_time();
  }
}

// A lease or a write may arrive before the next pass.
void NodeCore::publish_time() {
  node_.slot().set_time(time_known());
  node_.slot().check_expiry();
}

// Counts the records that are not yet applied, too.
bool NodeCore::may_have_ttls() const {
  if (node_.slot().current().has_deadlines()) return true;
  const consensus::EntryLog& log = node_.replica().log();
  for (LogIndex index = node_.applied().next(); log.has(index); ++index) {
    if (log.at(index).kind == EntryKind::kRecord) return true;
  }
  return false;
}

// While this holds, the node cannot tell which keys are overdue, and serves no reads. It ends with
// the leader's first stamp, or with a heartbeat if that leader cannot write one.
bool NodeCore::may_have_missed_downtime() const {
  return cluster_clock_.told_in() < node_.replica().term() && may_have_ttls();
}

// Whether an outage has just ended, so that a write could renew a key that expired during it. An
// ordinary failover is shorter, and must refuse no write.
bool NodeCore::is_ending_outage() const {
  if (!may_have_missed_downtime() || !node_.slot().current().has_deadlines()) return false;
  return cluster_clock_.silence(node_.clock().raw() + suspends_.total()) >
         std::max<Duration>(kDowntimeMin, node_.timeouts().no_quorum);
}

// The cluster time that replies use. At a follower, it is as old as the leader's last announcement.
ElapsedMs NodeCore::time_known() const {
  return std::max(node_.machine().elapsed(), cluster_clock_.told());
}

// Announces cluster time with each heartbeat, so that the next leader continues from it. A leader
// that has lost its quorum goes on until the next term: the other voters may be down or frozen, and
// unable to measure the outage. Requires: as count_time().
void NodeCore::tell_time() {
  if (!node_.slot().current().has_deadlines()) return;
  const ClusterTime told{node_.replica().term(), count_time()};
  if (node_.leads()) cluster_clock_.hear(told.term, told.time, read_raw_clock());
  for (const consensus::Server& server : node_.replica().latest().servers) {
    const bool needs_it = node_.leads() || server.role == consensus::Role::kVoter;
    if (server.id != node_.id() && needs_it) node_.peers().post_to(server.id, told);
  }
}

// Appends a timestamp if keys have TTLs and the log is more than `lag_max` behind cluster time. The
// record raises the cluster level to its current value, so it changes nothing and needs no session.
// Requires: this node leads.
void NodeCore::log_time(Instant now, milliseconds lag_max) {
  // A new leader stamps the downtime for keys that it has not yet applied, too.
  if (!(lag_max.count() == 0 ? may_have_ttls() : node_.slot().current().has_deadlines())) return;
  if (membership_.is_handing_over()) return;
  const int64_t lag = static_cast<int64_t>(count_time()) - static_cast<int64_t>(stamp_in_log());
  if (lag <= lag_max.count()) return;
  SharedBytes record(machine::encode_raise(node_.id(), node_.machine().level(),
                                           node_.machine().parameters().order));
  submit_record(now, record);
}

// Queues the removal of the overdue keys that `transaction` names, which is queued next.
void NodeCore::remove_overdue(std::string_view transaction, const WriteGroup& group,
                              bool is_reserved) {
  OverdueKeys overdue(node_.slot());
  overdue.check_transaction(transaction);
  for (std::string& removal : overdue.take_removals()) {
    const WriteSurvey survey = estimator_.survey(node_.slot().current(), removal);
    own_.add(
        std::move(removal), group.deadline, [](const Status&, const value::Reply*) {},
        /*allow_oom=*/false, is_reserved, group.queueing, survey);
  }
}

// At the leader, proposes the next removals of expired keys. Requires: own records may be sent.
void NodeCore::remove_due(Instant now, const OwnRecords::Send& carry) {
  if (!node_.leads() || !node_.replica().barrier_committed() || membership_.departure().closed())
    return;
  const auto done = [this](const Status& status, const value::Reply*) {
    expiry_.ended();
    node_.wake_if(status.ok());  // after a failure, the next pass is soon enough
  };
  for (std::string& removal :
       expiry_.next_round(node_.slot().current(), node_.machine().expired_keys(),
                          node_.machine().field_ttls_set(), now, count_time())) {
    if (log_admission_.admit_round(now, removal)) {
      own_.send_first(now, std::move(removal), done, carry);
    } else {
      expiry_.ended();
    }
  }
}

void NodeCore::on_message(Instant, const Peer& from, const Heading& heading,
                          const ClusterTime& told) {
  // Only the node that has led in a term announces a time for it.
  const bool is_accepted = node_.has_replica() && node_.leader()
                               ? node_.accepts(heading) && from.id == node_.leader()
                               : node_.accepts_from_member(from, heading);
  if (!is_accepted || told.term != node_.replica().term()) return;
  cluster_clock_.hear(told.term, told.time, read_raw_clock());
  publish_time();
}

}  // namespace ram::node
