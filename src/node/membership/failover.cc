#include "node/membership/failover.h"

#include <algorithm>
#include <utility>

#include "consensus/entry_log.h"
#include "machine/record.h"
#include "node/peer/member_description.h"

namespace ram::node {
namespace {

// A mark names an incarnation, and says nothing about its successor.
std::vector<NodeId> members_among(const std::vector<NodeId>& incarnations,
                                  const consensus::Configuration& latest) {
  std::vector<NodeId> members;
  for (const NodeId incarnation : incarnations) {
    if (const auto* server = find_incarnation(latest, incarnation)) members.push_back(server->id);
  }
  return members;
}

}  // namespace

void Failover::restart() {
  own_marks_.clear();
  update();
}

void Failover::on_log_changed(LogIndex from) {
  bool has_changed = false;
  while (!own_marks_.empty() && own_marks_.back() >= from) {
    own_marks_.pop_back();
    has_changed = true;
  }
  const consensus::EntryLog& log = node_.replica().log();
  // A snapshot may be ahead of the log.
  for (LogIndex index = std::max(from, node_.applied().next()); index <= log.last(); ++index) {
    const consensus::LogEntry& entry = log.at(index);
    if (entry.kind != consensus::EntryKind::kRecord) continue;
    if (entry.payload.size() > machine::kRecordHeaderBytesMax) continue;
    const machine::RecordHeader record = machine::RecordReader(entry.payload.view()).header();
    if (record.kind == machine::RecordKind::kSilence && record.origin == node_.incarnation()) {
      own_marks_.push_back(index);
      has_changed = true;
    }
  }
  if (has_changed) update();
}

void Failover::update_after(LogIndex index, const machine::RecordHeader& record) {
  if (record.kind == machine::RecordKind::kSilence) std::erase(own_marks_, index);
  update();
}

void Failover::update() {
  marks_seen_ = marks_.count();
  awaits_raise_ = node_.awaits_raise();
  const Instant now = node_.clock().now();
  const bool is_short = node_.machine().parameters().has_short_pace();
  Leases& leases = node_.leases();
  leases.set_marked(now, is_marked() || awaits_raise_);  // no local reads before the raise
  leases.grant_short_leases(is_short);
  if (is_short) leases.on_short_pace(now);
  node_.replica().rank_candidates(
      node_.pace(), members_among(marks_.all(), node_.replica().latest()), avoids_leading);
  node_.wake();
}

bool Failover::is_marked() const {
  return !own_marks_.empty() || marks_.is_marked(node_.incarnation());
}

void Failover::on_elected(Instant now) {
  std::vector<NodeId> marked = marks_.all();
  const consensus::EntryLog& log = node_.replica().log();
  for (LogIndex index = node_.applied().next(); index <= log.last(); ++index) {
    const consensus::LogEntry& entry = log.at(index);
    if (entry.kind != consensus::EntryKind::kRecord) continue;
    const machine::RecordHeader record = machine::RecordReader(entry.payload.view()).header();
    if (SilenceMarks::clears(record)) std::erase(marked, record.origin);
  }
  node_.leases().follow(now, node_.replica());
  node_.leases().skip_wait_for(members_among(marked, node_.replica().latest()));
}

void Failover::beat(Instant now) {
  const bool leads = node_.leader_watch().leads(node_.replica());
  if (leads) node_.round_trips().measure(node_.context(now), node_.leases().leader());
  // A marked member may have resumed since.
  if (marks_.count() != 0 && !node_.peers().incarnations().empty()) update();
  node_.peers().connect_voters();
  const lease::Times& times = node_.leases().times();
  if (!leads || !times.on) return;
  Duration limit = times.shortened().round_trip_max();
  if (node_.machine().parameters().keeps_long_pace) limit = std::max(limit, times.round_trip_max());
  node_.round_trips().report_slowest(node_.context(now), node_.leases().leader(), limit);
}

}  // namespace ram::node
