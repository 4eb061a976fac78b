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

// Returns the current cluster time. Requires: this node leads.
ElapsedMs NodeCore::count_time() {
  const Duration raw = node_.clock().raw();
  if (const Term term = node_.replica().term(); !cluster_clock_.leads_in(term)) {
    const Term last = node_.replica().term_at(node_.replica().barrier().previous());
    const ElapsedMs stamped = stamp_in_log();
    // TimeEstimate starts at 0 and ignores an unchanged time, so readers would not count on from 0.
    cluster_clock_.lead(term, last, std::max(stamped, ElapsedMs(1)), raw);
    if (const milliseconds gap = count_downtime(); gap.count() > 0) {
      const auto counted = static_cast<int64_t>(stamped) + gap.count();
      cluster_clock_.lead(term, last, ElapsedMs(counted), raw);
    }
  }
  if (node_.options().count_downtime) count_freeze(raw);
  return cluster_clock_.now(raw, node_.timeouts().silence);
}

// A leader that was frozen or suspended may continue in its term. It does not ask the wall clock,
// since a step of that clock must expire nothing.
void NodeCore::count_freeze(Duration raw) {
  const Duration gap = cluster_clock_.count_freeze(raw, node_.clock().now());
  if (gap == Duration::zero()) return;
  // The freeze may have begun after `raw` was read, and the next reading must not count it again.
  (void)cluster_clock_.now(node_.clock().raw(), /*absence=*/Duration::zero());
  if (!node_.slot().current().has_deadlines()) return;
  node_.log().info("this node did not run for " + std::to_string(gap / std::chrono::seconds(1)) +
                   " s; TTLs count that time, because of --count-downtime");
}

// How far a new leader moves cluster time past the log's last stamp.
milliseconds NodeCore::count_downtime() {
  machine::WallStamps stamps = node_.machine().stamps();
  // A restarted node may not have applied the writes that set TTLs.
  bool may_have_ttls = node_.slot().current().has_deadlines();
  const consensus::EntryLog& log = node_.replica().log();
  for (LogIndex index = node_.applied().next(); index <= log.last(); ++index) {
    if (log.at(index).kind != EntryKind::kRecord) continue;
    stamps.add(machine::RecordReader(log.at(index).payload.view()).header().time);
    may_have_ttls = true;
  }
  const WallMs stamp = stamps.last_write(node_.clock().wall());
  if (!may_have_ttls || stamp <= WallMs(0)) return {};
  const milliseconds gap(static_cast<int64_t>(node_.clock().wall()) - static_cast<int64_t>(stamp));
  const bool counts = node_.options().count_downtime;
  // Without --count-downtime, timestamps may be rare. Time that a leader has announced since the
  // last one was not an outage.
  const milliseconds announced(static_cast<int64_t>(time_known()) -
                               static_cast<int64_t>(node_.machine().elapsed()));
  if ((counts ? gap : gap - announced) <= ClusterClock::kDowntimeMin) return {};
  node_.log().info("the last write was " + std::to_string(gap / std::chrono::seconds(1)) +
                   " s ago by this node's wall clock; " +
                   (counts ? "TTLs count that time, because of --count-downtime"
                           : "TTLs do not count an outage without --count-downtime"));
  return counts ? gap : milliseconds();
}

// Members need a new leader's time for their first lease or read barrier, which can come before its
// stamp is applied. Requires: --count-downtime, as do the next two.
bool NodeCore::is_telling_downtime() const {
  return node_.leads() && node_.applied_term() != node_.replica().term();
}

// While this holds, the node cannot tell which keys are overdue, and serves no reads. It ends with
// a heartbeat, also if the leader lacks the option or cannot write its stamp.
bool NodeCore::may_have_missed_downtime() const {
  const Term term = node_.replica().term();
  if (cluster_clock_.told_in() >= term) return false;
  return node_.applied_term() < term || node_.slot().current().has_deadlines();
}

// Whether an outage has just ended, so that a write could renew a key that expired during it. The
// wall clock distinguishes that from an ordinary failover, in which no write may be refused.
bool NodeCore::is_ending_outage() const {
  if (!may_have_missed_downtime() || !node_.slot().current().has_deadlines()) return false;
  const WallMs wall = node_.clock().wall();
  const WallMs stamp = node_.machine().stamps().last_write(wall);
  return milliseconds(static_cast<int64_t>(wall) - static_cast<int64_t>(stamp)) >
         ClusterClock::kDowntimeMin;
}

// The cluster time that replies use. At a follower, it is as old as the leader's last announcement.
ElapsedMs NodeCore::time_known() const {
  return std::max(node_.machine().elapsed(), cluster_clock_.told());
}

// Announces cluster time with each heartbeat, so that the next leader continues from it.
// Requires: this node leads.
void NodeCore::tell_time() {
  const bool tells_downtime = node_.options().count_downtime && is_telling_downtime();
  if (!node_.slot().current().has_deadlines() && !tells_downtime) return;
  const ClusterTime told{node_.replica().term(), count_time()};
  cluster_clock_.hear(told.term, told.time);
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (server.id != node_.id()) node_.peers().post_to(server.id, told);
  }
}

// Appends a timestamp if keys have TTLs and the log is more than `lag_max` behind cluster time. The
// record raises the cluster level to its current value, so it changes nothing and needs no session.
// Requires: this node leads.
void NodeCore::log_time(Instant now, milliseconds lag_max) {
  // A new leader stamps the downtime for keys that it has not yet applied, too.
  const bool stamps_downtime = node_.options().count_downtime && lag_max.count() == 0;
  if (!node_.slot().current().has_deadlines() && !stamps_downtime) return;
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
  if (!node_.accepts(heading) || from.id != node_.leader() || told.term != node_.replica().term())
    return;
  cluster_clock_.hear(told.term, told.time);
  if (!node_.options().count_downtime) return;
  // A lease or a write may arrive before the next pass.
  node_.slot().set_time(time_known());
  node_.slot().check_expiry();
}

}  // namespace ram::node
